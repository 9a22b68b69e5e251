#include "db/raft/message.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/rd.h"
#include "core/base/wr.h"

#include <stdlib.h>

#define TERM_MAX (UINT64_MAX / 2) /* leaves room to increment a term without overflow */

enum vote_flag { VOTE_DISRUPT = 1, VOTE_PRE = 2, VOTE_GRANTED = 4 };

/* ---- Encode ---- */

static void encode_append(const struct raft_append_entries *a, struct buf *out)
{
    buf_append_u64(out, a->term);
    buf_append_u64(out, a->prev_log_index);
    buf_append_u64(out, a->prev_log_term);
    buf_append_u64(out, a->leader_commit);
    buf_append_u32(out, a->n_entries);
}

static void encode_appended(const struct raft_append_entries_result *a, struct buf *out)
{
    buf_append_u64(out, a->term);
    buf_append_u64(out, a->rejected);
    buf_append_u64(out, a->last_log_index);
    buf_append_u16(out, a->features);
    buf_append_u16(out, a->capacity);
}

static void encode_vote(const struct raft_request_vote *v, struct buf *out)
{
    buf_append_u64(out, v->term);
    buf_append_u64(out, v->candidate_id);
    buf_append_u64(out, v->last_log_index);
    buf_append_u64(out, v->last_log_term);
    buf_append_u8(out,
                  (uint8_t)((v->disrupt_leader ? VOTE_DISRUPT : 0) | (v->pre_vote ? VOTE_PRE : 0)));
}

static void encode_voted(const struct raft_request_vote_result *v, struct buf *out)
{
    buf_append_u64(out, v->term);
    buf_append_u8(out,
                  (uint8_t)((v->vote_granted ? VOTE_GRANTED : 0) | (v->pre_vote ? VOTE_PRE : 0)));
    buf_append_u16(out, v->features);
    buf_append_u16(out, v->capacity);
}

void message_encode(const struct raft_message *m, struct buf *out)
{
    switch (m->type) {
    case RAFT_APPEND_ENTRIES:
        buf_append_u8(out, MESSAGE_APPEND);
        encode_append(&m->append_entries, out);
        return;
    case RAFT_APPEND_ENTRIES_RESULT:
        buf_append_u8(out, MESSAGE_APPENDED);
        encode_appended(&m->append_entries_result, out);
        return;
    case RAFT_REQUEST_VOTE:
        buf_append_u8(out, MESSAGE_VOTE);
        encode_vote(&m->request_vote, out);
        return;
    case RAFT_REQUEST_VOTE_RESULT:
        buf_append_u8(out, MESSAGE_VOTED);
        encode_voted(&m->request_vote_result, out);
        return;
    case RAFT_TIMEOUT_NOW:
        buf_append_u8(out, MESSAGE_TIMEOUT_NOW);
        buf_append_u64(out, m->timeout_now.term);
        buf_append_u64(out, m->timeout_now.last_log_index);
        buf_append_u64(out, m->timeout_now.last_log_term);
        return;
    case RAFT_INSTALL_SNAPSHOT:
        buf_append_u8(out, MESSAGE_SNAPSHOT);
        buf_append_u64(out, m->install_snapshot.term);
        buf_append_u64(out, m->install_snapshot.last_index);
        buf_append_u64(out, m->install_snapshot.last_term);
        return;
    }
    must(false);
}

void message_put_entry(struct buf *out, const struct wal_entry *e)
{
    buf_append_u64(out, e->term);
    buf_append_u8(out, (uint8_t)e->kind);
    buf_append_u32(out, (uint32_t)e->body.n);
    buf_append_slice(out, e->body);
}

void message_encode_pair(enum message_kind kind, struct message_pair pair, struct buf *out)
{
    buf_append_u8(out, (uint8_t)kind);
    buf_append_u64(out, pair.number);
    buf_append_u64(out, pair.value);
}

/* ---- Decode ---- */

static uint64_t take_term(struct rd *r)
{
    uint64_t term = rd_u64(r);
    r->failed = r->failed || term == 0 || term > TERM_MAX;
    return term;
}

/* Cast away const without copying the body. libraft does not modify entry bodies, and reads only
 * those of configuration entries. */
static struct raft_buffer body_of(struct slice body)
{
    union {
        const uint8_t *ours;
        void *theirs;
    } p = {.ours = body.p};
    return (struct raft_buffer){p.theirs, body.n};
}

