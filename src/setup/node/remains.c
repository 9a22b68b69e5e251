#include "setup/node/remains.h"

#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "pki/ca/machines.h"
#include "pki/ca/merge.h"
#include "setup/invite/newcomer.h"
#include "setup/profile/profile.h"
#include "wire/mailbox.h"

#include <stdlib.h>

#define CRL_END  "-----END X509 CRL-----\n"
#define DIAL_MS  1000u /* before the next member is tried */
#define POLL_MS  500u
#define SILENT_S 20 /* an attendant renews its lease every 5 s */

static void add_crls(struct remains *r, struct slice pem)
{
    struct arena *arena = &r->n->s->arena;
    const char *at = arena_string(arena, pem);
    for (const char *end; r->ca.crls.n < TEXTS_MAX && (end = strstr(at, CRL_END)); at = end) {
        end += strlen(CRL_END);
        texts_add(&r->ca.crls, arena, arena_string(arena, slice_of(at, (size_t)(end - at))));
    }
}

/* `why` has the result of reading the copy. One recovery key may serve several clusters. */
static void add_copy(struct remains *r, const struct sealed_copy *c, const char *where,
                     struct err *why)
{
    if (c->bundle.pem && strcmp(c->bundle.cluster, r->ca.cluster) != 0)
        err_set(why, RC_FOREIGN, "it belongs to another cluster");
    if (c->bundle.pem)
        (void)!trust_check_next(&r->ca.pin, r->ca.cas[CA_ROLE_TLS], &c->bundle, why);
    if (why->rc == RC_OK && sealed_is_newer(c, &r->ca.copy))
        r->ca.copy = *c;
    if (why->rc != RC_OK && why->rc != RC_NOT_FOUND)
        setup_say("Warning: ignoring the copy of the CA in %s: %s.", where, why->text);
}

static struct slice read_file(struct setup *s, const char *dir, const char *name)
{
    AUTO(buf_fini) struct buf text = {0};
    (void)!atomic_file_read(setup_text(s, "%s/%s", dir, name), &text, NULL);
    return arena_copy(&s->arena, buf_slice(&text));
}

enum rc remains_read_disk(struct remains *r)
{
    static const char *const kinds[CA_ROLE_COUNT] = {"client", "peer"};
    const struct node *n = r->n;
    struct setup *s = n->s;
    AUTO(profile_fini) struct profile client = {0};
    const char *path = setup_text(s, "%s/" SEALED_MEMBER_FILE, n->places.data);
    const char *own = plan_url(s, &n->plan, n->plan.client_port);
    struct sealed_copy copy;
    struct err why = {0};
    bool readable = profile_read(&client, n->client_dir, NULL) == RC_OK;
    for (size_t i = 0; readable && i < client.settings.endpoints_n; i++)
        if (!slice_is(client.settings.endpoints[i], own))
            texts_add(&r->ca.endpoints, &s->arena, (const char *)client.settings.endpoints[i].p);
    texts_add(&r->ca.endpoints, &s->arena, own); /* last: its disk is read anyway */
    r->ca.cluster = n->plan.cluster;
    account_enter(&n->account);
    for (enum ca_role k = 0; k < CA_ROLE_COUNT; k++) {
        r->ca.cas[k] = read_file(s, n->places.pki, ca_names[k].trusted);
        add_crls(r, read_file(s, n->places.pki, ca_names[k].revoked));
        add_crls(r, read_file(s, n->places.pki, setup_text(s, "published-%s-crl.pem", kinds[k])));
        add_crls(r, read_file(s, n->places.data, setup_text(s, "fixtures/%s/crl.pem", kinds[k])));
    }
    r->ca.issuer = read_file(s, n->places.pki, "cert.pem");
    enum rc rc = trust_read(n->places.pki, &s->arena, &r->ca.pin, &s->err);
    (void)!sealed_load(path, &s->arena, &copy, &why);
    account_leave(&n->account);
    add_copy(r, &copy, path, &why);
    return rc;
}

static struct slice value_of(void *keys, const char *key)
{
    return calls_find(keys, key).value;
}

enum rc remains_ask_cluster(struct remains *r, const char *dir, struct err *why)
{
    struct setup *s = r->n->s;
    struct calls *c = &r->link.calls;
    struct sealed_copy copy;
    struct slice *urls = arena_alloc(&s->arena, r->ca.endpoints.n * sizeof(*urls));
    for (size_t i = 0; i < r->ca.endpoints.n; i++)
        urls[i] = slice_str(r->ca.endpoints.v[i]);
    const struct tls_options files = {.cacert = setup_text(s, "%s/" PROFILE_SERVERS_FILE, dir),
                                      .cert = setup_text(s, "%s/" PROFILE_CERT_FILE, dir),
                                      .key = setup_text(s, "%s/" PROFILE_KEY_FILE, dir)};
    const struct connect_settings to = {urls, r->ca.endpoints.n, files, .timeout_ms = DIAL_MS};
    struct pb_range_request all = {.key = SLICE_LIT(MAILBOX_PREFIX), .serializable = true};
    all.range_end = calls_prefix_end(&s->arena, all.key);
    connect_close(&r->link);
    r->keys = (struct pb_range_response){0};
    if (connect_open(&r->link, &to, why) != RC_OK && !c->client)
        return why->rc = RC_PERMISSION;
    c->timeout_ms = CALLS_TIMEOUT_MS;
    enum rc rc = calls_run(c, METHOD_RANGE, &all, &r->keys);
    if (rc != RC_OK && strstr(c->lost.text, "certificate"))
        rc = RC_PERMISSION;
    if (rc != RC_OK)
        return err_set(why, rc, "%s", (c->lost.rc ? c->lost : calls_failure(c)).text);
    add_crls(r, value_of(&r->keys, MAILBOX_CRL_CLIENTS));
    add_crls(r, value_of(&r->keys, MAILBOX_CRL_MEMBERS));
    (void)!sealed_fetch((struct sealed_source){value_of, &r->keys}, &s->arena, &copy, why);
    add_copy(r, &copy, "the cluster", why);
    return RC_OK;
}

