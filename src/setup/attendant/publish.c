/* publish - renews certificates and revocation lists, and keeps them in the cluster's keys.
 *
 * No lock is needed: the keys are read before the CA directory, and each is written only if it has
 * not changed since. An older value therefore never replaces a newer one. */
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "pki/ca/issue.h"
#include "pki/ca/merge.h"
#include "pki/ca/revoke.h"
#include "pki/ca/server_certs.h"
#include "setup/attendant/inner.h"
#include "setup/profile/renew.h"
#include "wire/mailbox.h"

#include <sys/stat.h>

#define CHECK_S      60 /* how often an unchanged CA directory is checked for renewals */
#define ATTEMPTS_MAX 5u /* to publish while others write to the same keys */
#define PUBLISHED    MAILBOX_PREFIX "c" /* begins the keys of certificates and of CRLs */

static const char *const crl_keys[CA_ROLE_COUNT] = {MAILBOX_CRL_CLIENTS, MAILBOX_CRL_MEMBERS};

/* The record only grows, so its size identifies its contents. */
static off_t record_bytes(struct turn *t)
{
    struct stat st;
    return stat(turn_printf(t, "%s/record", t->a->opt.dir), &st) == 0 ? st.st_size : 0;
}

static bool has_profile(const struct issued *i, const char *profile)
{
    return i->profile && strcmp(i->profile, profile) == 0;
}

/* A user that has joined from several machines has several keys, each with a current certificate.
 * It is the newest one for that key. */
static bool is_current(const struct ca_dir *ca, const struct issued *i)
{
    if (!i->name || !i->cert || !ca_is_valid(ca, i) || strcmp(i->name, AUTHORITY_USER) == 0 ||
        !(has_profile(i, RULES_ENROLLED) || has_profile(i, MEMBER_PROFILE)))
        return false;
    return ca_key_is_in_use(i->key) && i->key->newest == i->order;
}

/* ---- Renewing ---- */

/* A certificate from the future was issued while the clock was wrong. One that policy.yaml makes
 * short-lived is renewed after a third of its lifetime. */
static bool is_due(const struct ca_dir *ca, const struct issued *i)
{
    const struct ca *by = ca_issuer_of(ca, i);
    AUTO(pki_template_fini) struct pki_template t = {0};
    (void)!issue_read_template(i, &t);
    int64_t age_s = ca->now_s - t.life.from_s;
    int64_t life_s = t.life.to_s - t.life.from_s;
    if (by != ca_signer(ca, CA_ROLE_TLS) || age_s < 0)
        return true;
    return i->until_s < by->until_s && (age_s >= RENEW_AGE_S || age_s >= life_s / 3);
}

static const struct issued *find_due(const struct ca_dir *ca, size_t from)
{
    for (size_t k = from; k < ca->issued.n; k++) {
        const struct issued *i = &ca->issued.v[k];
        if (has_profile(i, RULES_ENROLLED) && is_current(ca, i) &&
            !ca_key_is_unconfirmed(ca, i->key) && is_due(ca, i))
            return i;
    }
    return NULL;
}

/* A certificate that should still work is tried first, because the cluster may have revoked it. */
static bool own_is_due(struct turn *t, const struct ca_dir *ca)
{
    const struct issued *own = ca_find(ca, AUTHORITY_USER);
    struct stat st;
    return !ca_is_valid(ca, own) ||
           ((t->a->admitted || own->at_s > ca->now_s || ca_issuer_of(ca, own)->retired) &&
            is_due(ca, own)) ||
           stat(turn_printf(t, "%s/issued/" AUTHORITY_USER "/key.pem", ca->dir), &st) != 0;
}

static enum rc renew_own(struct turn *t, struct ca_dir *ca)
{
    const struct issue_request r = {
        .name = AUTHORITY_USER, .profile = RULES_ENROLLED, .replace = true};
    bool made = false;
    enum rc rc = ca_issue(ca, &r, &made, t->err);
    if (rc == RC_OK)
        turn_report(t, "Renewed the attendant's own certificate.");
    return rc;
}

