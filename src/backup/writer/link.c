#include "backup/writer/link.h"

#include "backup/format/object.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

static void on_trouble(void *arg, const char *sentence)
{
    struct writer_link *l = arg;
    l->trouble = (struct err){0};
    err_set(&l->trouble, RC_CLOSED, "%s", sentence);
}

enum rc writer_link_open(struct writer_link *l, const struct writer_options *opt,
                         struct slice endpoint, struct err *err)
{
    struct client_options with = {0};
    enum rc rc = opt->client_options(opt->arg, &with, err);
    if (rc != RC_OK)
        return rc;
    with.endpoints = &endpoint;
    with.endpoints_n = 1;
    with.recv_max = BACKUP_OBJECT_MAX;
    with.dial_timeout_ms = opt->timeout_ms;
    if (with.keepalive_ms == 0)
        with.keepalive_ms = with.keepalive_timeout_ms = WRITER_LINK_PING_MS;
    with.trouble = on_trouble;
    with.changed = NULL;
    with.arg = l;
    *l = (struct writer_link){.client = client_new(opt->loop, &with),
                              .endpoint = mem_printf("%.*s", (int)endpoint.n, endpoint.p)};
    return RC_OK;
}

void writer_link_close(struct writer_link *l)
{
    client_unary_free(l->call);
    client_free(l->client);
    client_status_fini(&l->status);
    free(l->endpoint);
    *l = (struct writer_link){0};
}

enum rc writer_link_login(struct writer_link *l, struct err *err)
{
    enum rc rc = client_login_next(l->client, &l->status);
    if (rc == RC_OK || rc == RC_AGAIN)
        return rc;
    return writer_link_failed(l, "log in at", "check --user and its password", err);
}

void writer_link_ask(struct writer_link *l, enum wire_method_id m, const void *request,
                     uint64_t timeout_ms)
{
    must(!l->call);
    l->call = client_unary_begin(
        l->client, &(struct client_request){m, request, blocking_deadline(timeout_ms)});
}

enum rc writer_link_answer(struct writer_link *l, struct arena *arena, void *response)
{
    enum rc rc = client_unary_next(l->call, arena, response, &l->status);
    if (rc == RC_AGAIN)
        return rc;
    client_unary_free(l->call);
    l->call = NULL;
    if (rc == RC_OK)
        l->trouble = (struct err){0};
    return rc;
}

void writer_link_read(struct writer_link *l, int64_t revision, uint64_t timeout_ms)
{
    const struct pb_range_request request = {
        .key = SLICE_LIT("\0"), .revision = revision, .count_only = true};
    writer_link_ask(l, METHOD_RANGE, &request, timeout_ms);
}

enum rc writer_link_read_next(struct writer_link *l, struct pb_response_header *out,
                              struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_range_response response;
    enum rc rc = writer_link_answer(l, &arena, &response);
    if (rc == RC_AGAIN)
        return rc;
    if (rc != RC_OK && client_status_is(&l->status, ETCD_COMPACTED))
        return RC_NOT_FOUND;
    if (rc != RC_OK)
        return writer_link_failed(l, "read from", WRITER_NEEDS_READ, err);
    if (!response.header || response.header->revision < 1 || response.header->revision == INT64_MAX)
        return err_set(err, RC_PROTOCOL, "cannot read from %s: the response has no valid revision",
                       l->endpoint);
    *out = *response.header;
    return RC_OK;
}

/* A watch reports its errors only as text, so the texts are compared and not the codes. */
static bool has_text(const struct client_status *s, enum etcd_error e)
{
    const char *text = etcd_error_text(e);
    return s->text.n > 0 && memmem(s->text.p, s->text.n, text, strlen(text));
}

enum rc writer_link_failed(const struct writer_link *l, const char *action, const char *right,
                           struct err *err)
{
    const struct client_status *s = &l->status;
    if (s->code == GRPC_DEADLINE_EXCEEDED && l->trouble.rc != RC_OK)
        return err_set(err, RC_CLOSED, "cannot %s %s", action, l->trouble.text);
    /* For Snapshot, etcd 3.4 sends its internal "auth:" errors. */
    bool anonymous =
        has_text(s, ETCD_USER_EMPTY) || slice_is(buf_slice(&s->text), "auth: user name is empty");
    bool denied = has_text(s, ETCD_PERMISSION_DENIED) || has_text(s, ETCD_AUTH_FAILED) ||
                  slice_is(buf_slice(&s->text), "auth: permission denied");
    AUTO(buf_fini) struct buf text = {0};
    client_status_print(s, &text);
    if (anonymous)
        buf_append_str(&text, "; authentication is enabled, so add --user or a client certificate");
    else if (denied)
        buf_printf(&text, "; %s", right);
    else if (has_text(s, ETCD_NOT_SUPPORTED_FOR_LEARNER))
        buf_append_str(&text, "; add a voting member to --endpoints");
    if (s->explain.n > 0)
        buf_printf(&text, "; %.*s", (int)s->explain.n, (const char *)s->explain.p);
    buf_append_u8(&text, '\0');
    return err_set(err, anonymous || denied ? RC_PERMISSION : RC_CLOSED, "cannot %s %s: %s", action,
                   l->endpoint, (const char *)text.p);
}
