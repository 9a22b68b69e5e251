#include "setup/node/ca_search.h"

#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "setup/mailbox/newcomer.h"
#include "setup/profile/profile.h"
#include "wire/mailbox.h"

#include <stdlib.h>

#define DIAL_MS  1000u /* before the next member is tried */
#define POLL_MS  500u
#define SILENT_S 20 /* an attendant renews its lease every 5 s */

/* `why` has the result of reading the copy. One recovery key may serve several clusters. */
static void add_copy(struct ca_search *r, const struct sealed_copy *c, const char *where,
                     struct err *why)
{
    if (c->bundle.pem && strcmp(c->bundle.cluster, r->ca.cluster) != 0)
        err_set(why, RC_FOREIGN, "it belongs to another cluster");
    if (c->bundle.pem)
        (void)!trust_check_next(&r->ca.pin, r->ca.cas[CA_ROLE_TLS], &c->bundle, why);
    if (why->rc == RC_OK && sealed_is_newer(c, &r->ca.copy))
        r->ca.copy = *c;
    /* Until the attendant has published, the copies still have the former recovery key. */
    bool replaced =
        why->rc == RC_PERMISSION && c->bundle.pem && c->bundle.number < r->ca.pin.number;
    if (why->rc != RC_OK && why->rc != RC_NOT_FOUND && !replaced)
        setup_say("Warning: ignoring the copy of the CA in %s: %s.", where, why->text);
}

static struct slice read_file(struct setup *s, const char *dir, const char *name)
{
    AUTO(buf_fini) struct buf text = {0};
    (void)!atomic_file_read(setup_text(s, "%s/%s", dir, name), &text, NULL);
    return arena_copy(&s->arena, buf_slice(&text));
}

enum rc ca_search_disk(struct ca_search *r)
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
        recovery_input_add_crls(&r->ca, k, read_file(s, n->places.pki, ca_names[k].revoked));
        recovery_input_add_crls(
            &r->ca, k,
            read_file(s, n->places.pki, setup_text(s, "published-%s-crl.pem", kinds[k])));
        recovery_input_add_crls(
            &r->ca, k,
            read_file(s, n->places.data, setup_text(s, "fixtures/%s/crl.pem", kinds[k])));
    }
    recovery_input_add(&r->ca, SLICE_LIT(MAILBOX_ROUTE), read_file(s, n->places.pki, ROUTE_FILE));
    r->ca.issuer = read_file(s, n->places.pki, "cert.pem");
    enum rc rc = trust_read(n->places.pki, &s->arena, &r->ca.pin, &s->err);
    (void)!sealed_load(path, &s->arena, &copy, &why);
    account_leave(&n->account);
    add_copy(r, &copy, path, &why);
    return rc;
}

enum rc ca_search_cluster(struct ca_search *r, const char *dir, struct err *why)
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
    struct connect_settings to = {urls, r->ca.endpoints.n, files, .timeout_ms = DIAL_MS};
    AUTO(profile_fini) struct profile client = {0};
    if (profile_read(&client, dir, NULL) == RC_OK && client.routed)
        to.ssh = (struct bastion_options){.url = tunnel_url_copy(&client.ssh, &s->arena),
                                          .unattended = true};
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
    for (size_t k = 0; k < r->keys.kvs_n; k++)
        recovery_input_add(&r->ca, r->keys.kvs[k].key, r->keys.kvs[k].value);
    (void)!sealed_fetch((struct sealed_source){calls_value, &r->keys}, &s->arena, &copy, why);
    add_copy(r, &copy, "the cluster", why);
    return RC_OK;
}

enum rc ca_search_check_clock(struct ca_search *r)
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

/* A new leader also extends every lease, so only a rise within one term is a renewal. */
enum rc ca_search_check_unattended(struct ca_search *r)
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