/* Each renewal moves later certificates up, never down, so the search can continue from the same
 * position. `left` ends the loop even if a new certificate is due at once. */
static enum rc renew_clients(struct turn *t, struct ca_dir *ca)
{
    enum rc rc = RC_OK;
    const struct issued *i = find_due(ca, 0);
    for (size_t left = ca->issued.n; i && left > 0 && rc == RC_OK; left--) {
        const struct issue_request r = {.name = i->name, .profile = RULES_ENROLLED};
        size_t next = (size_t)(i - ca->issued.v) + 1;
        struct pki_key *key = issued_key(i);
        rc = key ? ca_issue_for_key(ca, &r, key, 0, t->err) : RC_OK;
        pki_key_free(key);
        if (rc == RC_OK)
            turn_report(t, "Renewed the certificate of %s.", r.name);
        i = find_due(ca, next);
    }
    return rc;
}

enum rc publish_renew(struct turn *t)
{
    struct attendant *a = t->a;
    struct ca_dir ca;
    off_t bytes = record_bytes(t);
    if (bytes == a->renewed_bytes && t->now_s >= a->renewed_s && t->now_s < a->renewed_s + CHECK_S)
        return RC_OK;
    enum rc rc = turn_read_ca(t, &ca);
    bool due = rc == RC_OK && (ca_crls_are_due(&ca) || own_is_due(t, &ca) || find_due(&ca, 0));
    ca_close(&ca);
    if (due) {
        rc = turn_open_ca(t, &ca);
        if (rc == RC_OK && own_is_due(t, &ca))
            rc = renew_own(t, &ca);
        if (rc == RC_OK)
            rc = renew_clients(t, &ca);
        rc = turn_close_ca(t, &ca, rc);
    }
    if (rc == RC_OK) {
        a->renewed_s = t->now_s;
        a->renewed_bytes = bytes;
    }
    return rc;
}

/* ---- What the keys should hold ---- */

struct change {
    const char *key;
    struct slice value; /* empty to delete the key */
    struct pb_key_value old;
};

static void want(struct turn *t, const struct pb_range_response *keys, const char *key,
                 struct slice value, struct buf *changes)
{
    struct change c = {key, arena_copy(&t->calls.arena, value), calls_find(keys, key)};
    if (!slice_eq(c.old.value, value))
        buf_append(changes, &c, sizeof(c));
}

/* A user may read only its own key, so each key also has the bundle and the route. */
static void want_certificates(struct turn *t, const struct ca_dir *ca, const char *bundle,
                              const char *route, const struct pb_range_response *keys,
                              struct buf *changes)
{
    AUTO(buf_fini) struct buf pem = {0};
    for (size_t k = ca->issued.n; k-- > 0;) {
        const struct issued *i = &ca->issued.v[k];
        if (is_current(ca, i))
            grant_append_chain(ca, i, &pem);
        if (route && is_current(ca, i))
            forwarding_certify_pem(ca, i, &pem);
        if (!i->name || (k > 0 && ca->issued.v[k - 1].replaced))
            continue; /* the name has an older certificate */
        if (bundle && pem.n > 0)
            buf_append_str(&pem, bundle);
        if (route && pem.n > 0)
            buf_append_str(&pem, route);
        if (!has_profile(i, RULES_INVITATION))
            want(t, keys, turn_printf(t, MAILBOX_CERT_PREFIX "%s", i->name), buf_slice(&pem),
                 changes);
        buf_clear(&pem);
    }
}

static void want_server_certs(struct turn *t, const struct ca_dir *ca,
                              const struct pb_range_response *keys, struct buf *changes)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct slice published = calls_find(keys, MAILBOX_SERVER_CERTS).value;
    for (size_t k = 0; k < ca->issued.n; k++)
        server_certs_append(ca, &ca->issued.v[k], &pem);
    if (!slice_eq(published, buf_slice(&pem)) && !server_certs_suffice(ca, published))
        want(t, keys, MAILBOX_SERVER_CERTS, buf_slice(&pem), changes);
}

