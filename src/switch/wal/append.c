/* append - encodes new records of etcd's WAL in memory, and decides where segments begin.
 *
 * A crash keeps a prefix of the records. A commit index follows its entries, so each prefix is a
 * valid log. */
#include "switch/wal/inner.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "wire/field.h"

#define SPARE_BYTES 128u /* for an entry's framing and a state record */

static void put(struct etcd_wal *w, enum etcd_record_type type, struct slice data)
{
    size_t before = w->tail.n;
    etcd_record_encode(type, data, &w->crc, &w->tail);
    w->end += w->tail.n - before;
}

void etcd_tail_put_state(struct etcd_wal *w)
{
    buf_clear(&w->scratch);
    raftpb_hard_state_encode(&w->hard, &w->scratch);
    put(w, ETCD_RECORD_STATE, buf_slice(&w->scratch));
    w->hard_changed = false;
}

static void begin_segment(struct etcd_wal *w, uint64_t index)
{
    uint64_t seq = w->segments[w->segment_n - 1].seq + 1;
    w->segments = mem_realloc(w->segments, (w->segment_n + 1) * sizeof(*w->segments));
    w->segments[w->segment_n++] = (struct etcd_segment){seq, index, w->end};
    put(w, ETCD_RECORD_CRC, (struct slice){0});
    put(w, ETCD_RECORD_METADATA, buf_slice(&w->metadata));
    etcd_tail_put_state(w);
}

void etcd_wal_append(struct etcd_wal *w, const struct raftpb_entry *e)
{
    uint64_t used = w->end - w->segments[w->segment_n - 1].start;
    if (used + e->data.n + SPARE_BYTES > w->writer.segment_bytes)
        begin_segment(w, e->index);
    struct etcd_slot slot = {.position = w->end, .previous_crc = w->crc};
    buf_clear(&w->scratch);
    raftpb_entry_encode(e, &w->scratch);
    put(w, ETCD_RECORD_ENTRY, buf_slice(&w->scratch));
    slot.size = (uint32_t)(w->end - slot.position);
    etcd_log_put(w, e, slot);
    w->durable_index = min_u64(w->durable_index, e->index - 1);
    w->sync_end = w->end;
}

void etcd_wal_set_hard_state(struct etcd_wal *w, struct raftpb_hard_state hard)
{
    must(hard.commit <= etcd_wal_last_index(w));
    bool votes = hard.term != w->hard.term || hard.vote != w->hard.vote;
    w->hard_changed |= hard.commit != w->hard.commit;
    w->hard = hard;
    if (votes) {
        etcd_tail_put_state(w);
        w->vote_end = w->sync_end = w->end;
    }
}

void etcd_wal_add_snapshot(struct etcd_wal *w, const struct raftpb_snapshot *snapshot)
{
    must(snapshot->index >= w->base);
    bool resets = etcd_wal_term(w, snapshot->index) != snapshot->term;
    if (resets) {
        etcd_log_reset(w, snapshot->index, snapshot->term);
        w->durable_index = min_u64(w->durable_index, w->hard.commit);
    }
    /* etcd would revive discarded entries above the snapshot, unless a later record replaces them.
     * A segment that is named after the snapshot makes etcd skip all earlier records. */
    if (snapshot->index == etcd_wal_last_index(w))
        begin_segment(w, snapshot->index);

    AUTO(buf_fini) struct buf conf = {0};
    raftpb_conf_state_encode(&snapshot->conf, &conf);
    buf_clear(&w->scratch);
    etcd_record_encode_pair(snapshot->index, snapshot->term, &w->scratch);
    buf_append_u8(&w->scratch, TAG_BYTES(3));
    buf_append_sized(&w->scratch, buf_slice(&conf));
    etcd_log_note_snapshot(w, snapshot->index, snapshot->term);
    put(w, ETCD_RECORD_SNAPSHOT, buf_slice(&w->scratch));

    if (snapshot->term > w->hard.term)
        w->hard = (struct raftpb_hard_state){.term = snapshot->term, .commit = w->hard.commit};
    w->hard.commit = max_u64(w->hard.commit, snapshot->index);
    etcd_tail_put_state(w);
    w->snapshot_end = w->sync_end = w->end;
    if (resets)
        w->reset_end = w->vote_end = w->end;
}
