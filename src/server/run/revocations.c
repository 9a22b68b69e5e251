#include "server/run/revocations.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/metric.h"
#include "core/os/atomic_file.h"
#include "db/mvcc/range.h"
#include "wire/kv_codec.h"
#include "wire/mailbox.h"

#include <stdlib.h>
#include <unistd.h>

#define NUMBER_METRIC    "moat_tls_crl_number"
#define WARNINGS_BURST   10u
#define WARNING_EVERY_MS 10000u

static const char *endpoint_of(const struct revocation_feed *f)
{
    return f->config->errors.endpoint;
}

static void schedule_check(struct revocations *r)
{
    if (r->kv && !timer_active(&r->check))
        env_after(r->env, &r->check, REVOCATIONS_DELAY_MS * (uint64_t)NS_PER_MS);
}

static void schedule_retry(struct revocation_feed *f)
{
    if (!timer_active(&f->retry))
        env_after(f->owner->env, &f->retry, REVOCATIONS_RETRY_S * (uint64_t)NS_PER_S);
}

static void submit(struct revocation_feed *f, void (*run)(struct job *), void (*done)(struct job *))
{
    f->busy = true;
    f->err = (struct err){0};
    f->job = (struct job){.run = run, .done = done};
    worker_submit(f->owner->env->workers, QUEUE_FILES, &f->job);
}

/* ---- Storing ---- */

static void save(struct job *job)
{
    struct revocation_feed *f = CONTAINER_OF(job, struct revocation_feed, job);
    AUTO(buf_fini) struct buf text = {0};
    published_write(f->set, &text);
    if (atomic_file_make_dir(f->dir, &f->err) == RC_OK)
        f->err.rc = atomic_file_write(f->file, buf_slice(&text), ATOMIC_FILE_PUBLIC, &f->err);
    /* A member's sshd reads the copy, but a read-only --pki directory is permitted. */
    struct err why = {0};
    if (atomic_file_write(f->copy, buf_slice(&text), ATOMIC_FILE_PUBLIC, &why) != RC_OK &&
        f->err.rc == RC_OK && access(f->config->opt.auto_tls.issuer, W_OK) == 0)
        f->err = why;
}

static void on_saved(struct job *job)
{
    struct revocation_feed *f = CONTAINER_OF(job, struct revocation_feed, job);
    f->busy = false;
    f->unsaved = f->err.rc != RC_OK;
    if (f->unsaved && !f->save_failed)
        log_warn(f->owner->env->log, "tls.crl_not_stored", "endpoint", STR(endpoint_of(f)), "why",
                 STR(f->err.text), "effect",
                 STR("the revocation list is in use, and the server keeps trying to store it"));
    f->save_failed = f->unsaved;
    if (f->unsaved)
        schedule_retry(f);
    schedule_check(f->owner);
}

/* ---- Verifying and applying ---- */

static void merge(struct job *job)
{
    struct revocation_feed *f = CONTAINER_OF(job, struct revocation_feed, job);
    f->merged = f->set;
    for (size_t i = f->values_n; i-- > 0;) {
        struct published *before = f->merged;
        f->err = (struct err){0};
        f->err.rc = published_merge(&f->merged, buf_slice(&f->values[i]), &f->config->opt.tls,
                                    f->mode, &f->err);
        if (before != f->merged && before != f->set)
            published_free(before);
    }
}

/* Apply the current revocation lists to incoming and outgoing TLS connections. Returns the number
 * of connections that were closed. */
static size_t use_set(const struct revocation_feed *f)
{
    const struct tls_config *c = f->config;
    size_t closed = 0;
    for (size_t i = 0; i <= c->outgoing_count; i++) {
        struct tls *tls = i < c->outgoing_count ? c->outgoing[i] : c->tls;
        published_use(tls, f->set);
        closed += tls_close_untrusted(tls);
    }
    return closed;
}

struct update {
    const struct revocation_feed *feed;
    size_t closed;
};

static void log_number(void *arg, const char *issuer, uint64_t number)
{
    const struct update *u = arg;
    log_info(u->feed->owner->env->log, "tls.crl_updated", "endpoint", STR(endpoint_of(u->feed)),
             "issuer", STR(issuer), "number", U64(number), "revoked-connections", U64(u->closed));
}

