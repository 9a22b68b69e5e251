/* The steps after the takeover entry is committed: leave etcd's protocol, obtain the entries up to
 * that entry, and start libraft.
 *
 * Members that have left can no longer form a quorum in etcd's protocol, so they send the entries
 * to a member that lags. Every member repeats the position of the takeover entry in its reports.
 * Any quorum includes a member that has the entry, and that member thus learns that it is
 * committed. */
#include "core/base/compare.h"
#include "core/base/wr.h"
#include "switch/engine/inner.h"

#define BATCH_ENTRIES 1024u
#define BATCH_BYTES   (1u << 20)

/* By Raft's log matching property, a log that has the takeover entry has all earlier ones. */
static void update_wanted(struct switch_engine *e)
{
    if (etcd_wal_term(e->opt.wal, e->own.end) == e->own.end_term)
        e->learned = e->own.end;
    e->own.wanted = e->learned < e->own.end ? e->learned + 1 : 0;
    e->report_due = true;
    switch_send_reports(e); /* the other members need not wait for this member's disk */
    switch_wake(e);
}

void ending_learn(struct switch_engine *e, uint64_t index, uint64_t term)
{
    e->learned = min_u64(switch_committed(e), index);
    interim_free(e->raft);
    e->raft = NULL;
    e->delegate.ended = true;
    takeover_cancel_digest(e);
    e->own.end = index;
    e->own.end_term = term;
    update_wanted(e);
}

void ending_send_entries(struct switch_engine *e, uint64_t to, uint64_t first)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf message = {0};
    if (first > e->learned || first < etcd_wal_first_index(e->opt.wal))
        return;
    struct raftpb_entry *entries = arena_alloc(&arena, BATCH_ENTRIES * sizeof(*entries));
    struct raftpb_message m = {.type = RAFTPB_APP, .entries = entries};
    size_t bytes = 0;
    while (first + m.entry_n <= e->learned && m.entry_n < BATCH_ENTRIES && bytes < BATCH_BYTES) {
        if (etcd_wal_entry(e->opt.wal, first + m.entry_n, &arena, &entries[m.entry_n]) != RC_OK)
            return;
        bytes += entries[m.entry_n++].data.n;
    }
    buf_append_u8(&message, TAKEOVER_ENTRIES);
    raftpb_message_encode(&m, &message);
    e->opt.send_takeover(e->opt.arg, to, buf_slice(&message));
}

static void store_committed(struct switch_engine *e, const struct raftpb_entry *entry)
{
    struct raftpb_hard_state hard = etcd_wal_hard_state(e->opt.wal);
    if (hard.term < entry->term)
        etcd_wal_set_hard_state(
            e->opt.wal, (struct raftpb_hard_state){.term = entry->term, .commit = hard.commit});
    if (etcd_wal_term(e->opt.wal, entry->index) != entry->term)
        etcd_wal_append(e->opt.wal, entry);
    e->learned = entry->index;
}

enum rc ending_receive_entries(struct switch_engine *e, struct slice body)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_message m;
    uint64_t before = e->learned;
    enum rc rc = raftpb_message_decode(body, &arena, &m);
    for (size_t i = 0; rc == RC_OK && i < m.entry_n && e->learned < e->own.end; i++) {
        const struct raftpb_entry *entry = &m.entries[i];
        if (entry->index != e->learned + 1)
            continue;
        if (entry->term < etcd_wal_term(e->opt.wal, e->learned) || entry->term > e->own.end_term)
            rc = RC_MALFORMED;
        else
            store_committed(e, entry);
    }
    if (e->learned > before)
        update_wanted(e);
    return rc;
}

/* The term of every leader of etcd's log is stored on a quorum, which overlaps the quorum that
 * elects libraft's first leader. The term therefore increases. */
enum rc ending_take_over(struct switch_engine *e, struct err *err)
{
    struct err why = {0};
    e->phase = SWITCH_TAKEN_OVER;
    member_report_log(e->member, RC_OK, NULL);
    enum rc rc = member_take_over(e->member, etcd_wal_hard_state(e->opt.wal).term + 1, &why);
    if (rc != RC_OK)
        return err_set(
            err, rc,
            "cannot complete the takeover: %s; no data is lost: fix the cause, and start "
            "the member again",
            why.text);
    log_info(e->env->log, "switch.taken_over", "index", U64(e->own.end), "what",
             STR("this member now uses moat's protocol and files"));
    switch_wake(e);
    return RC_OK;
}
