/* The server side of the hub's control socket (docs/internals/formats/hub.md). Each connection
 * carries one request and one response. Only the user who started the hub can connect. */
#include "core/base/mem.h"
#include "core/base/text.h"
#include "ssh/hub/inner.h"

#include <stdlib.h>

#define REQUEST_MAX 1024

struct control {
    struct layer layer;
    struct hub *hub;
    char request[REQUEST_MAX];
    size_t n;
    struct buf answer;
    struct layer *stream; /* NULL, or the tunnel connection that a "connect" request opened */
};

/* Find a tunnel endpoint by name: [ACCOUNT/]PORT, [ACCOUNT/]HOST:PORT, [ACCOUNT/]unix:PATH, or
 * PATH. */
static struct endpoint *find_endpoint(struct hub *hub, const char *text, struct err *err)
{
    size_t n = strcspn(text, "/:");
    struct slice account = slice_of(text, text[n] == '/' ? n : 0);
    const char *rest = account.n > 0 ? text + n + 1 : text;
    AUTO(mem_free_at)
    char *whole = mem_printf("%s%s", strpbrk(rest, ":/") ? "" : "localhost:", rest);
    const struct permit_endpoint *found = NULL;
    struct address asked;
    struct address name;
    bool is_name = address_parse(whole, &asked, NULL) == RC_OK && permit_name(&asked, &name);
    for (const struct permit_endpoint *e = NULL; is_name && (e = endpoints_next(hub, &name, e));) {
        if (account.n > 0 && !slice_eq(account, slice_str(e->account)))
            continue;
        if (found && strcmp(found->account, e->account) != 0) {
            err_set(err, RC_INVALID,
                    "several accounts have a tunnel endpoint with that name; specify the account: "
                    "%s/%s or %s/%s",
                    found->account, whole, e->account, whole);
            return NULL;
        }
        found = e;
    }
    if (!found)
        err_set(err, RC_NOT_FOUND,
                "there is no tunnel endpoint %s; run `moat hub status` to list the endpoints",
                text);
    return endpoint_of(found);
}

static void serve_connect(struct control *c, const char *name, struct err *err)
{
    struct endpoint *e = find_endpoint(c->hub, name, err);
    if (e && list_empty(&e->claims)) {
        err_set(err, RC_CLOSED, "the owner of tunnel endpoint %s (key %s) is not connected", name,
                e->is.owner);
    } else if (e) {
        c->stream = forward_accept(e, NULL, "");
        c->stream->below = c->layer.below;
        c->layer.below->wake(c->layer.below);
    }
}

static void serve_release(struct control *c, const char *name, struct err *err)
{
    char addr[ADDRESS_TEXT_MAX];
    struct endpoint *e = find_endpoint(c->hub, name, err);
    if (!e)
        return;
    address_format(&e->is.name, addr);
    audit_write(c->hub->audit, &(struct audit_event){AUDIT_RELEASE, .account = e->is.account,
                                                     .key = e->is.owner, .addr = addr});
    buf_printf(&c->answer, "released %s/%s, which was owned by %s\n", e->is.account, addr,
               e->is.owner);
    if (!list_empty(&e->claims) || e->withdrawn > 0)
        buf_append_str(
            &c->answer,
            "Warning: the owner is connected, and will take the endpoint again within seconds if "
            "its key is still authorized; to prevent that, remove or revoke the key\n");
    listen_release(e, "an administrator released the tunnel endpoint");
}

static void serve_endpoints(const struct hub *hub, struct buf *out)
{
    char addr[ADDRESS_TEXT_MAX];
    char file[SSHCONF_WHERE_MAX];
    list_each (item, &hub->endpoints) {
        const struct permit_endpoint *e = &CONTAINER_OF(item, struct endpoint, link)->is;
        text_show(slice_str(e->at.file ? e->at.file : ""), file, sizeof(file));
        buf_printf(out, "%s\t%s\t%s\t%d\t%d\t%s\t%u\t", e->account, address_format(&e->name, addr),
                   e->owner, e->published, e->invites, file, e->at.line);
        for (size_t i = 0; e->allowed && i < e->allowed->n; i++)
            buf_printf(out, "%s%s", i > 0 ? "," : "", e->allowed->keys[i]);
        buf_append_u8(out, '\n');
    }
}

