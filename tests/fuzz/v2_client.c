/* fuzz: etcd/client */
/* Any bytes as an answer of the v2 API: an event, a list of members, a refusal. What is taken has a
 * zero behind each text, which those who print it rely on; what is not has a reason. */
#include "core/base/must.h"
#include "etcd/client/v2_keys.h"
#include "etcd/client/v2_members.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_text(struct slice text)
{
    must(text.p && text.p[text.n] == 0);
}

static void check_texts(struct client_v2_texts texts)
{
    for (size_t i = 0; i < texts.n; i++)
        check_text(texts.v[i]);
}

static void check_node(const struct client_v2_node *node, unsigned depth)
{
    must(depth <= CLIENT_V2_DEPTH_MAX);
    check_text(node->key);
    check_text(node->value);
    check_text(node->expiration);
    for (size_t i = 0; i < node->nodes_n; i++)
        check_node(&node->nodes[i], depth + 1);
}

static void as_event(const struct client_v2_answer *answer)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(client_v2_failure_fini) struct client_v2_failure failure = {0};
    struct client_v2_event e;
    if (client_v2_keys_read(answer, &arena, &e, &failure) != RC_OK) {
        check_text(buf_slice(&failure.text));
        return;
    }
    must(answer->status == 200);
    check_text(e.action);
    check_node(e.node, 0);
    if (e.prev_node)
        check_node(e.prev_node, 0);
}

static void as_members(const struct client_v2_answer *answer)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(client_v2_failure_fini) struct client_v2_failure failure = {0};
    struct client_v2_members members = {0};
    if (client_v2_members_read(answer, &arena, &members, &failure) != RC_OK)
        check_text(buf_slice(&failure.text));
    for (size_t i = 0; i < members.n; i++) {
        check_text(members.v[i].id);
        check_text(members.v[i].name);
        check_texts(members.v[i].peer_urls);
        check_texts(members.v[i].client_urls);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const unsigned statuses[] = {200, 404};
    for (size_t i = 0; i < ARRAY_LEN(statuses); i++) {
        const struct client_v2_answer answer = {statuses[i], .body = slice_of(data, size)};
        as_event(&answer);
        as_members(&answer);
    }
    return 0;
}
