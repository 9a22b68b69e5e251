#include "server/run/ca_feed.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/metric.h"
#include "net/http/drain.h"
#include "net/tls/layer.h"
#include "net/tls/published.h"
#include "pki/trust/install.h"
#include "pki/trust/issuer.h"
#include "pki/trust/route_files.h"
#include "pki/trust/sealed.h"
#include "wire/mailbox.h"

#define WARNINGS_BURST   10u
#define WARNING_EVERY_MS 10000u

static enum ca_attendance attendance_of(const struct sealed_copy *c)
{
    return c->head.by_hand ? CA_ATTENDANCE_BY_HAND : CA_ATTENDANCE_EXPECTED;
}

static const char *sealed_path(struct ca_feed *f)
{
    return arena_printf(&f->arena, "%s/" SEALED_MEMBER_FILE, f->conf->data_dir);
}

/* ---- Functions that run on the worker thread; RC_END means "already up to date" ---- */

static struct slice value_of(const void *arg, const char *key)
{
    const struct ca_feed *f = arg;
    for (size_t i = 0; i < f->values_n; i++)
        if (strcmp(f->values[i].key, key) == 0)
            return f->values[i].value;
    return (struct slice){0};
}

static enum rc apply_trust(struct ca_feed *f)
{
    struct trust_bundle next;
    enum rc rc = trust_parse(value_of(f, MAILBOX_TRUST), &f->arena, &next, &f->err);
    return rc == RC_OK ? trust_follow(f->conf->pki, &next, &f->err) : rc;
}

static bool is_revoked(void *arg, struct slice pem)
{
    return published_is_revoked(arg, pem);
}

static enum rc apply_issuer(struct ca_feed *f)
{
    const struct env *env = f->revocations->env;
    const struct issuer_offer offer = {.dir = f->conf->pki,
                                       .peer_urls = &f->conf->initial_advertise_peer_urls,
                                       .now_s =
                                           (int64_t)(env->clock->wall_ns(env->clock) / NS_PER_S),
                                       .issuers = value_of(f, f->keys[CA_FEED_ISSUER].name),
                                       .server_certs = value_of(f, MAILBOX_SERVER_CERTS),
                                       .is_revoked = is_revoked,
                                       .arg = f->revocations->feeds[REVOCATIONS_PEERS].config->tls};
    /* Install the member's new SSH certificate first, and then its new intermediate CA (issuer).
     * During a CA rotation, a member that uses its new issuer is assumed to have the new SSH
     * certificate too. */
    enum rc rc = route_files_follow(offer.dir, offer.issuers, &f->err);
    return rc == RC_OK ? issuer_adopt(&offer, &f->err) : rc;
}

/* Save the encrypted copy of the CA's keys from the cluster to a file, if it is newer than that
 * file. A file that is damaged, or encrypted for an outdated recovery key, counts as missing. */
static enum rc apply_sealed(struct ca_feed *f)
{
    const char *path = sealed_path(f);
    struct sealed_copy next;
    struct sealed_copy old;
    enum rc rc = sealed_fetch((struct sealed_source){value_of, f}, &f->arena, &next, &f->err);
    if (rc != RC_OK)
        return rc;
    rc = trust_check_member(f->conf->pki, &next.bundle, &f->err);
    if (rc != RC_OK && rc != RC_END)
        return rc;
    f->saved = attendance_of(&next);
    if (sealed_load(path, &f->arena, &old, NULL) != RC_OK ||
        (rc == RC_END && !verify_key_eq(&old.bundle.key, &next.bundle.key)) ||
        sealed_is_newer(&next, &old))
        return sealed_save(path, &next, &f->err);
    if (slice_eq(next.sealed, old.sealed))
        return RC_END;
    return err_set(&f->err, RC_EXISTS, "the sealed CA is outdated: %s has a newer copy", path);
}

static void apply(struct job *job)
{
    static enum rc (*const by_subject[])(struct ca_feed *) = {apply_trust, apply_issuer,
                                                              apply_sealed};
    struct ca_feed *f = CONTAINER_OF(job, struct ca_feed, job);
    f->err = (struct err){0};
    f->err.rc = by_subject[f->subject](f);
}

