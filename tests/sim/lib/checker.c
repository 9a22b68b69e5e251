#include "sim/lib/checker.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/rd.h"
#include "sim/lib/rights.h"
#include "wire/raft_request.h"

#include <stdlib.h>

void checker_init(struct checker *j)
{
    *j = (struct checker){0};
    struct rng rng;
    rng_seed(&rng, 1);
    map_init(&j->seen, &rng);
    model_init(&j->model);
}

void checker_fini(struct checker *j)
{
    model_fini(&j->model);
    v2_model_fini(&j->v2);
    limits_model_fini(&j->limits);
    free(j->ids);
    free(j->hashes);
    map_fini(&j->seen);
    arena_fini(&j->seen_arena);
    arena_fini(&j->arena);
    buf_fini(&j->expected);
}

static void grow(struct checker *j, uint64_t index)
{
    if (index < j->cap)
        return;
    size_t cap = j->cap ? j->cap * 2 : 4096;
    j->ids = mem_realloc(j->ids, cap * sizeof(*j->ids));
    j->hashes = mem_realloc(j->hashes, cap * sizeof(*j->hashes));
    j->cap = cap;
}

struct seen {
    struct map_node node;
    uint64_t id;
};

static bool applied_before(struct checker *j, uint64_t id)
{
    uint64_t hash = map_hash(&j->seen, slice_of(&id, sizeof(id)));
    for (struct map_node *n = map_find(&j->seen, hash); n; n = map_find_next(n))
        if (CONTAINER_OF(n, struct seen, node)->id == id)
            return true;
    struct seen *new = arena_alloc(&j->seen_arena, sizeof(*new));
    new->id = id;
    map_add(&j->seen, &new->node, hash);
    return false;
}

/* The model's answer, encoded, with those header fields that the model does not know. */
static enum etcd_error ask_model(struct checker *j, const struct raft_request *r,
                                 const struct wire_message **message, void **response,
                                 struct pb_response_header **header)
{
    struct arena *a = &j->arena;
    enum etcd_error e = ETCD_OK;
    enum rc rc = RC_OK;
    if (r->field == RAFT_REQUEST_PUT) {
        struct pb_put_request put;
        struct pb_put_response *out = arena_zalloc(a, sizeof(*out));
        rc = wire_decode(&wire_put_request, r->body, a, &put);
        e = model_put(&j->model, &put, a, out);
        *message = &wire_put_response;
        *response = out;
        *header = out->header;
    } else if (r->field == RAFT_REQUEST_DELETE_RANGE) {
        struct pb_delete_range_request del;
        struct pb_delete_range_response *out = arena_zalloc(a, sizeof(*out));
        rc = wire_decode(&wire_delete_range_request, r->body, a, &del);
        e = model_delete(&j->model, &del, a, out);
        *message = &wire_delete_range_response;
        *response = out;
        *header = out->header;
    } else if (r->field == RAFT_REQUEST_TXN) {
        struct pb_txn_request txn;
        struct pb_txn_response *out = arena_zalloc(a, sizeof(*out));
        rc = wire_decode(&wire_txn_request, r->body, a, &txn);
        e = model_txn(&j->model, &txn, a, out);
        *message = &wire_txn_response;
        *response = out;
        *header = out->header;
    } else if (r->field == RAFT_REQUEST_LEASE_GRANT) {
        struct pb_lease_grant_request grant;
        struct pb_lease_grant_response *out = arena_zalloc(a, sizeof(*out));
        rc = wire_decode(&wire_lease_grant_request, r->body, a, &grant);
        e = model_grant(&j->model, &grant, j->applied + 1, a, out);
        *message = &wire_lease_grant_response;
        *response = out;
        *header = out->header;
    } else if (r->field == RAFT_REQUEST_LEASE_REVOKE) {
        struct pb_lease_revoke_request revoke;
        struct pb_lease_revoke_response *out = arena_zalloc(a, sizeof(*out));
        rc = wire_decode(&wire_lease_revoke_request, r->body, a, &revoke);
        e = model_revoke(&j->model, &revoke, a, out);
        *message = &wire_lease_revoke_response;
        *response = out;
        *header = out->header;
    } else if (auth_model_knows(r->field)) {
        *header = arena_zalloc(a, sizeof(**header));
        (*header)->revision = j->model.revision;
        struct auth_model_answer answer = {0};
        e = auth_model_apply(&j->auth, r, j->applied + 1, *header, a, &answer);
        *message = answer.message;
        *response = answer.response;
    } else {
        struct pb_compaction_request c;
        struct pb_compaction_response *out = arena_zalloc(a, sizeof(*out));
        rc = wire_decode(&wire_compaction_request, r->body, a, &c);
        e = model_compact(&j->model, &c, a, out);
        *message = &wire_compaction_response;
        *response = out;
        *header = out->header;
    }
    must(rc == RC_OK);
    return e;
}

