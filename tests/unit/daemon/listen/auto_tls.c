/* A server's own certificate is for the hosts that it listens on, is kept as long as it lasts, and
 * only its owner can read the key. */
#include "daemon/listen/auto_tls.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/disk.h"
#include "core/x509/cert.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#define BEGUN_S 1800000000

struct bench {
    struct disk disk;
    struct clock clock;
    struct log log;
    struct env env;
    uint64_t now_s;
    unsigned made;
    struct auto_tls own;
    struct conf_urls urls;
    const char *issuer;
    char dir[64];
};

static uint64_t wall_ns(struct clock *c)
{
    return CONTAINER_OF(c, struct bench, clock)->now_s * NS_PER_S;
}

static void on_log(struct log *log, enum log_level level, const char *event,
                   const struct log_pair *pairs)
{
    (void)level;
    (void)pairs;
    assert_true(strcmp(event, "automatically generate certificates") == 0 ||
                strcmp(event, "tls.issued") == 0);
    CONTAINER_OF(log, struct bench, log)->made++;
}

static int setup(void **state)
{
    struct bench *b = mem_zalloc(sizeof(*b));
    *state = b;
    os_disk_init(&b->disk);
    b->clock.wall_ns = wall_ns;
    b->log = (struct log){LOG_DEBUG, on_log};
    b->env = (struct env){.clock = &b->clock, .disk = &b->disk, .log = &b->log};
    b->now_s = BEGUN_S;
    memcpy(b->dir, "/tmp/moat-selfcert-XXXXXX", sizeof("/tmp/moat-selfcert-XXXXXX"));
    struct slice urls = SLICE_LIT("https://127.0.0.1:1,https://localhost:2,unixs:///s");
    return mkdtemp(b->dir) && conf_urls_parse(urls, &b->urls, NULL) == RC_OK ? 0 : 1;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

static int teardown(void **state)
{
    struct bench *b = *state;
    nftw(b->dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    auto_tls_fini(&b->own);
    conf_urls_fini(&b->urls);
    free(b);
    return 0;
}

static void find(struct bench *b, unsigned made)
{
    struct err err = {0};
    enum rc rc =
        auto_tls_find(&b->own, &b->env,
                      &(struct auto_tls_options){b->dir, "client", &b->urls, 2, b->issuer}, &err);
    if (rc != RC_OK)
        fail_msg("%s", err.text);
    assert_int_equal(b->made, made);
}

static void read_own(const struct bench *b, struct pki_template *t)
{
    AUTO(buf_fini) struct buf text = {0};
    struct pki_cert *cert;
    *t = (struct pki_template){0};
    assert_int_equal(atomic_file_read(b->own.cert, &text, NULL), RC_OK);
    assert_int_equal(pki_cert_read(buf_slice(&text), &cert, NULL), RC_OK);
    assert_int_equal(pki_cert_template(cert, t, NULL), RC_OK);
    pki_cert_free(cert);
}

static void it_is_for_the_hosts_and_kept(void **state)
{
    struct bench *b = *state;
    struct pki_template t;
    struct stat st;
    find(b, 1);
    read_own(b, &t);
    assert_string_equal(pki_list_find(&t.subject, PKI_ORGANIZATION), "etcd");
    assert_string_equal(pki_list_find(&t.names, PKI_IP), "127.0.0.1");
    assert_string_equal(pki_list_find(&t.names, PKI_DNS), "localhost");
    assert_int_equal(t.names.n, 2);
    assert_int_equal(t.life.to_s, BEGUN_S + 2 * 365 * 86400);
    pki_template_fini(&t);
    assert_int_equal(stat(b->own.key, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    find(b, 1);
}

/* A day before its end, as it is looked at twice a day. */
static void what_ends_or_is_damaged_is_made_anew(void **state)
{
    struct bench *b = *state;
    struct pki_template t;
    find(b, 1);
    b->now_s += (2 * 365 - 1) * 86400 - 1;
    find(b, 1);
    b->now_s += 2;
    find(b, 2);
    read_own(b, &t);
    assert_int_equal(t.life.from_s, b->now_s);
    pki_template_fini(&t);
    assert_int_equal(atomic_file_write(b->own.key, SLICE_LIT("half"), ATOMIC_FILE_SECRET, NULL),
                     RC_OK);
    find(b, 3);
}

/* An issuer as `moat pki` makes it, but without a CA above. */
static void write_issuer(const struct bench *b, int64_t until_s)
{
    AUTO(mem_free_at) char *cert_path = mem_printf("%s/cert.pem", b->issuer);
    AUTO(mem_free_at) char *key_path = mem_printf("%s/key.pem", b->issuer);
    AUTO(buf_fini) struct buf text = {0};
    AUTO(buf_fini) struct buf secret = {0};
    struct pki_template t = {
        .ca = true, .usages = TO(PKI_CERT_SIGN), .life = {BEGUN_S - 86400, until_s}};
    struct pki_cert *cert = NULL;
    struct pki_key *key = NULL;
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("etcd-1"));
    pki_list_add(&t.permitted, PKI_DNS, SLICE_LIT("one.example"));
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    assert_int_equal(pki_cert_issue(&t, key, &(struct pki_issuer){.key = key}, &cert, NULL), RC_OK);
    pki_key_write(key, &secret);
    pki_cert_write(cert, &text);
    assert_int_equal(atomic_file_write(cert_path, buf_slice(&text), ATOMIC_FILE_PUBLIC, NULL),
                     RC_OK);
    assert_int_equal(atomic_file_write(key_path, buf_slice(&secret), ATOMIC_FILE_SECRET, NULL),
                     RC_OK);
    pki_template_fini(&t);
    pki_cert_free(cert);
    pki_key_free(key);
}

static void a_member_renews_its_own_without_help(void **state)
{
    struct bench *b = *state;
    const int64_t end_s = BEGUN_S + 3650L * 86400;
    struct pki_template t;
    AUTO(mem_free_at) char *issuer = mem_printf("%s/issuer", b->dir);
    b->issuer = issuer;
    assert_int_equal(atomic_file_make_dir(issuer, NULL), RC_OK);
    write_issuer(b, end_s);
    find(b, 1);
    read_own(b, &t);
    assert_string_equal(pki_list_find(&t.names, PKI_DNS), "one.example");
    pki_template_fini(&t);
    b->now_s += 17 * 86400;
    find(b, 1);
    b->now_s += 4 * 86400; /* two thirds of 30 days are over */
    find(b, 2);
    b->now_s += 400 * 86400; /* it was switched off */
    find(b, 3);
    find(b, 3);
    write_issuer(b, end_s); /* `moat pki renew --new-key`, and copied here */
    find(b, 4);
    uint64_t now_s = b->now_s;
    b->now_s = 0; /* no battery */
    find(b, 4);
    b->now_s = now_s;
    find(b, 4);
    /* With the issuer all ends: nothing is gained by many short lives, … */
    b->now_s = (uint64_t)end_s - 3600;
    find(b, 5);
    b->now_s += 3000;
    find(b, 5);
    /* … and nobody is shown what has ended. */
    b->now_s = (uint64_t)end_s + 1;
    struct err err = {0};
    const struct auto_tls_options wish = {b->dir, "client", &b->urls, 2, b->issuer};
    assert_int_equal(auto_tls_find(&b->own, &b->env, &wish, &err), RC_INVALID);
    assert_non_null(strstr(err.text, "/issuer/cert.pem: the issuer certificate has expired"));
    assert_false(b->own.usable);
    /* Half of a file is no reason to give up what is good. */
    b->now_s = (uint64_t)end_s - 60;
    AUTO(mem_free_at) char *key = mem_printf("%s/key.pem", issuer);
    assert_int_equal(atomic_file_write(key, SLICE_LIT("half"), ATOMIC_FILE_SECRET, NULL), RC_OK);
    assert_int_not_equal(auto_tls_find(&b->own, &b->env, &wish, &err), RC_OK);
    assert_true(b->own.usable);
    b->issuer = NULL; /* --auto-tls shows nobody's but its own, … */
    find(b, 6);
    /* … which nobody would take for a member's. */
    assert_int_not_equal(auto_tls_find(&b->own, &b->env, &wish, &err), RC_OK);
    assert_false(b->own.usable);
}

/* Renew the pair for peers; true: its key has changed. */
static bool renewal_changes_key(struct bench *b)
{
    AUTO(buf_fini) struct buf before = {0};
    AUTO(buf_fini) struct buf after = {0};
    const struct auto_tls_options wish = {b->dir, "peer", &b->urls, 2, b->issuer};
    if (b->own.key)
        assert_int_equal(atomic_file_read(b->own.key, &before, NULL), RC_OK);
    b->now_s += 28L * 86400;
    assert_int_equal(auto_tls_find(&b->own, &b->env, &wish, NULL), RC_OK);
    assert_true(b->own.made);
    assert_int_equal(atomic_file_read(b->own.key, &after, NULL), RC_OK);
    return !slice_eq(buf_slice(&before), buf_slice(&after));
}

static void the_key_for_peers_changes_only_with_the_issuers(void **state)
{
    struct bench *b = *state;
    AUTO(mem_free_at) char *issuer = mem_printf("%s/issuer", b->dir);
    b->issuer = issuer;
    assert_int_equal(atomic_file_make_dir(issuer, NULL), RC_OK);
    write_issuer(b, BEGUN_S + 3650L * 86400);
    assert_true(renewal_changes_key(b));
    assert_false(renewal_changes_key(b));
    write_issuer(b, BEGUN_S + 3650L * 86400);
    assert_true(renewal_changes_key(b));
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {T(it_is_for_the_hosts_and_kept),
                                       T(what_ends_or_is_damaged_is_made_anew),
                                       T(a_member_renews_its_own_without_help),
                                       T(the_key_for_peers_changes_only_with_the_issuers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