/* ---- Functions that run on the event loop ---- */

static void schedule_check(struct ca_feed *f)
{
    if (!f->busy && !timer_active(&f->check))
        env_after(f->revocations->env, &f->check, REVOCATIONS_DELAY_MS * (uint64_t)NS_PER_MS);
}

/* Report whether the CA's service (`moat pki attend`) is alive. Its heartbeat key counts only if it
 * has a lease, because a key without a lease never expires. */
static bool is_attended(const struct ca_feed *f)
{
    struct pb_key_value pair = {0};
    return revocations_read(f->revocations, MAILBOX_ALIVE, &pair) && pair.lease != 0;
}

static void warn(struct env *env, struct ca_feed_key *k, const char *why)
{
    uint64_t hash = fnv_add(fnv_hash(FNV_SEED, slice_str(why)), (uint64_t)k->seen);
    if (hash == k->logged || !log_bucket_take(&k->warnings, env_now_ns(env) / NS_PER_MS,
                                              WARNING_EVERY_MS, WARNINGS_BURST))
        return;
    k->logged = hash;
    log_warn(env->log, "pki.not_updated", "key", STR(k->name), "why", STR(why), "effect",
             STR("the member keeps its files, and checks the key again"));
}

static void on_applied(struct job *job)
{
    struct ca_feed *f = CONTAINER_OF(job, struct ca_feed, job);
    struct ca_feed_key *k = &f->keys[f->subject];
    struct env *env = f->revocations->env;
    if (f->subject == CA_FEED_TRUST)
        f->revocations->bundle = k->seen;
    if (f->subject == CA_FEED_ISSUER)
        f->on_route(f->arg);
    if (f->err.rc == RC_OK)
        log_info(env->log, "pki.updated", "key", STR(k->name), "revision", U64((uint64_t)k->seen));
    if (f->err.rc != RC_OK && f->err.rc != RC_END) {
        /* Retry later. The delay grows with the number of values, because each attempt copies them
         * all. */
        k->retry_ns = env_now_ns(env) + f->values_n * CA_FEED_RETRY_MS * (uint64_t)NS_PER_MS;
        warn(env, k, f->err.text);
    } else if (f->subject == CA_FEED_SEALED) {
        f->attendance = f->saved;
    } else {
        const struct tls_config *clients = f->revocations->feeds[REVOCATIONS_CLIENTS].config;
        if (clients && f->subject == CA_FEED_TRUST)
            tls_set_drain(clients->tls, http_conn_drain);
        /* Process the revocation lists again, even if this job had nothing to change (RC_END).
         * `moat join --trust` may have installed the new list of trusted CAs already. */
        revocations_rescan(f->revocations);
    }
    arena_fini(&f->arena);
    f->values_n = 0;
    f->busy = false;
    schedule_check(f);
}

/* Copy the key's value for the worker thread, and return its size. */
static size_t copy_value(struct ca_feed *f, const char *key)
{
    struct pb_key_value pair = {0};
    if (f->values_n < CA_FEED_KEYS_MAX && revocations_read(f->revocations, key, &pair))
        f->values[f->values_n++] = (struct ca_feed_value){key, arena_copy(&f->arena, pair.value)};
    return pair.value.n;
}

static void copy_record(struct ca_feed *f)
{
    size_t bytes = SEALED_SEGMENT_BYTES;
    for (unsigned i = 0; bytes == SEALED_SEGMENT_BYTES; i++)
        bytes = copy_value(f, arena_printf(&f->arena, MAILBOX_RECORD_PREFIX "%u", i));
}

