/* What was read stays in force when new files will not do, which is told once, and no name of a
 * file outlives its memory. */
#include "daemon/listen/tls_config.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

struct bench {
    struct log log;
    struct clock clock;
    uint64_t now_ns;
    unsigned failed; /* lines that say so, … */
    unsigned ending; /* … and those of certificates that are to be renewed */
    char dir[64];
};

static uint64_t now_ns(struct clock *c)
{
    return CONTAINER_OF(c, struct bench, clock)->now_ns;
}

static void on_log(struct log *log, enum log_level level, const char *event,
                   const struct log_pair *pairs)
{
    struct bench *b = CONTAINER_OF(log, struct bench, log);
    (void)level;
    b->failed += strcmp(event, "tls.reload_failed") == 0;
    b->ending += strcmp(event, "tls.expires_soon") == 0 &&
                 strstr((const char *)pairs[0].value.s.p, "/cert.pem");
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

/* Any certificate will do for a CA: the server's own, from a start before. */
static void make_ca(const struct auto_tls_options *opt, struct env *env, const char *ca)
{
    AUTO(buf_fini) struct buf text = {0};
    struct auto_tls own = {0};
    assert_int_equal(auto_tls_find(&own, env, opt, NULL), RC_OK);
    assert_int_equal(atomic_file_read(own.cert, &text, NULL), RC_OK);
    assert_int_equal(atomic_file_write(ca, buf_slice(&text), ATOMIC_FILE_PUBLIC, NULL), RC_OK);
    auto_tls_fini(&own);
}

static void what_will_not_do_is_told_once(void **state)
{
    struct bench b = {.log = {LOG_DEBUG, on_log},
                      .clock = {.mono_ns = now_ns, .wall_ns = now_ns},
                      .now_ns = 1800000000ull * NS_PER_S,
                      .dir = "/tmp/moat-secure-XXXXXX"};
    struct io_loop *loop;
    struct err err = {0};
    struct conf_urls urls;
    struct tls_config clients;
    const struct tls_config peers = {0};
    AUTO(buf_fini) struct buf metrics = {0};
    (void)state;
    assert_non_null(mkdtemp(b.dir));
    char *ca = mem_printf("%s/ca.pem", b.dir);
    assert_int_equal(io_loop_new(&(struct io_loop_options){.log = &b.log}, &loop, &err), RC_OK);
    struct env *env = io_loop_env(loop);
    env->clock = &b.clock;
    assert_int_equal(conf_urls_parse(SLICE_LIT("https://127.0.0.1:1"), &urls, &err), RC_OK);
    const struct tls_config_options opt = {.enabled = true,
                                           .tls = {.cacert = ca, .cert = "", .key = ""},
                                           .auto_tls = {b.dir, "client", &urls, 1},
                                           .strict = true};
    make_ca(&opt.auto_tls, env, ca);
    assert_int_equal(tls_config_open(&clients, loop, &opt, &err), RC_OK);
    assert_int_equal(tls_config_begin(&clients, &err), RC_OK);
    assert_int_equal(atomic_file_write(ca, SLICE_LIT("half"), ATOMIC_FILE_PUBLIC, NULL), RC_OK);
    b.now_ns += TLS_CONFIG_RENEW_H * 3600ull * NS_PER_S;
    for (unsigned i = 0; i < 5; i++, b.now_ns += TLS_CONFIG_CHECK_S * (uint64_t)NS_PER_S) {
        timers_run(env->timers, b.now_ns);
        worker_drain(env->workers, QUEUE_FILES);
    }
    assert_int_equal(b.failed, 1);
    tls_config_metrics(&clients, &peers, &metrics);
    buf_append_u8(&metrics, '\0');
    assert_non_null(strstr((const char *)metrics.p, "/fixtures/client/cert.pem"));
    b.now_ns += 350 * 86400ull * NS_PER_S;
    timers_run(env->timers, b.now_ns);
    worker_drain(env->workers, QUEUE_FILES);
    assert_int_equal(b.ending, 0); /* that is done for us */
    tls_config_close(&clients);
    conf_urls_fini(&urls);
    io_loop_free(loop);
    free(ca);
    nftw(b.dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_will_not_do_is_told_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
