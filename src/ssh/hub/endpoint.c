/* The registry of tunnel endpoints (the listen addresses of remote forwards): their names, the keys
 * that own them, and the sessions that currently serve them. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/cert.h"

#include <stdlib.h>

static uint64_t hash_of(const struct hub *hub, const struct address *name)
{
    char text[ADDRESS_TEXT_MAX];
    return map_hash(&hub->by_name, slice_str(address_format(name, text)));
}

/* ---- The names file ---- */

struct writing {
    const struct credential *credential;
    struct buf *out;
};

static void write_in_full(void *arg, const struct name *name, bool taken)
{
    const struct writing *w = arg;
    struct name full = *name;
    full.blob = buf_slice(&w->credential->blob);
    names_format(&full, taken, w->out);
}

/* Append to `out` the line that saves an endpoint on disk. The file's first line that uses a
 * certificate contains the whole certificate; later lines contain only its hash. */
static void write_line(const struct hub *hub, struct credential *c, struct slice line,
                       struct buf *out)
{
    if (c && c->written != hub->rewrites) {
        c->written = hub->rewrites;
        (void)names_parse_line(line, write_in_full, &(struct writing){c, out});
    } else {
        buf_append_slice(out, line);
    }
}

static void remember(struct endpoint *e, struct name name)
{
    struct credential *old = e->credential;
    e->credential = credential_hold(e->owner, name.blob);
    credential_drop(old);
    if (e->credential)
        name.blob = buf_slice(&e->credential->reference);
    buf_clear(&e->line);
    names_format(&name, true, &e->line);
}

static struct buf all_lines(struct hub *hub)
{
    struct buf lines = {0};
    hub->rewrites++;
    list_each (item, &hub->endpoints) {
        const struct endpoint *e = CONTAINER_OF(item, struct endpoint, link);
        write_line(hub, e->credential, buf_slice(&e->line), &lines);
    }
    hub->rewritten_ns = env_now_ns(hub->env);
    return lines;
}

static enum rc store_all(struct hub *hub)
{
    AUTO(buf_fini) struct buf lines = all_lines(hub);
    return names_replace(hub->names, buf_slice(&lines), hub->by_name.n);
}

/* Append a line to the file that records who owns each endpoint. A write error, such as a full
 * disk, does not stop any tunnel: a later change tries to rewrite the whole file. A rewrite blocks
 * the event loop, so it happens at most once per second. */
static void store(struct hub *hub, struct credential *c, struct slice line)
{
    AUTO(buf_fini) struct buf text = {0};
    if (!hub->names)
        return;
    bool due =
        names_are_stale(hub->names, hub->by_name.n) && hub_ms_since(hub, hub->rewritten_ns) >= 1000;
    write_line(hub, c, line, &text);
    bool repairs = due && !names_are_writable(hub->names);
    enum rc rc = repairs ? store_all(hub) : names_append(hub->names, buf_slice(&text));
    if (due && !repairs && rc == RC_OK)
        names_compact(hub->names, all_lines(hub), hub->by_name.n);
    if (rc != RC_OK && hub_log_allow(&hub->log, &hub->ratelimit))
        HUB_ERROR(&hub->log,
                  "Cannot save the tunnel endpoint names in %s: %s; recent changes will be lost if "
                  "the hub restarts",
                  hub->opt->state_dir, rc_text(rc));
}

/* Call this when the set of sessions that serve the endpoint has changed. Update the list of keys
 * that those sessions admit with the allow= command. If the hub chose the port and no session is
 * left, put the endpoint on its owner's list of reusable ports. */
static void refresh(struct endpoint *e)
{
    e->is.allowed = NULL;
    list_each (item, &e->claims)
        if (!e->is.allowed)
            e->is.allowed = CONTAINER_OF(item, struct claim, in_endpoint)->client_conn->allowed;
    list_remove(&e->in_spare);
    if (e->picked && list_empty(&e->claims))
        list_add_tail(&e->owner->spare, &e->in_spare);
}

/* After a restart, label the endpoint's owner with the key ID of its saved certificate, for `moat
 * hub status`. The label is normally set at login, but a revoked certificate cannot log in. */
