/* The main process's part of enrolment: it passes clients' requests to the privileged helper, and
 * writes the audit log. The main process cannot change the enrolment records itself. */
#include "ssh/hub/inner.h"

#include "core/base/fnv.h"
#include "ssh/proto/request.h"

static const char *fingerprint_of(const uint8_t *key, struct arena *arena)
{
    return enrol_fingerprint(enrol_key_text(slice_of(key, ENROL_KEY_LEN), arena), arena);
}

static void reply(struct client_conn *cc, enum enrol_reply code, const char *text)
{
    AUTO(buf_fini) struct buf body = {0};
    if (code == ENROL_REFUSED || code == ENROL_FAILED)
        client_conn_denied(cc, "Refused an enrolment request.", NULL, text);
    buf_append_u8(&body, (uint8_t)code);
    buf_append_str(&body, text);
    ssh_request_answer(cc->session, true, buf_slice(&body));
}

/* Called when the privileged helper has executed an enrolment request. The call is never canceled,
 * so a client cannot avoid the audit log by disconnecting. */
static void on_executed(void *arg, int fd, const struct err *err)
{
    static const enum audit_kind kinds[] = {AUDIT_ENROL, AUDIT_INVITE, AUDIT_ENROL};
    AUTO(arena_fini) struct arena arena = {0};
    struct hub *hub = arg;
    struct client_conn *cc = hub->enrolling;
    const struct enrol_request *q = &hub->enrolment;
    (void)fd;
    if (err->rc == RC_OK) {
        const char *own = arena_string(&arena, slice_before(slice_str(cc->login.comment), ' '));
        const char *name =
            q->kind == ENROL_JOIN ? own : arena_printf(&arena, "%s/%s", own, q->name);
        if (*err->text)
            client_conn_audit(
                cc, (struct audit_event){AUDIT_REVOKE, .key = err->text, .comment = name});
        if (q->kind != ENROL_REVOKE_GUEST)
            client_conn_audit(cc, (struct audit_event){kinds[q->kind], .comment = name,
                                                       .key = fingerprint_of(q->key, &arena)});
    }
    if (!cc->ending)
        reply(cc,
              err->rc == RC_OK || err->rc == RC_END ? ENROL_DONE
              : err->rc == RC_PERMISSION            ? ENROL_REFUSED
              : err->rc == RC_VERSION               ? ENROL_COUNTER
                                                    : ENROL_FAILED,
              err->text);
    hub->enrolling = NULL;
    client_conn_unref(cc);
}

/* Rate-limit enrolment requests per key, not per connection, so that reconnecting does not reset
 * the limit. */
static bool is_within_rate(const struct client_conn *cc)
{
    uint64_t now_ns = env_now_ns(cc->hub->env);
    uint64_t hash = fnv_hash(FNV_SEED, slice_str(cc->login.fingerprint));
    struct token_bucket *b = &cc->hub->enrolment_rates[hash % HUB_ENROLMENT_BUCKETS];
    if (b->at_ns == 0)
        *b = token_bucket_full(HUB_ENROLMENTS_PER_S, now_ns);
    token_bucket_refill(b, now_ns);
    if (token_bucket_wait_ns(b, 1) > 0)
        return false;
    token_bucket_take(b, 1);
    return true;
}

void enrolment_request(struct client_conn *cc, struct slice body)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct hub *hub = cc->hub;
    struct enrol_request q;
    if (!cc->login.is_enrolled || !cc->account->keys || !enrol_request_read(body, &q) ||
        !slice_eq(cc->key.blob, slice_of(q.signer, sizeof(q.signer)))) {
        reply(cc, ENROL_REFUSED, "the request is malformed, or this key may not send it");
    } else if (hub->enrolling || !is_within_rate(cc)) {
        reply(cc, ENROL_BUSY, "too many enrolment requests; try again");
    } else if (q.kind != ENROL_REVOKE_GUEST &&
               permit_keys_have_written(cc->account->keys, fingerprint_of(q.key, &arena))) {
        reply(cc, ENROL_REFUSED, "the key is already authorized under another name");
    } else {
        cc->refs++;
        hub->enrolling = cc;
        hub->enrolment = q;
        monitor_enrol(hub->monitor, cc->from.name, body, on_executed, hub);
    }
}

/* Disconnect a revoked key's sessions and release its tunnel endpoints immediately. The periodic
 * check of the enrolment file would notice the revocation only later. */
static void end_access(struct hub *hub, const char *account, const char *key)
{
    struct tenant *t = tenant_hold(hub, account, key);
    list_each (item, &hub->clients) {
        struct client_conn *cc = CONTAINER_OF(item, struct client_conn, link);
        if (cc->tenant != t)
            continue;
        cc->revoked = true;
        client_conn_disconnect(cc, SSH_REASON_NOT_ALLOWED,
                               "this key is no longer authorized: it was revoked");
    }
    list_each (item, &hub->endpoints)
        if (CONTAINER_OF(item, struct endpoint, link)->owner == t)
            listen_release(CONTAINER_OF(item, struct endpoint, link), "its key was revoked");
    tenant_drop(t);
}

void enrolment_changed(struct hub *hub, char *line)
{
    char *f[5];
    if (!names_split(line, f, ARRAY_LEN(f)))
        return;
    enum audit_kind kind = *f[0] == 'i' ? AUDIT_INVITE : *f[0] == 'e' ? AUDIT_ENROL : AUDIT_REVOKE;
    audit_write(hub->audit, &(struct audit_event){kind, .account = f[1], .comment = f[2],
                                                  .key = f[3], .reason = f[4]});
    if (kind == AUDIT_REVOKE)
        end_access(hub, f[1], f[3]);
    /* reread the account's files now, so that the device's port is reserved or freed at once */
    if (account_find(hub, f[1]))
        (void)monitor_look_up(hub->monitor, f[1], NULL, NULL);
}