static void add_setting(char kind, const char *value, struct buf *out)
{
    if (!value)
        return;
    buf_append_u8(out, (uint8_t)kind);
    buf_append(out, value, strlen(value) + 1);
}

static void serve_settings(const struct hub *hub, struct buf *out)
{
    const struct sshconf_server_args *args = &hub->opt->args;
    add_setting('f', hub->opt->config_path, out);
    add_setting('s', args->strict ? "" : NULL, out);
    for (size_t i = 0; i < args->n_options; i++)
        add_setting('o', args->options[i], out);
    for (size_t i = 0; i < args->n_ports; i++)
        add_setting('p', args->ports[i], out);
    for (size_t i = 0; i < args->n_host_keys; i++)
        add_setting('h', args->host_keys[i], out);
    add_setting('d', hub->opt->state_path, out);
    add_setting('P', hub->opt->policy_path, out);
    buf_append_u8(out, '\0');
    buf_append_slice(out, hub->config.policy.text);
}

static void serve(struct control *c)
{
    char *name = c->request;
    const char *verb = strsep(&name, " ");
    struct err err = {0};
    buf_append_str(&c->answer, "ok\n");
    if (strcmp(verb, "connect") == 0 && name)
        serve_connect(c, name, &err);
    else if (strcmp(verb, "release") == 0 && name)
        serve_release(c, name, &err);
    else if (strcmp(verb, "enrolment") == 0 && name)
        enrolment_changed(c->hub, name);
    else if (strcmp(verb, "status") == 0)
        status_text(c->hub, &c->answer);
    else if (strcmp(verb, "status-json") == 0)
        status_json(c->hub, &c->answer);
    else if (strcmp(verb, "endpoints") == 0)
        serve_endpoints(c->hub, &c->answer);
    else if (strcmp(verb, "duplicates") == 0)
        duplicates_list(c->hub, &c->answer);
    else if (strcmp(verb, "settings") == 0)
        serve_settings(c->hub, &c->answer);
    else
        err_set(&err, RC_INVALID,
                "the running hub does not support this request; restart the hub to run the "
                "installed version of moat");
    if (err.rc != RC_OK) {
        buf_clear(&c->answer);
        buf_printf(&c->answer, "%s\n", err.text);
    }
}

/* ---- Protocol layer callbacks ---- */

static struct control *control_of(struct layer *l)
{
    return CONTAINER_OF(l, struct control, layer);
}

static enum rc layer_feed(struct layer *l, struct slice in)
{
    struct control *c = control_of(l);
    for (; !c->stream && in.n > 0; in = slice_skip(in, 1)) {
        if (in.p[0] != '\n' && c->n < REQUEST_MAX - 1) {
            c->request[c->n++] = (char)in.p[0];
            continue;
        }
        serve(c);
        if (!c->stream)
            return RC_CLOSED; /* close after the response has been sent */
    }
    return in.n > 0 ? c->stream->ops->feed(c->stream, in) : RC_OK;
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    struct control *c = control_of(l);
    if (c->stream)
        return c->stream->ops->emit(c->stream, out, max);
    buf_append_slice(out, buf_slice(&c->answer));
    buf_fini(&c->answer);
    return RC_OK;
}

static bool layer_pending(const struct layer *l)
{
    const struct control *c = (const void *)l;
    return c->stream ? c->stream->ops->pending(c->stream) : c->answer.n > 0;
}

static void layer_close(struct layer *l, enum rc why)
{
    struct control *c = control_of(l);
    if (c->stream)
        c->stream->ops->close(c->stream, why);
    buf_fini(&c->answer);
    free(c);
}

static void layer_ended(struct layer *l)
{
    if (control_of(l)->stream)
        control_of(l)->stream->ops->ended(control_of(l)->stream);
    else
        l->below->finish(l->below);
}

struct layer *control_accept(void *hub, struct io_conn *conn, struct slice peer)
{
    static const struct layer_ops ops = {layer_feed, layer_emit, layer_pending, layer_close,
                                         layer_ended};
    struct control *c = mem_alloc(sizeof(*c));
    (void)conn;
    (void)peer;
    *c = (struct control){.layer.ops = &ops, .hub = hub};
    return &c->layer;
}
