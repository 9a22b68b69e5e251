/* A download that fails leaves no password hashes in the buffer that has collected the snapshot. */
#include "backup/writer/meta_fetch.h"

#include "../../etcd/client/peer.h"

#include <malloc.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HASH "$2a$10$the beginning of the snapshot"

static unsigned unwiped;

/* The linker puts checking_free in the place of free (meson.build). */
void checking_free(void *p) __asm__("__wrap_free");
void real_free(void *p) __asm__("__real_free");

void checking_free(void *p)
{
    if (p && malloc_usable_size(p) >= strlen(HASH) && memcmp(p, HASH, strlen(HASH)) == 0)
        unwiped++;
    real_free(p);
}

/* The second part is larger than announced, so the buffer moves. There is no valid trailer. */
static void serve_damaged(struct peer_call *call, const struct peer_request *request)
{
    static const uint8_t zeros[4096];
    struct pb_response_header header = {.cluster_id = 1};
    struct pb_backup_meta_response r = {.header = &header,
                                        .revision = 1,
                                        .digest = slice_of(zeros, DIGEST_SHA256_LEN),
                                        .blob = SLICE_INIT(HASH)};
    (void)request;
    peer_reply(call, &wire_backup_meta_response, &r);
    r.blob = slice_of(zeros, sizeof(zeros));
    peer_reply(call, &wire_backup_meta_response, &r);
    peer_end(call, GRPC_OK, "");
}

static void a_damaged_snapshot_is_wiped(void **state)
{
    (void)state;
    struct peer peer;
    struct blocking_loop loop;
    struct meta_fetch_result result = {0};
    enum rc rc;
    peer_start(&peer, serve_damaged);
    assert_int_equal(blocking_loop_init(&loop, NULL), RC_OK);
    const struct slice endpoint = slice_str(peer.endpoint);
    const struct client_options opt = {
        .endpoints = &endpoint, .endpoints_n = 1, .dial_timeout_ms = 20000};
    struct client *client = client_new(&loop, &opt);
    struct meta_fetch *f = meta_fetch_begin(client, NULL, 1u << 20);
    while ((rc = meta_fetch_next(f, &result, NULL)) == RC_AGAIN)
        (void)blocking_loop_wait(&loop, BLOCKING_FOREVER, -1);
    meta_fetch_free(f);
    client_free(client);
    blocking_loop_fini(&loop);
    peer_stop(&peer);
    assert_int_equal(rc, RC_CORRUPT);
    assert_int_equal(unwiped, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_damaged_snapshot_is_wiped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
