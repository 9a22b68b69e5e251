#include "server/datadir/recover_reports.h"

#include "core/base/must.h"
#include "db/member/lineage.h"
#include "wire/json_decode.h"
#include "wire/json_encode.h"

#include <inttypes.h>

static void write_json(const struct wire_message *m, const void *message, struct buf *out)
{
    AUTO(buf_fini) struct buf encoded = {0};
    wire_encode(m, message, &encoded);
    enum rc rc = json_encode(m, buf_slice(&encoded), out);
    must(rc == RC_OK); /* the input comes from wire_encode, so it is valid */
    buf_append_u8(out, '\n');
}

void recover_reports_write(const struct pb_recover_report *r, struct buf *out)
{
    write_json(&wire_recover_report, r, out);
}

void recover_reports_write_comparison(const struct pb_recover_comparison *c, struct buf *out)
{
    write_json(&wire_recover_comparison, c, out);
}

enum rc recover_reports_read(struct slice json, struct arena *arena, struct pb_recover_report *out,
                             struct err *err)
{
    AUTO(buf_fini) struct buf encoded = {0};
    char why[JSON_WHY_MAX] = "";
    enum rc rc = json_decode(&wire_recover_report, json, &encoded, why);
    if (rc == RC_OK)
        rc = wire_decode(&wire_recover_report, arena_copy(arena, buf_slice(&encoded)), arena, out);
    if (rc == RC_OK && out->member_id != 0 && out->voters_n <= REPORTS_MAX)
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "the input is not a report from `moat recover report -w json`%s%s",
                   why[0] ? ": " : "", why);
}

/* Decode the report's lineage, which describes the history of the member's data. A report from moat
 * 0.2 has none, and is treated as compatible with any history. */
static struct lineage lineage_of(const struct pb_recover_report *r)
{
    struct lineage l = {0};
    return lineage_decode(r->lineage, &l) == RC_OK ? l : (struct lineage){.unused = true};
}

/* Return true if the member that wrote report `r` has lost data: another member, `witness`, has
 * seen it in a later state than `r` shows. */
static bool has_seen_more(const struct pb_recover_report *witness,
                          const struct pb_recover_report *r)
{
    struct runs_record record;
    if (runs_record_decode(witness->runs, &record) != RC_OK)
        return false;
    struct sighting seen = runs_sighting(&record, r->member_id);
    if (runs_record_decode(r->runs, &record) != RC_OK)
        return false;
    if (record.own.n > 0)
        record.own.v[record.own.n - 1].last_index = r->last_index;
    return !run_list_contains(&record.own, seen);
}

bool recover_reports_has_lost_data(const struct pb_recover_report *r,
                                   const struct pb_recover_report *all, size_t n)
{
    bool lost = lineage_of(r).lost;
    for (size_t i = 0; i < n && !lost; i++)
        lost = has_seen_more(&all[i], r);
    return lost;
}

int recover_reports_order(const struct pb_recover_report *a, const struct pb_recover_report *b)
{
    if (a->last_term != b->last_term)
        return a->last_term < b->last_term ? -1 : 1;
    return (a->last_index > b->last_index) - (a->last_index < b->last_index);
}

static const struct pb_recover_report *find_report(const struct pb_recover_report *v, size_t n,
                                                   uint64_t id)
{
    for (size_t i = 0; i < n; i++)
        if (v[i].member_id == id)
            return &v[i];
    return NULL;
}

/* Fail if the two members' histories have diverged. Terms and indexes then cannot show which member
 * has the right data. */
static enum rc check_history(const struct pb_recover_report *a, const struct pb_recover_report *b,
                             struct err *err)
{
    const struct lineage x = lineage_of(a);
    const struct lineage y = lineage_of(b);
    if (lineage_compare(&x, &y) == DIVERGENCE_NONE)
        return RC_OK;
    return err_set(
        err, RC_FOREIGN,
        "member %" PRIx64 " (revision %" PRId64 ") and member %" PRIx64 " (revision %" PRId64
        ") have different histories, so each may have writes that the other lacks. Decide which "
        "data to keep, and compare only the reports of the members that have it; for a single "
        "member, run "
        "`moat recover take` there without reports",
        a->member_id, a->revision, b->member_id, b->revision);
}