static enum rc find_changes(struct turn *t, const struct ca_dir *ca, const char *bundle,
                            const char *route, const struct pb_range_response *keys,
                            struct buf *changes)
{
    enum rc rc = RC_OK;
    for (enum ca_role r = 0; r < CA_ROLE_COUNT && rc == RC_OK; r++) {
        AUTO(buf_fini) struct buf pem = {0};
        rc = ca_append_crls(ca, r, &pem, t->err);
        if (rc == RC_OK && !merge_crl_suffices(ca, r, calls_find(keys, crl_keys[r]).value))
            want(t, keys, crl_keys[r], buf_slice(&pem), changes);
    }
    want_server_certs(t, ca, keys, changes); /* a member needs them to adopt its issuer */
    if (route)
        want(t, keys, MAILBOX_ROUTE, slice_str(route), changes);
    want_certificates(t, ca, bundle, route, keys, changes);
    return rc;
}

/* The directory may be an older copy, which lacks what the cluster has from the original. With
 * `write` unset, only find out whether that is so. */
static enum rc merge(struct turn *t, struct ca_dir *ca, const struct pb_range_response *keys,
                     struct seal *seal, bool write, bool *lacks)
{
    struct merge m = {.ca = ca, .write = write, .err = t->err};
    const struct slice prefix = SLICE_LIT(MAILBOX_CERT_PREFIX);
    m.rc = seal_merge(t, seal, &m);
    for (size_t k = 0; k < keys->kvs_n; k++) {
        const struct pb_key_value *kv = &keys->kvs[k];
        if (slice_has_prefix(kv->key, prefix) &&
            !slice_has_prefix(slice_skip(kv->key, prefix.n), SLICE_LIT(ACCOUNTS_INVITATION_PREFIX)))
            merge_certificates(&m, slice_skip(kv->key, prefix.n), kv->value);
    }
    for (enum ca_role r = 0; r < CA_ROLE_COUNT; r++)
        merge_crl(&m, r, calls_find(keys, crl_keys[r]).value);
    *lacks = m.lacks;
    return m.rc;
}

static enum rc update_route(struct turn *t, struct ca_dir *ca, const struct pb_range_response *keys,
                            struct route *out)
{
    const struct forwarding_change change = {.published = calls_find(keys, MAILBOX_ROUTE).value};
    if (change.published.n == 0 && !route_read(ca->dir, &ca->arena).pem)
        return RC_OK;
    enum rc rc = ca->record.fd < 0 ? turn_unlock_ca(t, ca) : RC_OK;
    return rc == RC_OK ? forwarding_update(ca, &change, out, t->err) : rc;
}

static enum rc plan(struct turn *t, const struct pb_range_response *keys, struct seal *seal,
                    struct buf *changes)
{
    struct ca_dir ca;
    bool lacks = false;
    struct route route = {0};
    enum rc rc = turn_read_ca(t, &ca);
    if (rc == RC_OK)
        rc = merge(t, &ca, keys, seal, false, &lacks);
    if (rc == RC_OK)
        rc = lacks || ca_crls_are_due(&ca) || server_certs_are_due(&ca) ? RC_AGAIN
                                                                        : seal_update(t, &ca, seal);
    if (rc == RC_OK)
        rc = update_route(t, &ca, keys, &route);
    if (rc == RC_AGAIN) {
        ca_close(&ca);
        rc = turn_open_ca(t, &ca);
        if (rc == RC_OK)
            rc = merge(t, &ca, keys, seal, true, &lacks);
        if (rc == RC_OK)
            rc = ca_finish(&ca, t->err);
        if (rc == RC_OK)
            rc = seal_update(t, &ca, seal);
        if (rc == RC_OK)
            rc = update_route(t, &ca, keys, &route);
        if (rc == RC_OK && lacks)
            turn_report(t, "%s was an older copy, and was updated from the cluster.", ca.dir);
    }
    if (rc == RC_OK)
        rc = find_changes(t, &ca, seal->own.bundle.pem, route.pem, keys, changes);
    ca_close(&ca);
    return rc;
}

