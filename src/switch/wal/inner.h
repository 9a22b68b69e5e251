/* inner - the state that the files of switch/wal share.
 *
 * A "position" is an offset in the records of all segments, as if they were one file. */
#ifndef MOAT_SWITCH_WAL_INNER_H
#define MOAT_SWITCH_WAL_INNER_H

#include "db/wal/terms.h"
#include "switch/wal/record.h"
#include "switch/wal/wal.h"

struct etcd_segment {
    uint64_t seq;
    uint64_t index; /* etcd reads from the last segment whose index is at most its snapshot's */
    uint64_t start; /* position */
};

/* The record of an entry. */
struct etcd_slot {
    uint64_t position;
    uint32_t size;
    uint32_t previous_crc;
};

struct etcd_snapshot_record {
    uint64_t index;
    uint64_t term;
    uint64_t position;
};

/* One write to one segment. QUEUE_WAL owns this struct while the job runs. */
struct etcd_write {
    struct job job;
    struct file *file; /* the last segment on disk */
    uint64_t file_start;
    struct etcd_segment segment;
    struct buf bytes;
    bool syncs;
    uint64_t write_ns, sync_ns;
    struct err err;
};

struct etcd_wal {
    struct env *env;
    char *dir;
    struct etcd_wal_owner owner;
    struct buf metadata; /* etcd requires the same bytes in each segment */
    struct raftpb_hard_state hard;
    struct etcd_segment *segments;
    size_t segment_n;
    struct etcd_snapshot_record *snapshots;
    size_t snapshot_n;

    uint64_t base, base_term; /* the index and term before the first entry */
    struct buf slots;         /* a struct etcd_slot for each entry */
    struct buf conf_changes;  /* their indexes, as u64, in order; may include forgotten entries */
    struct terms terms;
    uint64_t durable_index;

    /* Positions, with durable <= written <= end. */
    uint64_t durable, written, end;
    uint64_t sync_end, vote_end, snapshot_end, reset_end; /* after the last record of each kind */
    uint32_t crc;                                         /* at `end` */
    struct buf tail; /* the newest records, including all that are not yet written */

    struct file *read_file;
    uint64_t read_seq;
    struct buf window; /* bytes of read_file */
    uint64_t window_offset;

    struct etcd_wal_writer writer;
    struct buf scratch;
    bool hard_changed; /* since the last state record */
    bool writing;
    struct etcd_write write;
    struct timer retry;
};

/* List the segments in order, without their positions. The caller frees *out. */
MUST_USE enum rc etcd_segments_list(const struct etcd_wal *w, struct etcd_segment **out, size_t *n,
                                    struct err *err);
char *etcd_segment_path(const struct etcd_wal *w, const struct etcd_segment *s);
const struct etcd_segment *etcd_segment_at(const struct etcd_wal *w, uint64_t position);
/* Read n bytes, or fewer at the end of the file. They are valid until the next read. */
MUST_USE enum rc etcd_segment_read(struct etcd_wal *w, const struct etcd_segment *s,
                                   uint64_t offset, uint64_t n, struct slice *out, struct err *err);

const struct etcd_slot *etcd_log_slot(const struct etcd_wal *w, uint64_t index);
/* Replace the entries from e->index on. */
void etcd_log_put(struct etcd_wal *w, const struct raftpb_entry *e, struct etcd_slot slot);
/* Make the log empty, so that it continues after this entry. */
void etcd_log_reset(struct etcd_wal *w, uint64_t index, uint64_t term);
/* Forget the entries up to index, whose term becomes `term`. */
void etcd_log_trim(struct etcd_wal *w, uint64_t index, uint64_t term);
/* Note a snapshot record at w->end. */
void etcd_log_note_snapshot(struct etcd_wal *w, uint64_t index, uint64_t term);

/* Append the record of the current hard state to the tail. */
void etcd_tail_put_state(struct etcd_wal *w);

#endif
