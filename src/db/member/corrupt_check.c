#include "db/member/corrupt_check.h"

#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/member/reach.h"
#include "db/mvcc/hash.h"
#include "db/state/alarm.h"
#include "db/state/members.h"
#include "db/v2store/store.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define AGAIN_MS   1000u /* retry interval; a peer may have been lagging or disconnected */
#define ROUNDS_MAX 5u    /* maximum number of times that a request is sent */
#define FIRST_MS   1000u /* delay of the initial check, so that peers can connect */

struct answer {
    uint64_t id;
    struct kv_hash_value hash;
    bool has_v2; /* the member could compute a v2 digest at the requested index */
    uint64_t v2;
};

struct corrupt_check {
    struct member *member;
    struct timer all;         /* periodic check at the current revision */
    struct timer compactions; /* periodic check at the last compacted revision */
    struct timer first;       /* check of this member's own data after startup */
    struct timer round;
    void (*on_differs)(void *member, const char *sentence);
    bool unproven;      /* this member's hash has not been compared with its peers' since startup */
    int64_t compared;   /* the last compaction revision that was compared */
    bool at_compaction; /* the current check is at revision `compared` */
    uint64_t number;    /* ID of the pending hash request; 0 if there is none */
    unsigned rounds;    /* times that the request has been sent */
    size_t members;     /* number of members in the check, including this one */
    struct kv_hash ours;
    /* the index of the v2 store at which the pending request asks for a digest */
    uint64_t v2_index;
    bool hashing;
    struct answer answers[MEMBERS_MAX];
    size_t n;
    struct list foreign; /* hash requests from other members (struct question) */
};

/* ---- Answering hash requests ---- */

struct question {
    struct list link;
    struct corrupt_check *of;
    struct kv_hash hash;
    uint64_t from;
    uint64_t number;
    bool has_v2;
    uint64_t v2;
};

static void send_hash(const struct question *q)
{
    const struct kv_hash_value *v = &q->hash.value;
    struct buf message = {0};
    buf_append_u8(&message, MEMBER_MESSAGE_HASHED);
    buf_append_u64(&message, q->number);
    buf_append_u32(&message, v->hash);
    buf_append_u64(&message, (uint64_t)v->compacted);
    buf_append_u64(&message, (uint64_t)v->revision);
    buf_append_u8(&message, q->has_v2);
    buf_append_u64(&message, q->v2);
    consensus_send(q->of->member->consensus, q->from, buf_slice(&message));
    buf_fini(&message);
}

static void question_done(struct kv_hash *hash, enum rc rc)
{
    struct question *q = CONTAINER_OF(hash, struct question, hash);
    if (rc == RC_OK)
        send_hash(q);
    list_remove(&q->link);
    free(q);
}

/* Answer a hash request. This member sends no answer if it has not reached the revision or the v2
 * index, or has already compacted the revision. */
static enum rc receive_hash_request(struct corrupt_check *c, uint64_t from, struct rd *r)
{
    struct kv *kv = state_kv(c->member->state);
    bool known;
    uint64_t number = rd_u64(r);
    int64_t revision = (int64_t)rd_u64(r);
    uint64_t index = rd_u64(r);
    struct v2_store *v2 = state_v2(c->member->state);
    if (rd_done(r) != RC_OK || revision <= 0)
        return RC_MALFORMED;
    if (index > v2_index(v2))
        return RC_OK;
    list_each (item, &c->foreign) {
        const struct question *begun = CONTAINER_OF(item, struct question, link);
        if (begun->from == from && begun->number == number)
            return RC_OK;
    }
    struct question *q = mem_zalloc(sizeof(*q));
    *q =
        (struct question){.of = c, .hash = {.done = question_done}, .from = from, .number = number};
    q->has_v2 = v2_digest_if_tidy(v2, index, &q->v2);
    list_add_tail(&c->foreign, &q->link);
    enum etcd_error e = kv_hash_begin(kv, revision, &q->hash, &known);
    if (e != ETCD_OK || known)
        question_done(&q->hash, e == ETCD_OK ? RC_OK : RC_NOT_FOUND);
    return RC_OK;
}