/* Without its member ID, a machine would not be revoked when its member is removed. */
static enum rc note_member_ids(struct remains *r, struct ca_dir *ca)
{
    const struct machines list = machines_list(ca, &ca->arena);
    struct pb_member_list_response now = {0};
    enum rc rc = RC_OK;
    (void)!calls_run(&r->link.calls, METHOD_MEMBER_LIST, &(struct pb_member_list_request){0}, &now);
    for (struct machine *m = list.v; m < list.v + list.n && now.header; m++) {
        for (size_t i = 0; i < now.members_n && rc == RC_OK; i++) {
            if (!*m->member || !slice_is(now.members[i].name, m->member))
                continue;
            m->member_id = now.members[i].id;
            m->cluster_id = now.header->cluster_id;
            rc = machine_update(ca, m, &r->n->s->err);
        }
    }
    return rc;
}

enum rc remains_merge(struct remains *r, struct ca_dir *ca)
{
    struct merge m = {.ca = ca, .write = true, .err = &r->n->s->err};
    const struct slice prefix = SLICE_LIT(MAILBOX_CERT_PREFIX);
    bool lacks_record = !r->ca.copy.bundle.pem && r->keys.header;
    for (size_t k = 0; k < r->keys.kvs_n && lacks_record; k++)
        if (slice_has_prefix(r->keys.kvs[k].key, prefix))
            merge_certificates(&m, slice_skip(r->keys.kvs[k].key, prefix.n), r->keys.kvs[k].value);
    for (enum ca_role role = 0; role < CA_ROLE_COUNT; role++)
        for (size_t i = 0; i < r->ca.crls.n; i++)
            merge_crl(&m, role, slice_str(r->ca.crls.v[i]));
    return m.rc == RC_OK && lacks_record ? note_member_ids(r, ca) : m.rc;
}

enum rc remains_check_clock(struct remains *r)
{
    struct pb_diagnose_response seen;
    if (calls_run(&r->link.calls, METHOD_DIAGNOSE, &(struct pb_diagnose_request){0}, &seen) !=
        RC_OK)
        return RC_OK;
    long long offset_s = calls_now_s() - seen.time_ns / (int64_t)NS_PER_S;
    if (llabs(offset_s) <= NEWCOMER_CLOCK_S_MAX)
        return RC_OK;
    return err_set(&r->n->s->err, RC_INVALID,
                   "this machine's clock is %lld s %s the cluster's, so new certificates would be "
                   "rejected: set the wrong clock",
                   llabs(offset_s), offset_s > 0 ? "ahead of" : "behind");
}

enum rc remains_check_dates(struct remains *r, const struct ca_dir *ca)
{
    for (size_t i = 0; i < ca->issued.n && !r->keys.header; i++)
        if (ca->issued.v[i].at_s > ca->now_s + CA_BACKDATE_S)
            return err_set(&r->n->s->err, RC_INVALID,
                           "by this machine's clock, the CA has issued certificates in the future: "
                           "set the clock, or add --force if it is right");
    return RC_OK;
}

/* A new leader also extends every lease, so only a rise within one term is a renewal. */
enum rc remains_check_unattended(struct remains *r)
{
    struct setup *s = r->n->s;
    const struct pb_key_value alive = calls_find(&r->keys, MAILBOX_ALIVE);
    const struct pb_lease_time_to_live_request ask = {.id = alive.lease};
    const char *host = arena_string(&s->arena, alive.value);
    struct pb_lease_time_to_live_response before = {0};
    struct pb_lease_time_to_live_response now;
    r->link.calls.retry = CALLS_RETRY_UNAVAILABLE;
    for (unsigned ms = 0; alive.lease && ms < SILENT_S * 1000; ms += POLL_MS) {
        if (calls_run(&r->link.calls, METHOD_LEASE_TIME_TO_LIVE, &ask, &now) != RC_OK ||
            !now.header || now.ttl < 0 || now.granted_ttl - now.ttl > SILENT_S)
            break; /* without a quorum, no attendant can work either */
        if (!before.header) {
            setup_say("Waiting up to %d s for a heartbeat of the CA on %.64s.", SILENT_S, host);
        } else if (now.ttl > before.ttl && now.header->raft_term == before.header->raft_term) {
            setup_advise(s, "To move the CA to this machine anyway, run:");
            setup_advise(s, "  %s", setup_command(s, "force", NULL));
            return err_set(&s->err, RC_LOCKED, "the CA is not lost: its attendant still runs on %s",
                           text_quote(alive.value, (char[TEXT_QUOTED_MAX]){0}));
        }
        before = now;
        setup_sleep_ms(POLL_MS);
    }
    return RC_OK;
}
