/* The first pass verifies each log and finds what it covers. The second pass merges the logs by
 * position, so that the memory needed does not depend on their size. */
#include "server/audit/compare.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/wr.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

void audit_side_fini(struct audit_side *s)
{
    audit_reader_fini(&s->reader);
    audit_names_fini(&s->files);
    buf_fini(&s->gaps);
    if (s->copy)
        fclose(s->copy);
}

static void begin_pass(struct audit_side *s)
{
    audit_reader_fini(&s->reader);
    s->reader = (struct audit_reader){0};
    for (size_t i = 0; i < s->files.n; i++)
        audit_names_add(&s->reader.files, s->files.v[i]);
}

static struct slice without_time(struct audit_record r, struct buf *out)
{
    r.time = (struct slice){0};
    buf_clear(out);
    audit_record_encode(&r, out);
    return buf_slice(out);
}

static bool is_required(const struct audit_comparison *c, const struct audit_record *r)
{
    return !c->is_required || c->is_required(c->arg, r);
}

static void count(struct audit_uncovered *u, const struct audit_record *r)
{
    u->first = u->n++ == 0 ? r->at.index : u->first;
    u->last = r->at.index;
    if (memcmp(r->time.p, u->newest, AUDIT_TIME_LEN) > 0)
        memcpy(u->newest, r->time.p, AUDIT_TIME_LEN);
}

/* The changes that the first pass has read so far. */
struct history {
    struct audit_uncovered required;
    struct digest *digest;
    bool has_grown; /* since the indexes last began again */
    struct buf text;
};

static void take_change(const struct audit_comparison *c, struct history *h,
                        const struct audit_record *r)
{
    digest_add(h->digest, without_time(*r, &h->text));
    h->has_grown = true;
    if (is_required(c, r))
        count(&h->required, r);
}

static void end_history(struct audit_side *s, struct history *h)
{
    s->earlier = h->required;
    digest_restart(h->digest, s->earlier_hash);
    digest_add(h->digest, slice_of(s->earlier_hash, sizeof(s->earlier_hash)));
    h->has_grown = false;
}

static void take_marker(struct audit_side *s, struct history *h, const struct audit_record *r)
{
    bool begins_again = s->reader.records == 1 || (audit_record_is_gap(r) && r->from == 0) ||
                        r->at.index < s->end.index;
    s->cluster = r->cluster;
    s->member = r->change.member;
    if (begins_again) {
        if (h->has_grown)
            end_history(s, h);
        s->skipped = s->reader.records;
        s->start = r->at;
        buf_clear(&s->gaps);
    } else if (audit_record_is_gap(r)) {
        buf_append_u64(&s->gaps, r->from);
        buf_append_u64(&s->gaps, r->at.index);
    }
}

static enum rc survey(struct audit_comparison *c, struct audit_side *s, struct err *err)
{
    struct history h = {.digest = digest_begin()};
    struct audit_record r;
    enum rc rc;
    begin_pass(s);
    s->reader.on_flaw = c->on_flaw;
    s->reader.arg = c->arg;
    while ((rc = audit_reader_next(&s->reader, &r, err)) == RC_OK) {
        if (audit_record_is_marker(&r))
            take_marker(s, &h, &r);
        else
            take_change(c, &h, &r);
        s->end = r.at;
    }
    digest_abandon(h.digest);
    buf_fini(&h.text);
    s->records = s->reader.records;
    c->flaws += s->reader.flaws;
    if (rc == RC_END && s->records == 0)
        return err_set(err, RC_INVALID, "%s is empty", s->name);
    return rc == RC_END ? RC_OK : rc;
}

static void compare_earlier(struct audit_comparison *c)
{
    bool agree = true;
    for (size_t i = 1; i < c->n; i++)
        agree &= memcmp(c->sides[i].earlier_hash, c->sides[0].earlier_hash, DIGEST_SHA256_LEN) == 0;
    c->compared += agree && c->n > 1 ? c->sides[0].earlier.n : 0;
    for (size_t i = 0; i < c->n; i++) {
        if (agree)
            c->sides[i].earlier = (struct audit_uncovered){0};
        c->unconfirmed += c->sides[i].earlier.n;
    }
}

/* Read the next change that is compared, if there is one. */
static enum rc advance(struct audit_side *s, struct err *err)
{
    s->is_pending = false;
    while (!s->is_pending && s->reader.records < s->records) {
        enum rc rc = audit_reader_next(&s->reader, &s->record, err);
        if (rc == RC_END)
            return err_set(err, RC_AGAIN, "%s was rotated while it was read; run the command again",
                           s->name);
        if (rc != RC_OK)
            return rc;
        s->is_pending = s->reader.records > s->skipped && !audit_record_is_marker(&s->record);
    }
    return RC_OK;
}

/* Returns AUDIT_ABSENCES if the log should have a line at the position. */
static enum audit_absence absence_of(const struct audit_side *s, struct audit_position at)
{
    if (audit_position_cmp(at, s->start) <= 0)
        return AUDIT_BEFORE_START;
    if (audit_position_cmp(at, s->end) > 0)
        return AUDIT_AFTER_END;
    for (size_t i = 0; i < s->gaps.n; i += 2 * sizeof(uint64_t))
        if (load_u64(s->gaps.p + i) <= at.index &&
            at.index <= load_u64(s->gaps.p + i + sizeof(uint64_t)))
            return AUDIT_IN_GAP;
    return AUDIT_ABSENCES;
}