/* ---- Requesting and comparing hashes ---- */

/* Raise the CORRUPT alarm for a member. As in etcd, id 0 means that the corrupt member cannot be
 * identified. */
static void raise_alarm(struct member *m, uint64_t id)
{
    const struct pb_alarm_request r = {
        .action = PB_ALARM_ACTION_ACTIVATE, .member_id = id, .alarm = PB_ALARM_TYPE_CORRUPT};
    background_propose(m, RAFT_REQUEST_ALARM, &wire_alarm_request, &r);
    const char *what =
        id ? "the member's data differs from the data of a quorum at the same revision"
           : "members have different data at the same revision, and no quorum has matching data";
    const char *todo = id ? "remove the member and add it again with an empty data directory; then "
                            "run: etcdctl alarm disarm"
                          : "do not remove any member yet; start the missing members, then "
                            "compare: etcdctl endpoint hashkv --cluster";
    log_error(m->env->log, "cluster.corrupt", "member-id", HEX64(id), "what", STR(what), "do",
              STR(todo));
}

/* Two hashes can be compared only if they cover the same range of revisions. */
static bool are_comparable(const struct answer *a, const struct answer *b)
{
    return a->hash.compacted == b->hash.compacted && a->hash.revision == b->hash.revision;
}

static bool differ(const struct answer *a, const struct answer *b)
{
    return (are_comparable(a, b) && a->hash.hash != b->hash.hash) ||
           (a->has_v2 && b->has_v2 && a->v2 != b->v2);
}

/* Return true if a peer's digest of the v2 store differs from this member's. In that case,
 * majority_answer ignores the members that sent no such digest. */
static bool is_v2_disputed(const struct corrupt_check *c)
{
    for (size_t i = 1; i < c->n; i++)
        if (c->answers[0].has_v2 && c->answers[i].has_v2 && c->answers[i].v2 != c->answers[0].v2)
            return true;
    return false;
}

/* Return the answer on which more than half of all members agree, or NULL if there is none. */
static const struct answer *majority_answer(const struct corrupt_check *c)
{
    bool disputed = is_v2_disputed(c);
    for (const struct answer *a = c->answers; a < c->answers + c->n; a++) {
        size_t same = 0;
        for (const struct answer *b = c->answers; b < c->answers + c->n; b++)
            same +=
                are_comparable(a, b) && !differ(a, b) && (!disputed || (a->has_v2 && b->has_v2));
        if (same > c->members / 2)
            return a;
    }
    return NULL;
}

static void check_all_hashes(struct corrupt_check *c)
{
    const struct answer *right = majority_answer(c);
    bool split = false;
    for (size_t i = 0; i < c->n; i++) {
        if (right && differ(right, &c->answers[i]) && !member_has_left(c->member, c->answers[i].id))
            raise_alarm(c->member, c->answers[i].id);
        for (size_t k = 0; k < i; k++)
            split = split || differ(&c->answers[i], &c->answers[k]);
    }
    if (split && !right)
        raise_alarm(c->member, 0);
}

/* Stop this member if its hash differs from any peer's (--initial-corrupt-check). As in etcd, one
 * differing peer is enough. */
static void check_own_hash(struct corrupt_check *c)
{
    char sentence[ERR_TEXT_MAX];
    for (size_t i = 1; i < c->n; i++) {
        if (!differ(&c->answers[0], &c->answers[i]))
            continue;
        snprintf(sentence, sizeof(sentence),
                 "%" PRIx64 " found data inconsistency with peers: member %" PRIx64
                 " has different data at revision %" PRId64
                 " (--initial-corrupt-check); if a quorum has the same data as that member, remove "
                 "this member and add it again with an empty data directory",
                 c->answers[0].id, c->answers[i].id, c->answers[0].hash.revision);
        c->on_differs(c->member, sentence);
        return;
    }
    c->unproven = false;
}