static bool is_about_members(uint32_t field)
{
    return field >= RAFT_REQUEST_MEMBER_ADD && field <= RAFT_REQUEST_MEMBER_PROMOTE;
}

/* Entries about leases and members that the state machine does not answer: the proposer makes the
 * response. */
static bool is_unanswered(uint32_t field)
{
    return field == RAFT_REQUEST_LEASE_EXPIRE || field == RAFT_REQUEST_LEASE_REMAINING ||
           is_about_members(field) || field == RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET ||
           field == RAFT_REQUEST_LEVEL_RAISE || field == RAFT_REQUEST_TOKEN_RENEW ||
           field == RAFT_REQUEST_DOWNGRADE_VERSION_TEST;
}

static uint64_t granted_by(const struct model *m, int64_t id)
{
    const struct model_lease *l = model_lease_find(m, id);
    return l ? l->granted : 0;
}

static const char *check_unanswered(struct checker *j, const struct raft_request *r,
                                    const struct state_reply *reply)
{
    struct pb_lease_expire_request ends = {0};
    if (r->field == RAFT_REQUEST_LEASE_EXPIRE &&
        wire_decode(&wire_lease_expire_request, r->body, &j->arena, &ends) != RC_OK)
        return "its leases cannot be read";
    for (size_t i = 0; i < ends.ids_n; i++)
        if (granted_by(&j->model, ends.ids[i]) <= ends.as_of)
            model_expire(&j->model, ends.ids[i]);
    if (is_about_members(r->field) && reply->error != roster_apply(&j->roster, r, &j->arena))
        return "members change in another way than in the model";
    bool refused = reply->error != ETCD_OK && !is_about_members(r->field);
    return !refused && reply->body.n == 0 ? NULL : "there is an answer to nobody";
}

