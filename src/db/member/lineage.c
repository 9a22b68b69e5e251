#include "db/member/lineage.h"

#include "core/base/wr.h"

enum { FLAG_UNUSED = 1, FLAG_LOST = 2, FLAG_HAS_LEADER = 4 };

/* Log index of the first leader's first entry, which follows the two bootstrap entries. */
#define FOUNDING_MARK_INDEX 3u

void lineage_encode(const struct lineage *l, struct buf *out)
{
    buf_append_u8(out, (uint8_t)((l->unused ? FLAG_UNUSED : 0) | (l->lost ? FLAG_LOST : 0) |
                                 (l->has_leader ? FLAG_HAS_LEADER : 0)));
    buf_append_u8(out, (uint8_t)l->divergence);
    buf_append_u64(out, l->applied);
    buf_append_u64(out, l->applied_term);
    buf_append_u64(out, l->raise);
    history_encode(&l->history, out);
    run_list_encode(&l->runs, out);
    buf_append_u64(out, l->seen.number);
    buf_append_u64(out, l->seen.nonce);
    buf_append_u64(out, l->seen.index);
}

enum rc lineage_decode(struct slice in, struct lineage *out)
{
    struct rd r = {.in = in};
    unsigned flags = rd_u8(&r);
    unsigned divergence = rd_u8(&r);
    out->unused = flags & FLAG_UNUSED;
    out->lost = flags & FLAG_LOST;
    out->has_leader = flags & FLAG_HAS_LEADER;
    out->divergence = divergence > DIVERGENCE_LOG ? DIVERGENCE_LOG : (enum divergence)divergence;
    out->applied = rd_u64(&r);
    out->applied_term = rd_u64(&r);
    out->raise = rd_u64(&r);
    history_decode(&r, &out->history);
    run_list_decode(&r, &out->runs);
    out->seen.number = rd_u64(&r);
    out->seen.nonce = rd_u64(&r);
    out->seen.index = rd_u64(&r);
    return rd_done(&r);
}

/* Return true if two term marks cannot come from the same Raft log. A mark is the random number
 * that a leader puts in the first entry of its term. A term has only one leader, so different marks
 * for one term always conflict. Different marks at one index conflict only if both are applied,
 * because an uncommitted entry can be overwritten. */
static bool contradict(const struct history_mark *a, const struct history_mark *b, bool applied)
{
    bool same = a->index == b->index && a->term == b->term && a->nonce == b->nonce;
    return !same && (a->term == b->term || (applied && a->index == b->index));
}

struct position {
    uint64_t index;
    uint64_t term;
};

#define POSITIONS_MAX (2 * HISTORY_MARKS_MAX + 1)

/* List the index and term of the first and last applied entry of each term, for the terms whose
 * start the report records. Returns the count. */
static size_t list_positions(const struct lineage *l, struct position out[POSITIONS_MAX])
{
    size_t n = 0;
    out[n++] = (struct position){l->applied, l->applied_term};
    for (size_t i = 0; i < l->history.n && l->history.marks[i].index <= l->applied; i++) {
        const struct history_mark *mark = &l->history.marks[i];
        out[n++] = (struct position){mark->index, mark->term};
        if (mark->previous_term != 0)
            out[n++] = (struct position){mark->index - 1, mark->previous_term};
    }
    return n;
}

/* Return true if both members' applied entries can belong to one log, in which terms never decrease
 * as the index increases. */
static bool fit_one_log(const struct lineage *a, const struct lineage *b)
{
    struct position x[POSITIONS_MAX];
    struct position y[POSITIONS_MAX];
    size_t x_n = list_positions(a, x);
    size_t y_n = list_positions(b, y);
    for (const struct position *p = x; p < x + x_n; p++)
        for (const struct position *q = y; q < y + y_n; q++)
            if ((p->index <= q->index && p->term > q->term) ||
                (q->index <= p->index && q->term > p->term))
                return false;
    return true;
}

enum divergence lineage_compare(const struct lineage *a, const struct lineage *b)
{
    const struct history *x = &a->history;
    const struct history *y = &b->history;
    if (a->unused || b->unused)
        return DIVERGENCE_NONE;
    if (x->origin != HISTORY_UNKNOWN && y->origin != HISTORY_UNKNOWN && x->origin != y->origin)
        return DIVERGENCE_ORIGIN;
    for (const struct history_mark *p = x->marks; p < x->marks + x->n; p++)
        for (const struct history_mark *q = y->marks; q < y->marks + y->n; q++)
            if (contradict(p, q, p->index <= a->applied && q->index <= b->applied))
                return p->index == FOUNDING_MARK_INDEX ? DIVERGENCE_FOUNDING : DIVERGENCE_LOG;
    if (!fit_one_log(a, b))
        return DIVERGENCE_LOG;
    return a->raise != 0 && b->raise != 0 && a->raise != b->raise ? DIVERGENCE_FOUNDING
                                                                  : DIVERGENCE_NONE;
}