/* Return the position of the member's answer, or c->n if it has not answered. */
static size_t find_answer(const struct corrupt_check *c, uint64_t id)
{
    size_t i = 0;
    while (i < c->n && c->answers[i].id != id)
        i++;
    return i;
}

/* Return true if a hash request must be sent to member `id`: it has not answered, or its hash
 * covers a different range of revisions. The range differs while that member is still compacting.
 * Ask it again in that case, because no later check covers this compaction. */
static bool needs_answer(const struct corrupt_check *c, uint64_t id)
{
    size_t i = find_answer(c, id);
    return i == c->n || (c->at_compaction && !are_comparable(&c->answers[0], &c->answers[i]));
}

/* Send the hash request to each member whose answer is missing and can arrive. Returns true if any
 * request was sent. */
static bool request_missing_hashes(struct corrupt_check *c)
{
    struct member *m = c->member;
    struct consensus_server all[MEMBERS_MAX];
    struct buf message = {0};
    bool any = false;
    c->members = consensus_servers(m->consensus, all, MEMBERS_MAX);
    buf_append_u8(&message, MEMBER_MESSAGE_HASH);
    buf_append_u64(&message, c->number);
    buf_append_u64(&message, (uint64_t)c->ours.value.revision);
    buf_append_u64(&message, c->v2_index);
    for (size_t i = 0; i < c->members; i++)
        if (needs_answer(c, all[i].id) && !member_lacks_link(m, all[i].id)) {
            consensus_send(m->consensus, all[i].id, buf_slice(&message));
            any = true;
        }
    buf_fini(&message);
    return any;
}

static void on_round(struct timer *t)
{
    struct corrupt_check *c = CONTAINER_OF(t, struct corrupt_check, round);
    if (c->rounds++ < ROUNDS_MAX && request_missing_hashes(c)) {
        env_after(c->member->env, t, (uint64_t)AGAIN_MS * NS_PER_MS);
        return;
    }
    c->number = 0;
    if (c->unproven)
        check_own_hash(c);
    else if (consensus_is_leader(c->member->consensus))
        check_all_hashes(c);
    if (c->at_compaction)
        log_info(c->member->env->log, "finished compaction hash check", "revision",
                 I64(c->compared), "members-checked", U64(c->n));
}

static void own_hash_done(struct kv_hash *hash, enum rc rc)
{
    struct corrupt_check *c = CONTAINER_OF(hash, struct corrupt_check, ours);
    c->hashing = false;
    if (rc != RC_OK) {
        c->unproven = false;
        return;
    }
    c->number = ++c->member->next_id;
    c->answers[0] = (struct answer){.id = c->member->id.member, .hash = c->ours.value};
    c->v2_index = v2_index(state_v2(c->member->state));
    c->answers[0].has_v2 =
        v2_digest_if_tidy(state_v2(c->member->state), c->v2_index, &c->answers[0].v2);
    c->n = 1;
    c->rounds = 0;
    on_round(&c->round);
}

/* Return true if the leader can start a cluster-wide check. Only one check runs at a time, and the
 * initial check of this member's own data comes first. */
static bool can_check_all(const struct corrupt_check *c)
{
    return !c->unproven && !c->hashing && c->number == 0 && !c->member->delegate &&
           consensus_is_leader(c->member->consensus);
}

static void begin(struct corrupt_check *c, int64_t revision)
{
    bool known;
    c->at_compaction = revision == c->compared;
    c->hashing = true;
    c->ours = (struct kv_hash){.done = own_hash_done};
    enum etcd_error e = kv_hash_begin(state_kv(c->member->state), revision, &c->ours, &known);
    if (e != ETCD_OK || known)
        own_hash_done(&c->ours, e == ETCD_OK ? RC_OK : RC_NOT_FOUND);
}

static void on_first(struct timer *t)
{
    struct corrupt_check *c = CONTAINER_OF(t, struct corrupt_check, first);
    begin(c, kv_revision(state_kv(c->member->state)));
}