static void check_subject(struct ca_feed *f)
{
    struct ca_feed_key *k = &f->keys[f->subject];
    struct env *env = f->revocations->env;
    int64_t revision = revocations_read(f->revocations, k->name, NULL);
    if (revision == k->seen && (k->retry_ns == 0 || env_now_ns(env) < k->retry_ns))
        return;
    if (revision == 0)
        warn(env, k, "the key was deleted");
    k->seen = revision;
    k->retry_ns = 0;
    if (revision == 0)
        return;
    copy_value(f, k->name);
    if (f->subject == CA_FEED_ISSUER)
        copy_value(f, MAILBOX_SERVER_CERTS);
    if (f->subject == CA_FEED_SEALED && copy_value(f, MAILBOX_TRUST) > 0)
        copy_record(f);
    f->busy = true;
    f->job = (struct job){.run = apply, .done = on_applied};
    worker_submit(env->workers, QUEUE_FILES, &f->job);
}

/* A new intermediate CA for this member is installed only after the revocation lists that were
 * published before it, or before its certificate for client URLs. */
static bool issuer_awaits_lists(const struct ca_feed *f)
{
    const int64_t issuer = revocations_read(f->revocations, f->keys[CA_FEED_ISSUER].name, NULL);
    const int64_t certs = revocations_read(f->revocations, MAILBOX_SERVER_CERTS, NULL);
    return !revocations_are_current(f->revocations, issuer > certs ? issuer : certs);
}

/* Look for new values of the keys that the CA publishes. Check them in round-robin order, so that a
 * key that keeps changing does not delay the others. */
static void on_check(struct timer *t)
{
    struct ca_feed *f = CONTAINER_OF(t, struct ca_feed, check);
    bool again = !f->revocations->kv;
    if (f->attendance == CA_ATTENDANCE_UNKNOWN && is_attended(f))
        f->attendance = CA_ATTENDANCE_EXPECTED;
    for (size_t i = 0; i < CA_FEED_SUBJECTS && f->revocations->kv && !f->busy; i++) {
        f->subject = (f->subject + 1) % CA_FEED_SUBJECTS;
        bool waits = f->subject == CA_FEED_ISSUER && issuer_awaits_lists(f);
        if (!waits)
            check_subject(f);
        again = again || waits || f->keys[f->subject].retry_ns != 0;
    }
    if (!f->busy)
        f->subject = CA_FEED_SUBJECTS - 1;
    if (again)
        schedule_check(f);
}

void ca_feed_open(struct ca_feed *f, const struct conf *conf, struct revocations *revocations,
                  void (*on_route)(void *arg), void *arg)
{
    if (f->conf || !revocations->feeds[REVOCATIONS_PEERS].config)
        return;
    *f = (struct ca_feed){.conf = conf,
                          .revocations = revocations,
                          .on_route = on_route,
                          .arg = arg,
                          .check.fire = on_check,
                          .subject = CA_FEED_SUBJECTS - 1};
    f->keys[CA_FEED_TRUST].name = mem_strdup(MAILBOX_TRUST);
    f->keys[CA_FEED_ISSUER].name = mem_printf(MAILBOX_CERT_PREFIX "%s", conf->name);
    f->keys[CA_FEED_SEALED].name = mem_strdup(MAILBOX_SEALED);
    struct sealed_copy stored;
    if (sealed_load(sealed_path(f), &f->arena, &stored, NULL) == RC_OK)
        f->attendance = attendance_of(&stored);
    arena_fini(&f->arena);
    on_check(&f->check);
}

void ca_feed_turn(struct ca_feed *f)
{
    if (!f->conf || f->revision == f->revocations->revision)
        return;
    f->revision = f->revocations->revision;
    schedule_check(f);
}

void ca_feed_metrics(const struct ca_feed *f, struct buf *out)
{
    if (!f->conf || (f->attendance != CA_ATTENDANCE_EXPECTED && !is_attended(f)))
        return;
    metric_family(out, "moat_ca_attended", METRIC_GAUGE,
                  "Whether the CA's attendant has renewed its lease in the last minute.");
    metric_sample(out, "moat_ca_attended", "", is_attended(f));
}

void ca_feed_close(struct ca_feed *f)
{
    while (f->busy)
        worker_drain(f->revocations->env->workers, QUEUE_FILES);
    if (f->conf)
        timer_stop(f->revocations->env->timers, &f->check);
    for (size_t i = 0; i < CA_FEED_SUBJECTS; i++)
        mem_free_at(&f->keys[i].name);
    f->conf = NULL;
}
