#include "server/audit/resume.h"

static bool load_checkpoint(const struct changes_start *at, struct audit_checkpoint *out)
{
    struct slice row;
    /* A snapshot contains the leader's row. */
    return storage_get(at->storage, TABLE_META, SLICE_LIT(META_AUDIT), &row) == RC_OK &&
           audit_checkpoint_decode(row, out) && out->cluster == at->cluster_id &&
           out->member == at->member_id;
}

/* Without this row, a crash before the first batch would look like a new data directory. */
static enum rc store_checkpoint(struct audit_file *f, const struct changes_start *at,
                                struct err *err)
{
    enum rc rc = audit_file_sync(f, err);
    if (rc != RC_OK)
        return rc;
    uint8_t row[CHANGES_ROW_BYTES];
    const struct storage_op put = {TABLE_META, STORAGE_PUT, SLICE_INIT(META_AUDIT),
                                   slice_of(row, sizeof(row))};
    audit_checkpoint_encode(&(struct audit_checkpoint){f->cluster, f->member, at->index, f->end},
                            row);
    rc = storage_commit(at->storage, &put, 1);
    if (rc == RC_OK)
        rc = storage_sync(at->storage);
    storage_refresh(at->storage);
    /* A member must start on a full disk, so that it can delete and compact. */
    if (rc == RC_OK || rc == RC_NO_SPACE)
        return RC_OK;
    return err_set(err, rc, "cannot write to the database: %s", rc_text(rc));
}

static struct audit_record marker(const char *op, const struct changes_start *at)
{
    return (struct audit_record){.at = audit_position_after(at->index),
                                 .revision = (uint64_t)at->revision,
                                 .change.op = slice_str(op)};
}

static struct audit_record gap(const struct changes_start *at, const char *reason, uint64_t from)
{
    struct audit_record r = marker(AUDIT_GAP, at);
    r.change.detail = slice_str(reason);
    r.from = from;
    return r;
}

static struct audit_record missed_entries(const struct changes_start *at, uint64_t from)
{
    return gap(at, at->installed ? "snapshot" : "not-enabled", from);
}

static uint64_t first_missing(struct audit_position last, uint64_t covered)
{
    uint64_t next = audit_position_next_index(last);
    return next > covered ? next : covered + 1;
}

/* The log is the one that the database knows. It may be ahead of the database, after a crash. */
static struct audit_record marker_for_own_log(const struct audit_file *f,
                                              const struct changes_start *at, uint64_t covered)
{
    uint64_t from = first_missing(f->end.at, covered);
    if (from <= at->index)
        return missed_entries(at, from);
    const struct audit_record start = {.at = f->end.at, .change.op = SLICE_LIT(AUDIT_START)};
    return f->end.size == 0 ? start : (struct audit_record){0};
}

static bool is_same_member(const struct audit_tail *t, const struct changes_start *at)
{
    return t->cluster == at->cluster_id && t->member == at->member_id;
}

/* The database has no record of this log, so no line may be skipped as already written. */
static struct audit_record marker_for_other_log(const struct audit_tail *t,
                                                const struct changes_start *at, bool had_log,
                                                uint64_t covered)
{
    bool same_member = is_same_member(t, at);
    uint64_t from = first_missing(t->end.at, covered);
    if (!had_log && same_member && t->is_marker && t->end.at.index == at->index)
        return (struct audit_record){0}; /* the last start ended before it stored a checkpoint */
    if (at->restored)
        return gap(at, "restore", 0);
    if (t->end.size == 0)
        return at->index == 0 ? marker(AUDIT_START, at) : missed_entries(at, 1);
    if (had_log)
        return gap(at, "file-changed", same_member && from <= at->index + 1 ? from : 0);
    if ((same_member || covered > 0) && from <= at->index)
        return missed_entries(at, from);
    return gap(at, same_member ? "other-data" : "other-member", 0);
}

void audit_warn_of_gap(const struct audit_file *f, const struct audit_record *gap)
{
    log_warn(f->env->log, "audit.gap", "path", STR(f->path), "reason", BYTES(gap->change.detail),
             "from", U64(gap->from), "to", U64(gap->at.index), "what",
             STR("the audit log lacks some changes; another member's log may have them"));
}

enum rc audit_resume(struct audit_file *f, const struct changes_start *at, uint64_t covered,
                     struct err *err)
{
    struct audit_checkpoint known = {0};
    struct audit_tail tail;
    struct audit_record next;
    bool had_log = load_checkpoint(at, &known);
    f->cluster = at->cluster_id;
    f->member = at->member_id;
    enum rc rc = audit_file_resume(f, had_log ? &known : NULL, &tail, err);
    if (rc != RC_OK)
        return rc;
    if (tail.torn_bytes > 0)
        log_warn(f->env->log, "audit.torn_line_removed", "path", STR(f->path), "bytes",
                 U64(tail.torn_bytes));
    bool rotated = had_log && tail.end.size == 0;
    if (rotated && !audit_tail_of_rotated(f->path, &known, &f->end))
        f->end = known.end;
    if (rotated)
        f->end.size = 0;
    /* If only the offset differs, no line is missing at the end; verification checks the rest. */
    if (rotated || tail.continues || (had_log && strcmp(tail.end.hash, known.end.hash) == 0))
        next = marker_for_own_log(f, at, known.index > covered ? known.index : covered);
    else if (at->repaired && !had_log && is_same_member(&tail, at))
        next = marker_for_own_log(f, at, covered); /* its checkpoint was in the damaged file */
    else
        next = marker_for_other_log(&tail, at, had_log, covered);
    if (audit_record_is_gap(&next))
        audit_warn_of_gap(f, &next);
    if (next.change.op.n > 0)
        rc = audit_file_mark(f, next, err);
    if (rc == RC_OK && (next.change.op.n > 0 || !tail.continues))
        rc = store_checkpoint(f, at, err);
    return rc;
}