static void log_rejected(struct revocation_feed *f)
{
    struct env *env = f->owner->env;
    uint64_t hash = fnv_hash(FNV_SEED, buf_slice(&f->values[0]));
    if (hash == f->logged || !log_bucket_take(&f->warnings, env_now_ns(env) / NS_PER_MS,
                                              WARNING_EVERY_MS, WARNINGS_BURST))
        return;
    f->logged = hash;
    /* An outdated CRL in the key is normal if a newer CRL file was installed by hand. */
    if (f->err.rc == RC_EXISTS)
        log_info(env->log, "tls.crl_ignored", "key", BYTES(f->key), "why", STR(f->err.text));
    else
        log_warn(env->log, "tls.crl_ignored", "key", BYTES(f->key), "why", STR(f->err.text),
                 "effect", STR("the previous revocation list remains in use"));
}

static void note_key_result(struct revocation_feed *f)
{
    f->untrusted = f->err.rc == RC_PERMISSION;
    /* The CRL may come from an unknown CA. Do not warn yet if a new list of trusted CAs is waiting
     * to be installed, because it may add that CA. */
    bool early = f->untrusted && revocations_read(f->owner, MAILBOX_TRUST, NULL) > f->owner->bundle;
    if (f->err.rc != RC_OK && !early)
        log_rejected(f);
    if (f->untrusted)
        schedule_retry(f);
}

static void on_merged(struct job *job)
{
    struct revocation_feed *f = CONTAINER_OF(job, struct revocation_feed, job);
    f->busy = false;
    if (f->mode == PUBLISHED_REPLACE) {
        note_key_result(f);
    } else if (f->offer_state == OFFER_MERGING) { /* otherwise another offer has arrived */
        f->offer_state = OFFER_MERGED;
        f->offer_err = f->err;
    }
    f->mode = PUBLISHED_REPLACE;
    while (f->values_n > 0)
        buf_fini(&f->values[--f->values_n]);
    if (f->merged == f->set) {
        schedule_check(f->owner);
        return;
    }
    published_free(f->set);
    f->set = f->merged;
    published_numbers(f->config->tls, log_number, &(struct update){f, use_set(f)});
    tls_config_check_expiry(f->config);
    f->unsaved = true;
    submit(f, save, on_saved);
}

static void merge_offer(struct revocation_feed *f)
{
    f->offer_state = OFFER_MERGING;
    f->mode = PUBLISHED_ADD;
    buf_append_slice(&f->values[f->values_n++], buf_slice(&f->offer));
    submit(f, merge, on_merged);
}

/* ---- Reading the keys ---- */

/* Find the put that gave the key its value as of revision `at`, without reading the value. Returns
 * RC_NOT_FOUND if the key did not exist then, and RC_END if the revision has been compacted. */
static enum rc find_put(struct kv *kv, struct slice key, int64_t at, struct revision *out)
{
    const struct pb_range_request request = {.key = key, .revision = at};
    struct kv_range range;
    if (kv_range_open(kv, &request, &range) != ETCD_OK)
        return RC_END;
    bool exists = range.count > 0;
    if (exists)
        *out = range.only.mod;
    kv_range_close(&range);
    return exists ? RC_OK : RC_NOT_FOUND;
}

static bool read_put(struct kv *kv, struct revision put, struct pb_key_value *out)
{
    struct slice encoded;
    return kv_get_revision(kv, put, &encoded) == RC_OK &&
           codec_key_value_parse(encoded, out) == RC_OK;
}

static size_t copy_value(struct revocation_feed *f, struct revision put)
{
    struct pb_key_value pair;
    if (!read_put(f->owner->kv, put, &pair))
        return 0;
    buf_append_slice(&f->values[f->values_n++], pair.value);
    return pair.value.n;
}

static uint64_t count_revisions(const struct revocation_feed *f)
{
    /* The key is a string literal, so including its NUL gives the end of a single-key range. */
    return kv_revisions(f->owner->kv, f->key, slice_of(f->key.p, f->key.n + 1));
}

/* Read every value that the key has had since the last check. Otherwise a user could escape a
 * revocation by deleting the CRL as soon as it appears. */
static void check_feed(struct revocation_feed *f)
{
    if (f->offer_state == OFFER_WAITING) { /* first, because clients can keep changing the key */
        merge_offer(f);
        return;
    }
    struct kv *kv = f->owner->kv;
    uint64_t history = count_revisions(f);
    f->verified = f->seen;
    unsigned steps = history == f->history ? 1 : REVOCATIONS_STEPS_MAX;
    size_t bytes = 0;
    for (int64_t at = kv_revision(kv); at > f->seen && steps > 0; steps--, at--) {
        struct revision put;
        enum rc rc = find_put(kv, f->key, at, &put);
        if (rc == RC_NOT_FOUND)
            continue;
        if (rc != RC_OK || put.main <= f->seen || f->values_n == REVOCATIONS_VALUES_MAX ||
            bytes > REVOCATIONS_BYTES_MAX)
            break;
        bytes += copy_value(f, put);
        at = put.main;
    }
    f->seen = kv_revision(kv);
    f->history = history;
    if (f->values_n > 0)
        submit(f, merge, on_merged);
}