static void place(struct audit_side *s, const struct audit_record *r, bool required)
{
    s->has = s->is_pending && audit_position_cmp(s->record.at, r->at) == 0;
    enum audit_absence why = s->has ? AUDIT_ABSENCES : absence_of(s, r->at);
    s->covers = why == AUDIT_ABSENCES;
    if (!s->covers && required)
        count(&s->uncovered[why], r);
}

/* One log that has the change in the required period is enough, because a time can be forged. */
static bool is_required_by_any(const struct audit_comparison *c, struct audit_position at)
{
    for (const struct audit_side *s = c->sides; s < c->sides + c->n; s++)
        if (s->is_pending && audit_position_cmp(s->record.at, at) == 0 &&
            is_required(c, &s->record))
            return true;
    return false;
}

/* Compare the position of the line that `first` has. */
static void compare_position(struct audit_comparison *c, const struct audit_side *first)
{
    AUTO(buf_fini) struct buf wanted = {0};
    AUTO(buf_fini) struct buf found = {0};
    size_t covering = 0;
    bool differs = false;
    bool required = is_required_by_any(c, first->record.at);
    (void)without_time(first->record, &wanted);
    for (struct audit_side *s = c->sides; s < c->sides + c->n; s++) {
        place(s, &first->record, required);
        covering += s->covers;
        if (s != first && s->covers)
            differs |= !s->has || !slice_eq(without_time(s->record, &found), buf_slice(&wanted));
    }
    c->compared += covering > 1;
    c->differences += differs;
    c->unconfirmed += required && covering < c->n;
    if (differs)
        c->on_difference(c->arg, c, first->record.at);
}

static const struct audit_side *earliest(const struct audit_comparison *c)
{
    const struct audit_side *first = NULL;
    for (const struct audit_side *s = c->sides; s < c->sides + c->n; s++)
        if (s->is_pending && (!first || audit_position_cmp(s->record.at, first->record.at) < 0))
            first = s;
    return first;
}

static enum rc check_cluster(const struct audit_side *a, const struct audit_side *b,
                             struct err *err)
{
    if (a->cluster == b->cluster || a->cluster == 0 || b->cluster == 0)
        return RC_OK;
    return err_set(err, RC_FOREIGN,
                   "cannot compare the logs of different clusters: %s is from cluster %" PRIx64
                   ", and %s from cluster %" PRIx64,
                   a->name, a->cluster, b->name, b->cluster);
}

enum rc audit_compare(struct audit_comparison *c, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < c->n; i++) {
        rc = survey(c, &c->sides[i], err);
        if (rc == RC_OK)
            rc = check_cluster(&c->sides[0], &c->sides[i], err);
    }
    if (rc == RC_OK)
        compare_earlier(c);
    for (size_t i = 0; rc == RC_OK && i < c->n; i++) {
        begin_pass(&c->sides[i]);
        rc = advance(&c->sides[i], err);
    }
    for (const struct audit_side *first; rc == RC_OK && (first = earliest(c));) {
        compare_position(c, first);
        for (size_t i = 0; rc == RC_OK && i < c->n; i++)
            rc = c->sides[i].has ? advance(&c->sides[i], err) : RC_OK;
    }
    return rc;
}

static bool stat_log(const char *path, struct stat *out)
{
    return (strcmp(path, "-") == 0 ? fstat(STDIN_FILENO, out) : stat(path, out)) == 0;
}

/* Each log is read twice, which a pipe does not allow. */
static enum rc copy_pipe(struct audit_side *s, struct err *err)
{
    struct audit_source from;
    uint8_t piece[1 << 16];
    ssize_t n = -1;
    enum rc rc = audit_source_open(&from, s->name, err);
    if (rc != RC_OK)
        return rc;
    s->copy = tmpfile();
    while (s->copy && (n = read(from.fd, piece, sizeof(piece))) > 0 &&
           fd_write_all(fileno(s->copy), slice_of(piece, (size_t)n)) == RC_OK)
        continue;
    if (n != 0)
        rc = err_set(err, RC_IO, "cannot copy %s to a temporary file: %s", s->name,
                     strerrordesc_np(errno));
    enum rc closed = audit_source_close(&from, s->name, err);
    if (rc != RC_OK || closed != RC_OK)
        return RC_IO;
    AUTO(mem_free_at) char *path = mem_printf("/proc/self/fd/%d", fileno(s->copy));
    audit_names_add(&s->files, path);
    return RC_OK;
}

enum rc audit_side_open(struct audit_comparison *c, size_t i, struct err *err)
{
    struct audit_side *s = &c->sides[i];
    struct stat st;
    struct stat other;
    bool exists = stat_log(s->name, &st);
    for (size_t k = 0; exists && k < i; k++)
        if (stat_log(c->sides[k].name, &other) && other.st_dev == st.st_dev &&
            other.st_ino == st.st_ino)
            return err_set(err, RC_INVALID,
                           "%s and %s are the same file; give the logs of different members",
                           c->sides[k].name, s->name);
    if (strcmp(s->name, "-") == 0 || (exists && (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode))))
        return copy_pipe(s, err);
    audit_source_find(s->name, &s->files);
    return RC_OK;
}
