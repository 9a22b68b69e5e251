/* Describes the hub's sessions and tunnel endpoints for `moat hub status`, as text or as JSON. */
#include "core/base/text.h"
#include "core/text/json_write.h"
#include "ssh/config/words.h"
#include "ssh/hub/inner.h"

#include <inttypes.h>

static uint64_t session_of(struct list *in_endpoint)
{
    return CONTAINER_OF(in_endpoint, struct claim, in_endpoint)->client_conn->number;
}

/* End a line with the key's comment, which the key's owner can often choose. As the last field and
 * in quotes, a comment cannot be mistaken for another field. */
static void end_line(const char *comment, struct buf *out)
{
    char quoted[TEXT_QUOTED_MAX];
    if (comment && *comment)
        buf_printf(out, " %s", text_quote(slice_str(comment), quoted));
    buf_append_u8(out, '\n');
}

static void end_with_cause(const char *cause, struct buf *out)
{
    char shown[SSH_TEXT_MAX];
    text_show(slice_str(cause), shown, sizeof(shown));
    buf_printf(out, ": %s\n", shown);
}

static uint64_t unserved_since(const struct endpoint *e)
{
    return e->unserved_s ? e->unserved_s : e->hub->started_s;
}

static void problems_as_text(const struct endpoint *e, struct buf *out)
{
    char date[SSHCONF_DATE_MAX];
    if (list_empty(&e->claims))
        buf_printf(out, "  %s since %s%s\n", e->withdrawn ? "stopped" : "disconnected",
                   sshconf_date_text(unserved_since(e), date), e->unserved_s ? "" : " or earlier");
    if (e->failure) {
        buf_printf(out, "  failing, last at %s", sshconf_date_text(e->failed_s, date));
        end_with_cause(e->failure, out);
    }
    if (e->publish_failure) {
        buf_append_str(out, "  cannot publish");
        end_with_cause(e->publish_failure, out);
    }
}

void status_text(const struct hub *hub, struct buf *out)
{
    char addr[ADDRESS_TEXT_MAX];
    buf_printf(out, "sessions %" PRIu64 ", logging in %u, endpoints %zu, channels %" PRIu64 "\n",
               hub->counts.sessions, hub->preauth.n, hub->by_name.n, hub->counts.channels);
    list_each (item, &hub->unbound)
        buf_printf(out, "%s\n", CONTAINER_OF(item, struct unbound, link)->why.text);
    list_each (item, &hub->clients) {
        const struct client_conn *cc = CONTAINER_OF(item, struct client_conn, link);
        const struct ssh_facts *facts = ssh_session_facts(cc->session);
        if (!cc->ready)
            continue;
        buf_printf(out,
                   "session %" PRIu64 " %s %s from %s for %" PRIu64
                   " s, channels %u, bytes in %" PRIu64 " out %" PRIu64,
                   cc->number, cc->account->name, cc->tenant->key, address_format(&cc->from, addr),
                   hub_ms_since(hub, cc->since_ns) / 1000, facts->channels, facts->bytes_in,
                   facts->bytes_out);
        end_line(cc->login.comment, out);
        list_each (link, &cc->withdrawn) {
            const struct withdrawn *w = CONTAINER_OF(link, struct withdrawn, in_client);
            buf_printf(out, "  refused %s", address_format(&w->from->is.name, addr));
            end_with_cause(w->why, out);
        }
    }
    list_each (item, &hub->endpoints) {
        const struct endpoint *e = CONTAINER_OF(item, struct endpoint, link);
        buf_printf(out, "endpoint %s/%s %s %s, %s", e->is.account,
                   address_format(&e->is.name, addr), e->is.owner,
                   e->is.published ? "published" : "virtual",
                   !list_empty(&e->claims) ? "served by session"
                   : e->withdrawn          ? "refused"
                                           : "owner away");
        list_each (claim, &e->claims)
            buf_printf(out, " %" PRIu64, session_of(claim));
        end_line(e->owner->comment, out);
        problems_as_text(e, out);
    }
}

static void put_session(const struct client_conn *cc, struct json_writer *w)
{
    const struct ssh_facts *facts = ssh_session_facts(cc->session);
    char addr[ADDRESS_TEXT_MAX];
    json_begin_object(w, NULL);
    JSON_PUT(w, "session", U64(cc->number), "account", STR(cc->account->name), "key",
             STR(cc->tenant->key), "comment", STR(cc->login.comment ? cc->login.comment : ""),
             "from", STR(address_format(&cc->from, addr)), "duration_ms",
             U64(hub_ms_since(cc->hub, cc->since_ns)), "channels", U64(facts->channels), "bytes_in",
             U64(facts->bytes_in), "bytes_out", U64(facts->bytes_out));
    json_begin_array(w, "refused");
    list_each (item, &cc->withdrawn) {
        const struct withdrawn *f = CONTAINER_OF(item, struct withdrawn, in_client);
        JSON_PUT_OBJECT(w, NULL, "address", STR(address_format(&f->from->is.name, addr)), "cause",
                        STR(f->why));
    }
    json_end(w);
    json_end(w);
}

static void put_endpoint(const struct endpoint *e, struct json_writer *w)
{
    char addr[ADDRESS_TEXT_MAX];
    json_begin_object(w, NULL);
    JSON_PUT(w, "account", STR(e->is.account), "address", STR(address_format(&e->is.name, addr)),
             "key", STR(e->is.owner), "comment", STR(e->owner->comment ? e->owner->comment : ""),
             "published", BOOL(e->is.published));
    if (list_empty(&e->claims))
        JSON_PUT(w, "unserved_since", U64(unserved_since(e)));
    if (e->failure)
        JSON_PUT(w, "last_failure", STR(e->failure), "last_failure_time", U64(e->failed_s));
    if (e->publish_failure)
        JSON_PUT(w, "publish_failure", STR(e->publish_failure));
    json_begin_array(w, "sessions");
    list_each (claim, &e->claims)
        json_put_value(w, NULL, U64(session_of(claim)));
    json_end(w);
    json_end(w);
}

void status_json(const struct hub *hub, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    JSON_PUT(&w, "logging_in", U64(hub->preauth.n), "channels", U64(hub->counts.channels));
    json_begin_array(&w, "listen_failures");
    list_each (item, &hub->unbound)
        json_put_value(&w, NULL, STR(CONTAINER_OF(item, struct unbound, link)->why.text));
    json_end(&w);
    json_begin_array(&w, "sessions");
    list_each (item, &hub->clients) {
        const struct client_conn *cc = CONTAINER_OF(item, struct client_conn, link);
        if (cc->ready)
            put_session(cc, &w);
    }
    json_end(&w);
    json_begin_array(&w, "endpoints");
    list_each (item, &hub->endpoints)
        put_endpoint(CONTAINER_OF(item, struct endpoint, link), &w);
    json_finish_line(&w);
}
