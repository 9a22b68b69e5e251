/* log - the index of the entries and snapshot records in etcd's WAL, and the queries on it. */
#include "switch/wal/inner.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"

#include <inttypes.h>

const struct etcd_slot *etcd_log_slot(const struct etcd_wal *w, uint64_t index)
{
    must(index > w->base && index <= etcd_wal_last_index(w));
    return (const struct etcd_slot *)(const void *)w->slots.p + (index - w->base - 1);
}

void etcd_log_put(struct etcd_wal *w, const struct raftpb_entry *e, struct etcd_slot slot)
{
    must(e->index > w->base && e->index - 1 <= etcd_wal_last_index(w));
    w->slots.n = (e->index - w->base - 1) * sizeof(slot);
    buf_append(&w->slots, &slot, sizeof(slot));
    terms_put(&w->terms, e->index, e->term);
    struct buf *changes = &w->conf_changes;
    while (changes->n > 0 && load_u64(changes->p + changes->n - sizeof(e->index)) >= e->index)
        changes->n -= sizeof(e->index);
    if (e->type == RAFTPB_ENTRY_CONF_CHANGE)
        buf_append_u64(changes, e->index);
}

void etcd_log_reset(struct etcd_wal *w, uint64_t index, uint64_t term)
{
    buf_clear(&w->slots);
    buf_clear(&w->conf_changes);
    terms_init(&w->terms, index, term);
    w->base = index;
    w->base_term = term;
}

void etcd_log_trim(struct etcd_wal *w, uint64_t index, uint64_t term)
{
    buf_consume(&w->slots, (index - w->base) * sizeof(struct etcd_slot));
    terms_trim(&w->terms, index);
    w->base = index;
    w->base_term = term;
}

void etcd_log_note_snapshot(struct etcd_wal *w, uint64_t index, uint64_t term)
{
    w->snapshots = mem_realloc(w->snapshots, (w->snapshot_n + 1) * sizeof(*w->snapshots));
    w->snapshots[w->snapshot_n++] = (struct etcd_snapshot_record){index, term, w->end};
}

struct etcd_wal_owner etcd_wal_owner(const struct etcd_wal *w)
{
    return w->owner;
}

struct raftpb_hard_state etcd_wal_hard_state(const struct etcd_wal *w)
{
    return w->hard;
}

uint64_t etcd_wal_snapshot_index(const struct etcd_wal *w)
{
    uint64_t newest = 0;
    for (size_t i = 0; i < w->snapshot_n; i++)
        if (w->snapshots[i].index <= w->hard.commit)
            newest = max_u64(newest, w->snapshots[i].index);
    return newest;
}

uint64_t etcd_wal_first_index(const struct etcd_wal *w)
{
    return w->base + 1;
}

uint64_t etcd_wal_last_index(const struct etcd_wal *w)
{
    return w->base + w->slots.n / sizeof(struct etcd_slot);
}

uint64_t etcd_wal_term(const struct etcd_wal *w, uint64_t index)
{
    if (index < w->base || index > etcd_wal_last_index(w))
        return 0;
    return index == w->base ? w->base_term : terms_at(&w->terms, index);
}

uint64_t etcd_wal_bytes_after(const struct etcd_wal *w, uint64_t index)
{
    index = max_u64(index, w->base);
    return index < etcd_wal_last_index(w) ? w->end - etcd_log_slot(w, index + 1)->position : 0;
}

enum rc etcd_wal_entry(struct etcd_wal *w, uint64_t index, struct arena *arena,
                       struct raftpb_entry *out)
{
    if (index <= w->base || index > etcd_wal_last_index(w))
        return RC_NOT_FOUND;
    const struct etcd_slot *slot = etcd_log_slot(w, index);
    const struct etcd_segment *s = etcd_segment_at(w, slot->position);
    uint64_t tail_start = w->end - w->tail.n;
    struct slice bytes;
    struct etcd_record record;
    enum rc rc = RC_OK;
    if (slot->position >= tail_start)
        bytes = slice_of(w->tail.p + (slot->position - tail_start), slot->size);
    else
        rc = etcd_segment_read(w, s, slot->position - s->start, slot->size, &bytes, NULL);
    if (rc == RC_OK)
        rc = etcd_record_decode(bytes, slot->previous_crc, &record);
    if (rc == RC_OK)
        rc = raftpb_entry_decode(arena_copy(arena, record.data), out);
    if (rc != RC_OK && w->writer.on_error) {
        AUTO(mem_free_at) char *path = etcd_segment_path(w, s);
        struct err err = {0};
        err_set(&err, rc,
                "cannot read entry %" PRIu64 " from %s: %s; check the device and the kernel log",
                index, path, rc_text(rc));
        w->writer.on_error(w->writer.arg, rc, err.text);
    }
    return rc;
}

uint64_t etcd_wal_next_conf_change(const struct etcd_wal *w, uint64_t after, uint64_t last)
{
    for (size_t at = 0; at < w->conf_changes.n; at += sizeof(uint64_t)) {
        uint64_t index = load_u64(w->conf_changes.p + at);
        if (index > max_u64(after, w->base))
            return index <= last ? index : 0;
    }
    return 0;
}

bool etcd_wal_updates_member(struct etcd_wal *w, uint64_t id, uint64_t last)
{
    uint64_t i = etcd_wal_snapshot_index(w);
    while ((i = etcd_wal_next_conf_change(w, i, last)) != 0) {
        AUTO(arena_fini) struct arena arena = {0};
        struct raftpb_entry e;
        struct raftpb_conf_change c;
        if (etcd_wal_entry(w, i, &arena, &e) != RC_OK ||
            raftpb_conf_change_decode(e.data, &c) != RC_OK ||
            (c.type == RAFTPB_UPDATE_NODE && c.node_id == id))
            return true;
    }
    return false;
}