/* ---- Publishing ---- */

static enum rc apply(struct turn *t, const struct change *c, bool *written)
{
    enum rc rc = RC_OK;
    if (c->value.n == 0)
        rc = calls_delete(&t->calls, c->key, false);
    else
        rc = calls_put_if(&t->calls, c->key, c->value, c->old.mod_revision, written);
    if (rc == RC_OK && *written && c->value.n > 0)
        turn_report(t, "Published %s.", c->key);
    return calls_explain(&t->calls, rc, turn_printf(t, "write %s", c->key), t->err);
}

/* Returns RC_AGAIN if a key has changed since it was read. */
static enum rc publish_once(struct turn *t, bool *changed)
{
    AUTO(buf_fini) struct buf changes = {0};
    struct pb_range_response keys = {0};
    struct seal seal;
    bool complete = true;
    enum rc rc = calls_get_prefix(&t->calls, PUBLISHED, false, &keys);
    rc = rc == RC_OK ? seal_fetch(t, &seal)
                     : calls_explain(&t->calls, rc, "read the published certificates", t->err);
    if (rc == RC_OK)
        rc = plan(t, &keys, &seal, &changes);
    t->writes_refused = false;
    if (rc != RC_OK)
        return rc;
    rc = seal_publish(t, &seal, changed); /* first, because a new CA may have signed the rest */
    for (size_t at = 0; at < changes.n && rc == RC_OK; at += sizeof(struct change)) {
        struct change c;
        bool written = true;
        memcpy(&c, changes.p + at, sizeof(c));
        rc = apply(t, &c, &written);
        complete = complete && written;
    }
    *changed = *changed || changes.n > 0;
    rc = rc == RC_OK && !complete ? RC_AGAIN : rc;
    t->writes_refused = rc != RC_OK && rc != RC_TIMEOUT && rc != RC_CANCELED;
    return rc;
}

/* One range covers the sealed copy and the certificates, but not the heartbeat. */
static enum rc describe_state(struct turn *t, struct buf *out)
{
    struct pb_range_response keys = {0};
    const struct pb_range_request both = {
        .key = SLICE_LIT(MAILBOX_RECORD_PREFIX),
        .range_end = calls_prefix_end(&t->calls.arena, SLICE_LIT(PUBLISHED)),
        .keys_only = true};
    enum rc rc = calls_run(&t->calls, METHOD_RANGE, &both, &keys);
    for (size_t i = 0; i <= SEALED_FILES; i++)
        (void)!sealed_add_file(t->a->opt.dir, i < SEALED_FILES ? sealed_files[i] : TRUST_FILE, out,
                               NULL);
    (void)!sealed_add_file(t->a->opt.dir, ROUTE_FILE, out, NULL);
    buf_append_u8(out, t->a->opt.resident);
    buf_append_u64(out, (uint64_t)record_bytes(t));
    buf_append_u64(out, (uint64_t)t->a->renewed_s);
    for (size_t k = 0; k < keys.kvs_n && rc == RC_OK; k++)
        buf_append_u64(out, (uint64_t)keys.kvs[k].mod_revision);
    return calls_explain(&t->calls, rc, "read the published certificates", t->err);
}

enum rc publish_all(struct turn *t)
{
    AUTO(buf_fini) struct buf state = {0};
    bool changed = false;
    t->writes_refused = false;
    enum rc rc = describe_state(t, &state);
    if (rc != RC_OK || slice_eq(buf_slice(&state), buf_slice(&t->a->published)))
        return rc;
    buf_clear(&t->a->published);
    rc = RC_AGAIN;
    for (unsigned i = 0; i < ATTEMPTS_MAX && rc == RC_AGAIN; i++)
        rc = publish_once(t, &changed);
    if (rc == RC_OK && !changed)
        buf_append_slice(&t->a->published, buf_slice(&state));
    if (rc != RC_AGAIN)
        return rc;
    return err_set(t->err, RC_LOCKED,
                   "cannot publish, because another client keeps changing the keys below "
                   "%s: stop that client",
                   MAILBOX_PREFIX);
}