static const char *check_first(struct checker *j, const struct raft_request *r,
                               const struct state_reply *reply)
{
    const struct wire_message *message = NULL;
    void *response = NULL;
    struct pb_response_header *header = NULL;
    if (applied_before(j, r->id))
        return "a request was applied twice";
    if (r->field == RAFT_REQUEST_V2) {
        j->v2_entry = j->applied + 1;
        return v2_model_judge(&j->v2, r->body, &reply->v2);
    }
    if (is_unanswered(r->field))
        return check_unanswered(j, r, reply);
    enum etcd_error may = rights_judge(&j->auth, &j->model, r);
    if (may != ETCD_OK)
        return reply->error == may ? NULL : "its user has not the right to it";
    if (r->field == RAFT_REQUEST_LIMITS_SET)
        return reply->error == limits_model_set(&j->limits, &j->auth, r->body, j->applied + 1)
                   ? NULL
                   : "the limits change in another way than in the model";
    int64_t before = j->model.revision;
    enum etcd_error e = ask_model(j, r, &message, &response, &header);
    if (e == ETCD_OK)
        e = limits_model_admit(&j->limits, &j->auth, &j->model, r, before);
    if (e == ETCD_NO_SPACE && reply->error == ETCD_OK)
        return "a write takes its user beyond a limit";
    if (e != reply->error)
        return "the error is not the model's";
    if (e != ETCD_OK)
        return NULL;
    /* Cluster and member are the node's own to say; take them from the answer. */
    struct pb_response_header got;
    struct rd rd = {.in = buf_slice(&reply->body)};
    if (rd_varint(&rd) != (1 << 3 | 2))
        return "the answer does not begin with a header";
    struct slice bytes = rd_bytes(&rd, rd_varint(&rd));
    if (rd.failed || wire_decode(&wire_response_header, bytes, &j->arena, &got) != RC_OK)
        return "the answer's header cannot be read";
    header->cluster_id = got.cluster_id;
    header->member_id = got.member_id;
    header->raft_term = got.raft_term;
    buf_clear(&j->expected);
    wire_encode(message, response, &j->expected);
    return slice_eq(buf_slice(&j->expected), buf_slice(&reply->body))
               ? NULL
               : "the answer is not the model's";
}

const char *checker_entry(struct checker *j, uint64_t index, struct slice body,
                          const struct state_reply *reply, uint64_t hash)
{
    struct raft_request r = {0};
    const char *wrong = NULL;
    if (body.n > 0 && raft_request_parse(body, &r) != RC_OK)
        return "its request cannot be read";
    grow(j, index);
    if (index <= j->applied) {
        if (j->ids[index] != r.id)
            return "another request stands here than when it was first applied";
        return j->hashes[index] == hash ? NULL : "applied again it leads to another state";
    }
    if (index != j->applied + 1)
        return "an entry before it was never applied";
    if (body.n > 0)
        wrong = check_first(j, &r, reply);
    arena_fini(&j->arena);
    j->applied = index;
    j->ids[index] = r.id;
    j->hashes[index] = hash;
    return wrong;
}

const char *checker_v2(const struct checker *j, uint64_t index, struct state *s)
{
    return index == j->v2_entry ? v2_model_check(&j->v2, state_v2(s)) : NULL;
}

const char *checker_limits(const struct checker *j, uint64_t index, struct state *s)
{
    return index == j->applied ? limits_model_check(&j->limits, &j->auth, &j->model, s) : NULL;
}

void checker_acknowledge(struct checker *j, uint64_t index, int64_t revision)
{
    if (index <= j->acknowledged) /* a compaction is answered later */
        return;
    j->acknowledged = index;
    j->acknowledged_revision = revision;
}

const char *checker_state(const struct checker *j, uint64_t index, uint64_t hash)
{
    if (index == 0 || index > j->applied)
        return index == 0 ? NULL : "storage is ahead of everything applied";
    return j->hashes[index] == hash ? NULL : "storage does not hold the state of that entry";
}

const char *checker_range(struct checker *j, struct kv *kv, const struct pb_range_request *r)
{
    struct pb_range_response want = {0};
    struct kv_range range;
    struct buf got = {0};
    const char *wrong = NULL;
    enum etcd_error expect = model_range(&j->model, r, &j->arena, &want);
    enum etcd_error e = kv_range_open(kv, r, &range);
    if (e != expect) {
        wrong = "the error is not the model's";
    } else if (e == ETCD_OK) {
        want.header = NULL;
        buf_clear(&j->expected);
        wire_encode(&wire_range_response, &want, &j->expected);
        enum rc rc = kv_range_read(&range, &got, range.body_len + 1);
        if (rc != RC_END || !slice_eq(buf_slice(&got), buf_slice(&j->expected)))
            wrong = "the answer is not the model's";
    }
    if (e == ETCD_OK)
        kv_range_close(&range);
    buf_fini(&got);
    arena_fini(&j->arena);
    return wrong;
}
