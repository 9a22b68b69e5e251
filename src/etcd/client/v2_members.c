#include "etcd/client/v2_members.h"

#include "core/text/json_write.h"
#include "core/text/outbound.h"

static void read_member(struct client_v2_json *j, struct client_v2_member *out)
{
    struct slice name;
    *out = (struct client_v2_member){.id = SLICE_LIT(""), .name = SLICE_LIT("")};
    for (bool first = true; client_v2_json_member(j, &first, &name);) {
        if (slice_eq(name, SLICE_LIT("id")))
            out->id = client_v2_json_text(j);
        else if (slice_eq(name, SLICE_LIT("name")))
            out->name = client_v2_json_text(j);
        else if (slice_eq(name, SLICE_LIT("peerURLs")))
            out->peer_urls = client_v2_json_texts(j);
        else if (slice_eq(name, SLICE_LIT("clientURLs")))
            out->client_urls = client_v2_json_texts(j);
        else
            client_v2_json_skip(j);
    }
}

/* Fail with "unexpected status code N", the same text as in etcd's client, and put the server's own
 * message in f->last. etcd's client shows the server's message only when a membership change gets
 * status 404 or 409. */
static enum rc unexpected(const struct client_v2_answer *answer, struct client_v2_failure *f)
{
    struct err said = {0};
    if (client_v2_json_refusal(answer, f) == RC_INVALID)
        (void)err_set(&said, RC_INVALID, "%s", (const char *)f->text.p);
    client_v2_fail(f, RC_PROTOCOL, "unexpected status code %u", answer->status);
    f->last = said;
    return RC_PROTOCOL;
}

/* Send a request about one member, or about all members if id is empty. The request has a body if
 * peer_urls is not NULL. */
static enum rc members_request(const struct client_v2_members_call *a, const char *method,
                               struct slice id, const struct client_v2_texts *peer_urls,
                               struct client_v2_answer *out)
{
    AUTO(buf_fini) struct buf target = {0};
    AUTO(buf_fini) struct buf body = {0};
    buf_append_str(&target, CLIENT_V2_MEMBERS);
    if (id.n > 0)
        client_v2_append_path(id, &target);
    if (peer_urls) {
        struct json_writer w = json_begin(&body, JSON_PROTO);
        json_put_strings(&w, "peerURLs", peer_urls->v, peer_urls->n);
        json_finish(&w);
    }
    const struct client_v2_request request = {.method = method,
                                              .target = buf_slice(&target),
                                              .content_type = peer_urls ? CLIENT_V2_JSON : NULL,
                                              .body = buf_slice(&body),
                                              .deadline_ns = a->deadline_ns};
    return client_v2_do(a->client, &request, a->arena, out, a->failure);
}

static enum rc read_one(const struct client_v2_members_call *a,
                        const struct client_v2_answer *answer, unsigned status,
                        struct client_v2_member *out)
{
    struct client_v2_json j = {.lex.all = answer->body, .arena = a->arena};
    if (answer->status != status)
        return unexpected(answer, a->failure);
    read_member(&j, out);
    return client_v2_json_end(&j, a->failure);
}

enum rc client_v2_members_list(const struct client_v2_members_call *a,
                               struct client_v2_members *out)
{
    struct client_v2_answer answer;
    enum rc rc = members_request(a, "GET", SLICE_LIT(""), NULL, &answer);
    return rc == RC_OK ? client_v2_members_read(&answer, a->arena, out, a->failure) : rc;
}

enum rc client_v2_members_read(const struct client_v2_answer *answer, struct arena *arena,
                               struct client_v2_members *out, struct client_v2_failure *f)
{
    struct client_v2_json j = {.lex.all = answer->body, .arena = arena};
    struct buf all = {0};
    struct slice name;
    if (answer->status != 200)
        return unexpected(answer, f);
    for (bool first = true; client_v2_json_member(&j, &first, &name);) {
        if (!slice_eq(name, SLICE_LIT("members"))) {
            client_v2_json_skip(&j);
            continue;
        }
        for (bool start = true; client_v2_json_element(&j, &start);) {
            struct client_v2_member m;
            read_member(&j, &m);
            buf_append(&all, &m, sizeof(m));
        }
    }
    struct client_v2_members found = {.n = all.n / sizeof(*found.v)};
    found.v = client_v2_json_keep(&j, &all);
    enum rc rc = client_v2_json_end(&j, f);
    if (rc == RC_OK)
        *out = found;
    return rc;
}

enum rc client_v2_members_leader(const struct client_v2_members_call *a,
                                 struct client_v2_member *out)
{
    struct client_v2_answer answer;
    enum rc rc = members_request(a, "GET", SLICE_LIT("leader"), NULL, &answer);
    return rc == RC_OK ? read_one(a, &answer, 200, out) : rc;
}

enum rc client_v2_members_add(const struct client_v2_members_call *a,
                              struct client_v2_texts peer_urls, struct client_v2_member *out)
{
    struct client_v2_answer answer;
    enum rc rc = members_request(a, "POST", SLICE_LIT(""), &peer_urls, &answer);
    if (rc != RC_OK)
        return rc;
    return answer.status == 409 ? client_v2_json_refusal(&answer, a->failure)
                                : read_one(a, &answer, 201, out);
}

enum rc client_v2_members_update(const struct client_v2_members_call *a, struct slice id,
                                 struct client_v2_texts peer_urls)
{
    struct client_v2_answer answer;
    enum rc rc = members_request(a, "PUT", id, &peer_urls, &answer);
    if (rc != RC_OK || answer.status == 204)
        return rc;
    return answer.status == 404 || answer.status == 409
               ? client_v2_json_refusal(&answer, a->failure)
               : unexpected(&answer, a->failure);
}

enum rc client_v2_members_remove(const struct client_v2_members_call *a, struct slice id)
{
    struct client_v2_answer answer;
    enum rc rc = members_request(a, "DELETE", id, NULL, &answer);
    if (rc != RC_OK || answer.status == 204 || answer.status == 410)
        return rc;
    return unexpected(&answer, a->failure);
}

static bool contains(const struct buf *urls, struct slice url)
{
    const struct slice *v = (const void *)urls->p;
    for (size_t i = 0; i < urls->n / sizeof(*v); i++)
        if (slice_eq(v[i], url))
            return true;
    return false;
}

enum rc client_v2_members_sync(const struct client_v2_members_call *a)
{
    struct client_v2_members members = {0};
    AUTO(buf_fini) struct buf urls = {0};
    enum rc rc = client_v2_members_list(a, &members);
    if (rc != RC_OK)
        return rc;
    bool has_outbound = false;
    for (size_t i = 0; i < members.n; i++) {
        const struct client_v2_texts *own = &members.v[i].client_urls;
        if (outbound_in_urls(own->v, own->n))
            has_outbound = true;
        else
            buf_append(&urls, own->v, own->n * sizeof(*own->v));
    }
    /* The server that has answered may be an outbound member on this LAN. */
    const struct slice answered = arena_copy(a->arena, slice_str(client_v2_endpoint(a->client, 0)));
    if (has_outbound && !contains(&urls, answered))
        buf_append(&urls, &answered, sizeof(answered));
    if (urls.n == 0)
        return client_v2_fail(a->failure, RC_NOT_FOUND, "client: no endpoints available");
    client_v2_set_endpoints(a->client, (const void *)urls.p, urls.n / sizeof(struct slice));
    return RC_OK;
}