static void restore_id(struct endpoint *e)
{
    char id[PERMIT_COMMENT_MAX];
    struct ssh_cert cert;
    if (!e->credential || ssh_cert_parse(buf_slice(&e->credential->blob), &cert, NULL) != RC_OK)
        return;
    text_show(cert.id, id, sizeof(id));
    tenant_set_comment(e->owner, &(struct permit_login){.comment = id});
}

static void restore(void *arg, const struct name *name, bool taken)
{
    struct hub *hub = arg;
    const struct permit_endpoint *old = endpoints_next(hub, &name->addr, NULL);
    while (old && strcmp(old->account, name->account) != 0)
        old = endpoints_next(hub, &name->addr, old);
    struct endpoint *e = endpoint_of(old);
    if (e && (!taken || strcmp(e->is.owner, name->owner) != 0)) {
        endpoint_remove(e);
        e = NULL;
    }
    if (!taken)
        return;
    struct tenant *owner = tenant_hold(hub, name->account, name->owner);
    e = e ? e : endpoint_new(owner, &name->addr);
    tenant_drop(owner);
    e->picked = name->picked;
    remember(e, *name);
    free(e->file);
    e->file = name->file ? mem_strdup(name->file) : NULL;
    restore_id(e);
    refresh(e);
}

enum rc endpoints_open(struct hub *hub, int dir, struct err *err)
{
    struct err why = {0};
    enum rc rc = names_open(hub->loop, dir, restore, hub, &hub->names, &why);
    if (rc == RC_OK && (rc = store_all(hub)) == RC_OK)
        return RC_OK;
    return err_set(err, rc, "%s/own/" NAMES_FILE ": %s", hub->opt->state_dir,
                   why.rc != RC_OK ? why.text : rc_text(rc));
}

/* ---- Endpoints ---- */

const struct permit_endpoint *endpoints_next(void *hub, const struct address *name,
                                             const struct permit_endpoint *after)
{
    const struct hub *h = hub;
    const struct endpoint *next = NULL;
    if (after) {
        next = CONTAINER_OF(endpoint_of(after)->same_name.next, struct endpoint, same_name);
        return next->number > endpoint_of(after)->number ? &next->is : NULL;
    }
    for (struct map_node *n = map_find(&h->by_name, hash_of(h, name)); n; n = map_find_next(n)) {
        const struct endpoint *e = CONTAINER_OF(n, struct endpoint, node);
        if ((!next || e->number < next->number) && address_eq(&e->is.name, name))
            next = e;
    }
    return next ? &next->is : NULL;
}

struct endpoint *endpoint_of(const struct permit_endpoint *is)
{
    _Static_assert(offsetof(struct endpoint, is) == 0, "an endpoint begins with it");
    union {
        const struct permit_endpoint *lent;
        struct endpoint *ours;
    } same = {is};
    return same.ours;
}

struct endpoint *endpoint_new(struct tenant *owner, const struct address *name)
{
    struct hub *hub = owner->account->hub;
    struct endpoint *e = mem_alloc(sizeof(*e));
    *e = (struct endpoint){
        .is = {.account = owner->account->name, .owner = owner->key, .name = *name},
        .hub = hub,
        .refs = 1,
        .number = ++hub->endpoints_made,
        .owner = owner};
    owner->refs++;
    owner->names++;
    list_init(&e->claims);
    list_init(&e->in_spare);
    list_init(&e->same_name);
    struct endpoint *oldest = endpoint_of(endpoints_next(hub, name, NULL));
    if (oldest)
        list_add_tail(&oldest->same_name, &e->same_name);
    list_add_tail(&hub->endpoints, &e->link);
    list_add_tail(&owner->account->endpoints, &e->in_account);
    map_add(&hub->by_name, &e->node, hash_of(hub, name));
    return e;
}

void endpoint_apply_verdict(struct endpoint *e, const struct permit_listening *listening,
                            struct sshconf_at at)
{
    free(e->file);
    e->file = at.file ? mem_strdup(at.file) : NULL;
    e->is.at = (struct sshconf_at){e->file, at.line};
    e->is.invites = listening->invites;
}

