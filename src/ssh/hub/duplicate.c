/* Detects that two machines use the same enrolled key, for example after a device's disk was
 * cloned. Two sessions from different addresses do not prove that: one device may have moved to
 * another network. So the hub sends a keepalive request to the older session, and reports a
 * duplicate only if that session answers. */
#include "core/base/mem.h"
#include "core/base/text.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/request.h"

#include <stdlib.h>

/* how long the hub keeps reporting a key after it last saw the key on two machines */
#define REMEMBERED_S 600

void duplicate_note(const struct client_conn *holder, const struct address *other)
{
    struct tenant *t = holder->tenant;
    free(t->duplicate);
    t->duplicate = mem_printf("%s\t%s port %u and %s port %u\n", holder->login.comment,
                              holder->from.name, holder->from.port, other->name, other->port);
    t->duplicate_s = hub_now_s(holder->hub);
}

static void on_probed(void *arg, enum rc rc, struct slice body)
{
    struct client_conn *cc = arg;
    (void)body;
    cc->is_probed = rc == RC_CLOSED;
}

void duplicate_check(const struct client_conn *cc)
{
    if (!cc->login.is_enrolled || cc->tenant->sessions < 2)
        return;
    list_each (item, &cc->hub->clients) {
        struct client_conn *old = CONTAINER_OF(item, struct client_conn, link);
        /* Look for another session of this key from a different IP address. Skip sessions that have
         * a remote forward, because listen.c detects those conflicts. Also skip sessions of the
         * other address family: one machine may use both IPv4 and IPv6. */
        if (old->tenant != cc->tenant || !old->ready || old->ending || old->is_probed ||
            !list_empty(&old->claims) || strcmp(old->from.name, cc->from.name) == 0 ||
            !strchr(old->from.name, ':') != !strchr(cc->from.name, ':'))
            continue;
        old->rival = cc->number;
        old->is_probed = true;
        ssh_request_send(old->session, &(struct ssh_request){SSH_REQUEST_PROBE}, on_probed, old);
        return;
    }
}

static void note_rival(const struct client_conn *cc)
{
    list_each (item, &cc->hub->clients) {
        const struct client_conn *other = CONTAINER_OF(item, struct client_conn, link);
        if (other->number == cc->rival)
            duplicate_note(cc, &other->from);
    }
}

void duplicates_list(const struct hub *hub, struct buf *out)
{
    list_each (item, &hub->clients) {
        const struct client_conn *cc = CONTAINER_OF(item, struct client_conn, link);
        const struct tenant *t = cc->tenant;
        if (cc->rival && !cc->is_probed && !cc->ending)
            note_rival(cc);
        if (t && t->duplicate && hub_now_s(hub) - t->duplicate_s < REMEMBERED_S &&
            !text_contains(buf_slice(out), t->duplicate))
            buf_append_str(out, t->duplicate);
    }
}
