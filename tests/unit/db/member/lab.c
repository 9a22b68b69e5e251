#include "lab.h"

#include "db/mvcc/map_storage.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void start(struct lab *l, bool alone)
{
    const struct node_place place = {.disk = l->disk,
                                     .storage = l->storage,
                                     .now_ns = l->node.now_ns + 1,
                                     .seed = l->links ? l->links->id : 1,
                                     .alone = alone,
                                     .links = l->links,
                                     .name = l->name,
                                     .client_url = l->client_url};
    struct err err = {0};
    if (node_start(&l->node, &place, &err) != RC_OK)
        fail_msg("%s", err.text);
}

void lab_open(struct lab *l)
{
    *l = (struct lab){0};
    lab_open_among(l, NULL);
}

void lab_open_among(struct lab *l, const struct node_links *links)
{
    l->links = links;
    rng_seed(&l->rng, 1);
    l->disk = sim_disk_new(&l->rng);
    l->storage = map_storage_new();
    start(l, false);
}

void lab_restart(struct lab *l, bool alone)
{
    node_stop(&l->node);
    sim_disk_restart(l->disk);
    start(l, alone);
}

void lab_close(struct lab *l)
{
    node_stop(&l->node);
    storage_close(l->storage);
    sim_disk_free(l->disk);
}

void lab_turn(struct lab *l)
{
    node_turn(&l->node);
    if (!l->wal_hangs)
        worker_drain(l->node.env.workers, QUEUE_WAL);
}

void lab_run(struct lab *l)
{
    for (int i = 0; i < 100; i++) {
        lab_turn(l);
        worker_drain(l->node.env.workers, QUEUE_STORE);
    }
}

void lab_pass_ms(struct lab *l, uint64_t ms)
{
    l->node.now_ns += ms * NS_PER_MS;
    timers_run(&l->node.timers, l->node.now_ns);
    lab_run(l);
}

static void told(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct asker *a = CONTAINER_OF(p, struct asker, proposal);
    buf_fini(&reply->body);
    a->told++;
    a->error = reply->error;
    a->why = why;
}

static void late(struct member_proposal *p, enum member_why why)
{
    struct asker *a = CONTAINER_OF(p, struct asker, proposal);
    a->late = true;
    a->why = why;
}

static bool is_gone(struct member_proposal *p)
{
    return CONTAINER_OF(p, struct asker, proposal)->gone;
}

static bool ask(struct lab *l, struct asker *a, uint32_t field, const struct wire_message *m,
                const void *request, uint64_t deletes)
{
    static const struct member_proposal_ops ops = {.done = told, .late = late, .gone = is_gone};
    struct buf body = {0};
    *a = (struct asker){.proposal.ops = &ops};
    wire_encode(m, request, &body);
    const struct member_request r = {
        .field = field, .body = buf_slice(&body), .new_bytes = l->new_bytes, .deletes = deletes};
    bool taken = member_propose(l->node.member, &a->proposal, &r);
    buf_fini(&body);
    return taken;
}

bool lab_ask(struct lab *l, struct asker *a, uint32_t field, const struct wire_message *m,
             const void *request)
{
    return ask(l, a, field, m, request, 0);
}

bool lab_delete(struct lab *l, struct asker *a, uint64_t keys)
{
    const struct pb_delete_range_request r = {.key = SLICE_LIT("\0"), .range_end = SLICE_LIT("\0")};
    return ask(l, a, RAFT_REQUEST_DELETE_RANGE, &wire_delete_range_request, &r, keys);
}

bool lab_put(struct lab *l, struct asker *a, const char *key, size_t value_bytes)
{
    struct buf value = {0};
    memset(buf_extend(&value, value_bytes), 'v', value_bytes);
    const struct pb_put_request r = {.key = slice_str(key), .value = buf_slice(&value)};
    bool taken = lab_ask(l, a, RAFT_REQUEST_PUT, &wire_put_request, &r);
    buf_fini(&value);
    return taken;
}

void lab_add_voter(struct lab *l)
{
    struct asker a = {0};
    struct slice own = SLICE_LIT(NODE_URL);
    struct slice url = SLICE_LIT("http://127.0.0.1:7");
    struct pb_member self = {.id = NODE_ID, .peer_urls = &own, .peer_urls_n = 1};
    struct pb_member member = {.id = NODE_ID + 7, .peer_urls = &url, .peer_urls_n = 1};
    const struct pb_member_change_request r = {.self = &self, .member = &member};
    assert_true(lab_ask(l, &a, RAFT_REQUEST_MEMBER_ADD, &wire_member_change_request, &r));
    lab_run(l);
    assert_int_equal(a.told, 1);
}
