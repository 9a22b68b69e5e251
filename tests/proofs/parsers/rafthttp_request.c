/* The path and the sender's headers of a request in etcd's peer protocol, for all inputs. */
#include "lib/streams_layer.h"
#include "lib/text.h"

STUBS(slice_skip);
/* The longest word is a member's or a cluster's ID. */
UNWIND(slice_is, 18);

#include "switch/transport/routes.c"

/* These get no bytes of the request. */
IGNORES(request_refuse, members_was_removed, switch_phase);

/* The result goes only to members_was_removed. */
const struct members *state_members(const struct state *s)
{
    return NULL;
}

/* The result goes only to http_conn_peer. */
struct http_conn *http_stream_conn(struct http_stream *s)
{
    return NULL;
}

/* Each header may be absent, or have any value. */
struct slice http_request_header(const struct http_request *r, const char *name)
{
    return any_slice();
}

/* The connection may or may not use TLS. */
const struct http_peer *http_conn_peer(const struct http_conn *c)
{
    return mem_alloc(sizeof(struct http_peer));
}

/* The real function parses the URLs with conf_urls_parse, which text_url.c proves. It then stores
 * the text of x-peerurls, which net/fetch/endpoint.c parses later. That parser has no proof. */
void peer_note_stranger(struct rafthttp *t, uint64_t id, struct slice urls)
{
    CHECK(is_slice(urls));
}

static void *other_request(struct http_handler *h, struct http_stream *s,
                           const struct http_request *head)
{
    return NULL;
}

void prove_request(void)
{
    PLANTED("switch/transport/routes.c", "strlen(r->route->path))", "strlen(PATH_MESSAGE))");
    struct rafthttp t;
    t.env = &any_env;
    list_init(&t.requests);
    t.self_text[ID_TEXT_SIZE - 1] = t.cluster_text[ID_TEXT_SIZE - 1] = '\0';
    struct http_handler fallback = {.ops = &(struct http_handler_ops){.on_request = other_request}};
    struct rafthttp_port port = {.transport = any_bool() ? &t : NULL, .fallback = &fallback};
    struct http_request head = {.method = any_slice(), .path = any_slice()};
    struct request *r = on_request(&port.handler, NULL, &head);
    REACH(r->from != 0 && r->route->serve == serve_stream);
}