static void on_all(struct timer *t)
{
    struct corrupt_check *c = CONTAINER_OF(t, struct corrupt_check, all);
    if (can_check_all(c))
        begin(c, kv_revision(state_kv(c->member->state)));
    env_after(c->member->env, t, c->member->opt.compare_ns);
}

static void on_compactions(struct timer *t)
{
    struct corrupt_check *c = CONTAINER_OF(t, struct corrupt_check, compactions);
    int64_t last = kv_hashed_compaction(state_kv(c->member->state));
    if (last > c->compared && can_check_all(c)) {
        c->compared = last;
        begin(c, last);
    }
    env_after(c->member->env, t, c->member->opt.compare_compactions_ns);
}

static enum rc receive_hash(struct corrupt_check *c, uint64_t from, struct rd *r)
{
    struct answer a = {.id = from};
    uint64_t number = rd_u64(r);
    a.hash.hash = rd_u32(r);
    a.hash.compacted = (int64_t)rd_u64(r);
    a.hash.revision = (int64_t)rd_u64(r);
    a.has_v2 = rd_u8(r) != 0;
    a.v2 = rd_u64(r);
    if (rd_done(r) != RC_OK)
        return RC_MALFORMED;
    size_t i = find_answer(c, from);
    if (number != c->number || number == 0 || i == MEMBERS_MAX || !needs_answer(c, from))
        return RC_OK;
    if (i == c->n)
        c->answers[c->n++] = a;
    else
        /* A repeated answer. Keep the first digest of the v2 store, because the member may no
         * longer be able to compute it for the requested index. */
        c->answers[i].hash = a.hash;
    return RC_OK;
}

/* ---- Message dispatch and setup ---- */

enum rc corrupt_check_receive(struct corrupt_check *c, uint64_t from, unsigned kind,
                              struct slice body)
{
    struct rd r = {.in = body};
    return kind == MEMBER_MESSAGE_HASH ? receive_hash_request(c, from, &r)
                                       : receive_hash(c, from, &r);
}

bool member_is_unproven(const struct member *m)
{
    struct consensus_server all[MEMBERS_MAX];
    return m->corrupt_check && m->corrupt_check->unproven &&
           consensus_servers(m->consensus, all, MEMBERS_MAX) > 1;
}

static void start(struct corrupt_check *c, struct timer *t, uint64_t after_ns)
{
    if (after_ns > 0)
        env_after(c->member->env, t, after_ns);
}

struct corrupt_check *corrupt_check_new(struct member *m,
                                        void (*on_differs)(void *member, const char *sentence))
{
    struct corrupt_check *c = mem_zalloc(sizeof(*c));
    /* Skip the startup check during a migration from etcd, which compares the data itself. */
    bool verifies = m->opt.verify && !m->delegate;
    *c = (struct corrupt_check){.member = m,
                                .all = {.fire = on_all},
                                .compactions = {.fire = on_compactions},
                                .first = {.fire = on_first},
                                .round = {.fire = on_round},
                                .unproven = verifies,
                                .on_differs = on_differs};
    list_init(&c->foreign);
    start(c, &c->all, m->opt.compare_ns);
    start(c, &c->compactions, m->opt.compare_compactions_ns);
    start(c, &c->first, verifies ? (uint64_t)FIRST_MS * NS_PER_MS : 0);
    return c;
}

void corrupt_check_free(struct corrupt_check *c)
{
    if (!c)
        return;
    struct timers *timers = c->member->env->timers;
    timer_stop(timers, &c->all);
    timer_stop(timers, &c->compactions);
    timer_stop(timers, &c->first);
    timer_stop(timers, &c->round);
    if (c->hashing)
        kv_hash_cancel(&c->ours);
    while (!list_empty(&c->foreign)) {
        struct question *q = CONTAINER_OF(c->foreign.next, struct question, link);
        kv_hash_cancel(&q->hash);
        list_remove(&q->link);
        free(q);
    }
    free(c);
}