void endpoint_remove(struct endpoint *e)
{
    AUTO(buf_fini) struct buf line = {0};
    must(list_empty(&e->claims) && !e->publication);
    timer_stop(e->hub->env->timers, &e->republish);
    list_remove(&e->link);
    list_remove(&e->in_account);
    list_remove(&e->same_name);
    list_remove(&e->in_spare);
    map_remove(&e->hub->by_name, &e->node);
    e->owner->names--;
    names_format(&(struct name){e->is.account, e->is.name}, false, &line);
    if (e->line.n > 0)
        store(e->hub, NULL, buf_slice(&line));
    credential_drop(e->credential);
    e->credential = NULL;
    endpoint_drop(e);
}

void endpoint_drop(struct endpoint *e)
{
    if (!e || --e->refs > 0)
        return;
    tenant_drop(e->owner);
    buf_fini(&e->line);
    free(e->file);
    free(e->failure);
    free(e->publish_failure);
    free(e);
}

/* ---- Claims ---- */

struct claim *claim_add(struct endpoint *e, struct client_conn *cc, const struct address *asked,
                        bool picked)
{
    AUTO(buf_fini) struct buf before = e->line;
    struct claim *c = mem_alloc(sizeof(*c));
    *c = (struct claim){.endpoint = e,
                        .client_conn = cc,
                        .asked = *asked,
                        .since_ns = env_now_ns(e->hub->env),
                        .bytes_in = e->bytes_in,
                        .bytes_out = e->bytes_out};
    list_add_tail(&e->claims, &c->in_endpoint);
    list_add_tail(&cc->claims, &c->in_client);
    e->hub->counts.claims++;
    e->picked = picked;
    refresh(e);
    e->line = (struct buf){0};
    remember(e, (struct name){e->is.account, e->is.name, e->is.owner, cc->login.ca_fingerprint,
                              asked->name, picked, cc->from.name, cc->local_address, cc->local_port,
                              cc->key.blob, e->file});
    if (!slice_eq(buf_slice(&before), buf_slice(&e->line)))
        store(e->hub, e->credential, buf_slice(&e->line));
    return c;
}

void claim_apply_verdict(struct claim *c, const struct permit_listening *listening)
{
    memcpy(c->binds, listening->binds, sizeof(c->binds));
}

bool claim_binds(const struct claim *c, const char *address)
{
    return *address && (strcmp(c->binds[0], address) == 0 || strcmp(c->binds[1], address) == 0);
}

void claim_remove(struct claim *c, const char *why)
{
    claim_withdraw(c);
    claim_record_end(c, why);
}

void claim_withdraw(struct claim *c)
{
    struct endpoint *e = c->endpoint;
    c->bytes_in = e->bytes_in - c->bytes_in;
    c->bytes_out = e->bytes_out - c->bytes_out;
    e->until_s = c->client_conn->login.until_s;
    e->version = e->owner->account->version;
    list_remove(&c->in_endpoint);
    e->hub->counts.claims--;
    e->unserved_s = hub_now_s(e->hub);
    e->refs++;
    refresh(e);
}

void claim_record_end(struct claim *c, const char *why)
{
    char addr[ADDRESS_TEXT_MAX];
    struct endpoint *e = c->endpoint;
    client_conn_audit(c->client_conn,
                      (struct audit_event){.kind = AUDIT_UNLISTEN,
                                           .addr = address_format(&e->is.name, addr),
                                           .reason = why,
                                           .bytes_in = c->bytes_in,
                                           .bytes_out = c->bytes_out,
                                           .duration_ms = hub_ms_since(e->hub, c->since_ns)});
    list_remove(&c->in_client);
    endpoint_drop(e);
    free(c);
}

void claims_allow(struct client_conn *cc, const struct permit_allowed *allowed)
{
    cc->allowed = allowed;
    list_each (item, &cc->claims)
        refresh(CONTAINER_OF(item, struct claim, in_client)->endpoint);
}
