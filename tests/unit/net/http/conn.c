/* A connection keeps who is at its other end, and a server's are told to end together. */
#include "net/http/conn.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static unsigned finished;

static void finish(struct layer_below *b)
{
    (void)b;
    finished++;
}

static struct layer *come(struct lab *l, struct http_conns *all, struct http_peer peer)
{
    static struct layer_below below = {.finish = finish};
    struct layer *conn = http_conn_new(
        &(struct http_options){.env = &l->env, .handler = &l->handler, .conns = all, .peer = peer});
    conn->below = &below;
    return conn;
}

static void test_the_peer_is_kept(void **state)
{
    (void)state;
    struct lab l;
    char name[] = "alice";
    lab_open(&l, NULL, UINT64_MAX);
    struct layer *conn =
        come(&l, NULL, (struct http_peer){SLICE_LIT("10.0.0.7:1"), slice_str(name)});
    name[0] = 'A';
    const struct http_peer *peer = http_conn_peer(CONTAINER_OF(conn, struct http_conn, layer));
    assert_true(slice_eq(peer->address, SLICE_LIT("10.0.0.7:1")));
    assert_true(slice_eq(peer->name, SLICE_LIT("alice")));
    conn->ops->close(conn, RC_CLOSED);
    lab_close(&l);
}

static void test_all_are_shut_down(void **state)
{
    (void)state;
    struct lab l;
    struct http_conns all = {0};
    struct layer *conns[3];
    lab_open(&l, NULL, UINT64_MAX);
    http_conns_shutdown(&all); /* nobody has come */
    for (size_t i = 0; i < ARRAY_LEN(conns); i++)
        conns[i] = come(&l, &all, (struct http_peer){0});
    conns[1]->ops->close(conns[1], RC_CLOSED);
    finished = 0;
    http_conns_shutdown(&all);
    assert_int_equal(finished, 2);
    assert_int_equal(conns[0]->ops->feed(conns[0], SLICE_LIT("GET / HTTP/1.1\r\n")), RC_CLOSED);
    conns[0]->ops->close(conns[0], RC_CLOSED);
    conns[2]->ops->close(conns[2], RC_CLOSED);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_peer_is_kept),
        cmocka_unit_test(test_all_are_shut_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