static enum rc check_reports(const struct pb_recover_report *v, size_t n, struct err *err)
{
    for (size_t i = 1; i < n; i++) {
        if (v[i].cluster_id != v[0].cluster_id)
            return err_set(err, RC_FOREIGN,
                           "member %" PRIx64 " belongs to cluster %" PRIx64 ", but member %" PRIx64
                           " belongs to cluster %" PRIx64
                           ": compare only reports from the same cluster",
                           v[0].member_id, v[0].cluster_id, v[i].member_id, v[i].cluster_id);
        if (find_report(v, i, v[i].member_id))
            return err_set(err, RC_EXISTS,
                           "there are two reports from member %" PRIx64
                           ": pass only its latest report",
                           v[i].member_id);
        for (size_t k = 0; k < i; k++)
            if (check_history(&v[k], &v[i], err) != RC_OK)
                return RC_FOREIGN;
    }
    return RC_OK;
}

/* Return true if `winner` can become the leader without losing writes of `newest`, the member with
 * the newest log. Even a quorum can lack committed writes: all its members may have been restored
 * from old copies, and their reports do not show that. Starting such a quorum would discard the
 * writes that only `newest` has. */
static bool election_keeps(const struct pb_recover_report *newest,
                           const struct pb_recover_report *winner, bool newest_lost)
{
    return recover_reports_order(winner, newest) == 0 ||
           (!newest_lost && newest->applied_index <= winner->last_index);
}

enum rc recover_reports_compare(const struct pb_recover_report *v, size_t n, struct arena *arena,
                                struct pb_recover_comparison *out, struct err *err)
{
    const struct pb_recover_report *newest = v;
    must(n > 0);
    enum rc rc = check_reports(v, n, err);
    if (rc != RC_OK)
        return rc;
    /* Find the report with the newest log. Include members that have lost data, because they may
     * still be ahead of the others. */
    for (size_t i = 1; i < n; i++) {
        int order = recover_reports_order(&v[i], newest);
        if (order > 0 || (order == 0 && recover_reports_has_lost_data(newest, v, n)))
            newest = &v[i];
    }
    struct pb_recover_comparison c = {.newest = newest->member_id,
                                      .voters = newest->voters_n,
                                      .needed = newest->voters_n / 2 + 1,
                                      .missing = arena_alloc(arena, REPORTS_MAX * sizeof(uint64_t)),
                                      .lacks = arena_zalloc(arena, n * sizeof(*c.lacks))};
    const struct pb_recover_report *winner = NULL;
    for (size_t i = 0; i < newest->voters_n; i++) {
        const struct pb_recover_report *voter = find_report(v, n, newest->voters[i]);
        if (!voter || recover_reports_has_lost_data(voter, v, n)) {
            c.missing[c.missing_n++] = newest->voters[i];
            continue;
        }
        c.reported++;
        winner = !winner || recover_reports_order(voter, winner) > 0 ? voter : winner;
    }
    c.majority = winner && c.reported >= c.needed &&
                 election_keeps(newest, winner, recover_reports_has_lost_data(newest, v, n));
    for (size_t i = 0; i < n; i++) /* all timestamps are in UTC, so they compare as text */
        if (slice_cmp(v[i].applied_at, c.agreed_at) > 0)
            c.agreed_at = v[i].applied_at;
    for (size_t i = 0; i < n; i++)
        if (&v[i] != newest)
            c.lacks[c.lacks_n++] =
                (struct pb_recover_lack){.member_id = v[i].member_id,
                                         .entries = (int64_t)(newest->last_index - v[i].last_index),
                                         .revisions = newest->revision - v[i].revision};
    *out = c;
    return RC_OK;
}