static bool decode_entries(struct rd *r, struct raft_append_entries *a)
{
    if (a->n_entries == 0)
        return true;
    if (r->failed || a->n_entries > r->in.n / MESSAGE_ENTRY_BYTES)
        return false;
    uint64_t least = a->prev_log_term; /* the terms of entries never decrease */
    a->entries = mem_calloc(a->n_entries, sizeof(*a->entries));
    for (unsigned i = 0; i < a->n_entries; i++) {
        struct raft_entry *e = &a->entries[i];
        e->term = take_term(r);
        unsigned kind = rd_u8(r);
        e->type = (enum raft_entry_type)kind;
        e->buf = body_of(rd_bytes(r, rd_u32(r)));
        if (r->failed || e->term < least || e->term > a->term || kind < RAFT_COMMAND ||
            kind > RAFT_CHANGE || e->buf.len > WAL_ENTRY_BYTES_MAX)
            return false;
        least = e->term;
    }
    return true;
}

static bool decode_append(struct rd *r, struct raft_message *m)
{
    struct raft_append_entries *a = &m->append_entries;
    m->type = RAFT_APPEND_ENTRIES;
    *a = (struct raft_append_entries){.version = 1};
    a->term = take_term(r);
    a->prev_log_index = rd_u64(r);
    a->prev_log_term = rd_u64(r);
    a->leader_commit = rd_u64(r);
    a->n_entries = rd_u32(r);
    return decode_entries(r, a) && a->prev_log_term <= a->term &&
           (a->prev_log_index == 0) == (a->prev_log_term == 0);
}

static bool decode_appended(struct rd *r, struct raft_message *m)
{
    struct raft_append_entries_result *a = &m->append_entries_result;
    m->type = RAFT_APPEND_ENTRIES_RESULT;
    *a = (struct raft_append_entries_result){.version = 1};
    a->term = take_term(r);
    a->rejected = rd_u64(r);
    a->last_log_index = rd_u64(r);
    a->features = rd_u16(r);
    a->capacity = rd_u16(r);
    return a->rejected == 0 || a->last_log_index < a->rejected;
}

static bool decode_vote(struct rd *r, struct raft_message *m)
{
    struct raft_request_vote *v = &m->request_vote;
    m->type = RAFT_REQUEST_VOTE;
    *v = (struct raft_request_vote){.version = 2};
    v->term = take_term(r);
    v->candidate_id = rd_u64(r);
    v->last_log_index = rd_u64(r);
    v->last_log_term = rd_u64(r);
    unsigned flags = rd_u8(r);
    v->disrupt_leader = flags & VOTE_DISRUPT;
    v->pre_vote = flags & VOTE_PRE;
    return true;
}

static bool decode_voted(struct rd *r, struct raft_message *m)
{
    struct raft_request_vote_result *v = &m->request_vote_result;
    m->type = RAFT_REQUEST_VOTE_RESULT;
    *v = (struct raft_request_vote_result){.version = 3};
    v->term = take_term(r);
    unsigned flags = rd_u8(r);
    v->vote_granted = flags & VOTE_GRANTED;
    v->pre_vote = flags & VOTE_PRE;
    v->features = rd_u16(r);
    v->capacity = rd_u16(r);
    return true;
}

static bool decode_rest(struct rd *r, struct raft_message *m, unsigned kind)
{
    uint64_t term = take_term(r);
    uint64_t index = rd_u64(r);
    uint64_t index_term = take_term(r);
    if (index == 0 || index_term > term)
        return false;
    if (kind == MESSAGE_TIMEOUT_NOW) {
        m->type = RAFT_TIMEOUT_NOW;
        m->timeout_now = (struct raft_timeout_now){1, term, index, index_term};
        return true;
    }
    m->type = RAFT_INSTALL_SNAPSHOT;
    m->install_snapshot = (struct raft_install_snapshot){
        .version = 1, .term = term, .last_index = index, .last_term = index_term};
    return kind == MESSAGE_SNAPSHOT;
}

enum rc message_decode(struct slice in, struct raft_message *out)
{
    struct rd r = {.in = in};
    unsigned kind = rd_u8(&r);
    bool good;
    *out = (struct raft_message){0};
    if (kind == MESSAGE_APPEND || kind == MESSAGE_COMMITTED)
        good = decode_append(&r, out);
    else if (kind == MESSAGE_APPENDED)
        good = decode_appended(&r, out);
    else if (kind == MESSAGE_VOTE)
        good = decode_vote(&r, out);
    else if (kind == MESSAGE_VOTED)
        good = decode_voted(&r, out);
    else
        good = decode_rest(&r, out, kind);
    if (good && rd_done(&r) == RC_OK)
        return RC_OK;
    if (out->type == RAFT_APPEND_ENTRIES)
        free(out->append_entries.entries);
    return RC_MALFORMED;
}

uint64_t message_peek_term(struct slice part)
{
    struct rd r = {.in = part};
    rd_u8(&r);
    uint64_t term = take_term(&r);
    return r.failed ? 0 : term;
}

enum rc message_decode_pair(struct slice in, struct message_pair *out)
{
    struct rd r = {.in = in};
    rd_u8(&r);
    out->number = rd_u64(&r);
    out->value = rd_u64(&r);
    return rd_done(&r);
}