static void check_server_certs(struct revocations *r, struct tls_config *clients)
{
    struct pb_key_value pair;
    if (!clients || revocations_read(r, MAILBOX_SERVER_CERTS, NULL) == r->offered)
        return;
    r->offered = revocations_read(r, MAILBOX_SERVER_CERTS, &pair);
    if (r->offered)
        tls_config_offer(clients, pair.value);
}

/* Look for a new CRL in each key that is not being processed. A key whose worker job is still
 * running is checked when that job finishes. */
static void on_check(struct timer *t)
{
    struct revocations *r = CONTAINER_OF(t, struct revocations, check);
    for (size_t i = 0; i < ARRAY_LEN(r->feeds); i++)
        if (r->feeds[i].config && !r->feeds[i].busy)
            check_feed(&r->feeds[i]);
    check_server_certs(r, r->feeds[REVOCATIONS_CLIENTS].config);
}

static void merge_again(struct revocation_feed *f)
{
    f->verified = 0;
    submit(f, merge, on_merged);
}

static void on_retry(struct timer *t)
{
    struct revocation_feed *f = CONTAINER_OF(t, struct revocation_feed, retry);
    struct kv *kv = f->owner->kv;
    struct revision put;
    if (!f->busy && f->unsaved)
        submit(f, save, on_saved);
    if (f->busy && !f->unsaved)
        env_after(f->owner->env, t, REVOCATIONS_DELAY_MS * (uint64_t)NS_PER_MS);
    else if (f->busy || !kv)
        schedule_retry(f);
    else if (f->untrusted && find_put(kv, f->key, 0, &put) == RC_OK && copy_value(f, put) > 0)
        merge_again(f);
    else
        f->values_n = 0;
}

/* ---- Public functions ---- */

static void merge_copy(struct revocation_feed *f)
{
    AUTO(buf_fini) struct buf text = {0};
    struct published *stored = f->set;
    if (atomic_file_read(f->copy, &text, NULL) == RC_OK)
        (void)!published_merge(&f->set, buf_slice(&text), &f->config->opt.tls, PUBLISHED_ADD, NULL);
    if (f->set != stored)
        published_free(stored);
    /* Also replace a missing or damaged copy, because a member's sshd reads it. */
    AUTO(buf_fini) struct buf current = {0};
    published_write(f->set, &current);
    if (f->set != stored || (f->set && !slice_eq(buf_slice(&text), buf_slice(&current))))
        submit(f, save, on_saved);
}

static void open_feed(struct revocations *r, struct revocation_feed *f, struct tls_config *config,
                      const char *key)
{
    const struct auto_tls_options *own = &config->opt.auto_tls;
    struct err why = {0};
    if (!own->issuer || !config->tls || !*config->opt.tls.cacert)
        return;
    *f = (struct revocation_feed){.owner = r,
                                  .config = config,
                                  .key = slice_str(key),
                                  .dir = mem_printf("%s/fixtures/%s", own->dir, own->kind),
                                  .retry.fire = on_retry};
    f->file = mem_printf("%s/crl.pem", f->dir);
    f->copy = mem_printf("%s/published-%s-crl.pem", own->issuer, own->kind);
    enum rc rc = published_read(f->file, &f->set, &why);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        log_warn(r->env->log, "tls.crl_ignored", "file", STR(f->file), "why", STR(why.text),
                 "effect", STR("the list that the cluster holds replaces this file"));
    merge_copy(f);
    use_set(f);
}

static void drain(const struct revocations *r)
{
    while (r->feeds[REVOCATIONS_CLIENTS].busy || r->feeds[REVOCATIONS_PEERS].busy)
        worker_drain(r->env->workers, QUEUE_FILES);
}

void revocations_open(struct revocations *r, struct tls_config *clients, struct tls_config *peers)
{
    if (r->env)
        return;
    *r = (struct revocations){.env = clients->env, .check.fire = on_check};
    open_feed(r, &r->feeds[REVOCATIONS_CLIENTS], clients, MAILBOX_CRL_CLIENTS);
    open_feed(r, &r->feeds[REVOCATIONS_PEERS], peers, MAILBOX_CRL_MEMBERS);
}

