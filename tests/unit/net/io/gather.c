/* What is gathered comes out in order, at once or in any pieces, and nothing is left behind. */
#include "net/io/gather.h"

#include "core/base/rng.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define ROUNDS 200u

static void fill(struct buf *b, struct rng *r, size_t max)
{
    size_t n = rng_below(r, max + 1);
    uint8_t *p = buf_extend(b, n);
    for (size_t i = 0; i < n; i++)
        p[i] = (uint8_t)rng_u64(r);
}

/* Gather random pieces; all holds them one behind the other. */
static void gather_some(struct gather *g, struct rng *r, struct buf *all)
{
    for (uint64_t i = rng_below(r, 2 * GATHER_MAX); i > 0; i--) {
        struct buf piece = {0};
        fill(&piece, r, 2000);
        buf_append_slice(all, buf_slice(&piece));
        if (rng_below(r, 2)) {
            buf_append_slice(&g->own, buf_slice(&piece));
            buf_fini(&piece);
        } else {
            struct blob *b = blob_new(&piece);
            gather_share(g, b, blob_slice(b));
        }
    }
    assert_int_equal(gather_len(g), all->n);
}

static void what_is_sent_and_the_rest_are_all(void **state)
{
    (void)state;
    struct rng r;
    struct gather g = {0};
    int fd[2];
    unsigned partial = 0;
    rng_seed(&r, 1);
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct buf all = {0};
        struct buf got = {0};
        int room = 4096; /* the kernel has its own minimum */
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fd), 0);
        assert_int_equal(setsockopt(fd[0], SOL_SOCKET, SO_SNDBUF, &room, sizeof(room)), 0);
        gather_some(&g, &r, &all);
        ssize_t sent = gather_send(&g, fd[0]);
        assert_true(sent >= 0);
        partial += (size_t)sent < all.n;
        buf_extend(&got, (size_t)sent);
        if (sent > 0)
            assert_int_equal(recv(fd[1], got.p, got.n, MSG_WAITALL), sent);
        gather_rest(&g, (size_t)sent, &got);
        assert_true(slice_eq(buf_slice(&got), buf_slice(&all)));
        gather_clear(&g);
        assert_int_equal(gather_len(&g), 0);
        buf_fini(&all);
        buf_fini(&got);
        close(fd[0]);
        close(fd[1]);
    }
    assert_true(partial > 0 && partial < ROUNDS);
    buf_fini(&g.own);
}

static void a_socket_that_is_gone_is_told(void **state)
{
    (void)state;
    struct gather g = {0};
    struct buf piece = {0};
    int fd[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fd), 0);
    close(fd[1]);
    buf_append_str(&piece, "piece");
    struct blob *b = blob_new(&piece);
    gather_share(&g, b, blob_slice(b));
    assert_int_equal(gather_send(&g, fd[0]), -1);
    assert_int_equal(errno, EPIPE);
    gather_clear(&g);
    close(fd[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_sent_and_the_rest_are_all),
        cmocka_unit_test(a_socket_that_is_gone_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