void revocations_follow(struct revocations *r, struct kv *kv, struct tls_config *clients,
                        struct tls_config *peers)
{
    revocations_open(r, clients, peers);
    if (!r->feeds[REVOCATIONS_CLIENTS].config && !r->feeds[REVOCATIONS_PEERS].config)
        return;
    drain(r);
    r->kv = kv;
    r->revision = kv_revision(kv);
    for (size_t i = 0; i < ARRAY_LEN(r->feeds); i++) {
        r->feeds[i].seen = 0;
        r->feeds[i].history = 0;
    }
    on_check(&r->check);
    drain(r);
    for (size_t i = 0; i < ARRAY_LEN(r->feeds); i++)
        if (r->feeds[i].config)
            tls_config_check_expiry(r->feeds[i].config);
}

void revocations_turn(struct revocations *r)
{
    if (!r->kv || kv_revision(r->kv) == r->revision)
        return;
    r->revision = kv_revision(r->kv);
    schedule_check(r);
}

void revocations_pause(struct revocations *r)
{
    if (!r->kv)
        return;
    drain(r);
    for (unsigned i = 0; i < 2; i++) { /* process an offer and a CRL that have just arrived */
        on_check(&r->check);
        drain(r);
    }
    r->kv = NULL;
    timer_stop(r->env->timers, &r->check);
}

void revocations_close(struct revocations *r)
{
    revocations_pause(r);
    drain(r);
    for (size_t i = 0; i < ARRAY_LEN(r->feeds); i++) {
        struct revocation_feed *f = &r->feeds[i];
        if (f->config)
            timer_stop(r->env->timers, &f->retry);
        published_free(f->set);
        buf_fini(&f->offer);
        free(f->dir);
        free(f->file);
        free(f->copy);
    }
    *r = (struct revocations){0};
}

enum offer_progress revocations_offer(struct revocation_feed *f, struct slice pem, struct err *err)
{
    if (f->offer_state == OFFER_NONE || !slice_eq(pem, buf_slice(&f->offer))) {
        buf_clear(&f->offer);
        buf_append_slice(&f->offer, pem);
        f->offer_state = OFFER_WAITING;
    }
    if (f->offer_state == OFFER_WAITING && !f->busy)
        merge_offer(f);
    if (f->offer_state != OFFER_MERGED)
        return OFFER_VERIFYING;
    if (f->offer_err.rc == RC_OK)
        return !f->unsaved ? OFFER_STORED : f->save_failed ? OFFER_UNSTORED : OFFER_STORING;
    f->offer_state = OFFER_NONE; /* verify it again next time, because the CA file may change */
    err_set(err, f->offer_err.rc, "%s", f->offer_err.text);
    return OFFER_REFUSED;
}

void revocations_rescan(struct revocations *r)
{
    for (size_t i = 0; i < ARRAY_LEN(r->feeds); i++) {
        if (!r->feeds[i].config)
            continue;
        tls_config_rescan(r->feeds[i].config);
        on_retry(&r->feeds[i].retry);
    }
}

bool revocations_are_current(struct revocations *r, int64_t revision)
{
    struct revocation_feed *f = &r->feeds[REVOCATIONS_PEERS];
    if (!f->busy && f->seen < revision)
        check_feed(f);
    if (f->offer_state == OFFER_WAITING || f->offer_state == OFFER_MERGING)
        return false;
    return (f->busy ? f->verified : f->seen) >= revision;
}

int64_t revocations_read(const struct revocations *r, const char *key, struct pb_key_value *pair)
{
    struct revision put;
    if (!r->kv || find_put(r->kv, slice_str(key), 0, &put) != RC_OK ||
        (pair && !read_put(r->kv, put, pair)))
        return 0;
    return put.main;
}

struct samples {
    const char *endpoint;
    struct buf text;
};

static void add_sample(void *arg, const char *issuer, uint64_t number)
{
    struct samples *s = arg;
    AUTO(buf_fini) struct buf labels = {0};
    metric_label(&labels, "endpoint", slice_str(s->endpoint));
    buf_append_u8(&labels, ',');
    metric_label(&labels, "issuer", slice_str(issuer));
    buf_append_u8(&labels, '\0');
    metric_sample(&s->text, NUMBER_METRIC, (const char *)labels.p, number);
}

void revocations_metrics(const struct revocations *r, struct buf *out)
{
    struct samples s = {0};
    for (size_t i = 0; i < ARRAY_LEN(r->feeds); i++) {
        if (!r->feeds[i].config)
            continue;
        s.endpoint = endpoint_of(&r->feeds[i]);
        published_numbers(r->feeds[i].config->tls, add_sample, &s);
    }
    if (s.text.n > 0)
        metric_family(out, NUMBER_METRIC, METRIC_GAUGE,
                      "CRL number of the revocation list in use, for each issuer.");
    buf_append_slice(out, buf_slice(&s.text));
    buf_fini(&s.text);
}
