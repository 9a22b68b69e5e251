#include "db/raft/progress.h"

#include "core/base/frames.h"
#include "core/base/mem.h"

#include <stdlib.h>

#define PLAIN_KEEP_BYTES (64u << 10) /* a larger buffer is freed after a burst */

static struct link *find(const struct quorum *q, uint64_t id)
{
    for (size_t i = 0; i < q->link_n; i++)
        if (q->links[i]->id == id)
            return q->links[i];
    return NULL;
}

static void wake(struct link *l)
{
    l->quorum->opt.wake(l->quorum->opt.arg, l->id);
}

bool link_is_up(const struct quorum *q, uint64_t id)
{
    const struct link *l = find(q, id);
    return l && l->up;
}

static bool is_empty(const struct link *l)
{
    return l->append_n == 0 && l->plain_at == l->plain.n;
}

static void forget(struct link *l)
{
    buf_fini(&l->plain);
    l->plain_at = l->append_n = 0;
    l->older = l->newer = (struct load){0};
    l->term = l->sent = l->sent_term = l->fed = l->told = 0;
    l->knock = false;
}

/* Nobody is connected any more. */
static void discard(struct link *l)
{
    struct quorum *q = l->quorum;
    size_t at = 0;
    while (q->links[at] != l)
        at++;
    q->links[at] = q->links[--q->link_n];
    wal_read_fini(&l->fetch.read);
    forget(l);
    free(l->appends);
    free(l);
}

/* ---- In ---- */

static void queue_append(struct link *l, const struct raft_append_entries *a)
{
    size_t after = l->plain.n - l->plain_at;
    for (size_t i = 0; i < l->append_n; i++)
        after -= l->appends[i].after;
    if (l->append_n == l->append_cap) {
        l->append_cap = l->append_cap ? l->append_cap * 2 : 8;
        l->appends = mem_realloc(l->appends, l->append_cap * sizeof(*l->appends));
    }
    l->appends[l->append_n++] = (struct append){.term = a->term,
                                                .prev = a->prev_log_index,
                                                .prev_term = a->prev_log_term,
                                                .n = a->n_entries,
                                                .after = after};
}

/* What was sent counts for the term in which it was sent: later nobody confirms it. */
static void note_sent(struct link *l, uint64_t term, uint64_t index, uint64_t index_term)
{
    if (l->term != term) {
        l->told = l->fed = 0;
        l->older = l->newer = (struct load){0};
    }
    l->term = term;
    l->sent = index;
    l->sent_term = index_term;
}

void link_queue(struct quorum *q, const struct raft_message *m)
{
    struct link *l = find(q, m->server_id);
    const struct raft_append_entries *a = &m->append_entries;
    if (!l || !l->up) {
        if (m->type == RAFT_APPEND_ENTRIES)
            traffic_lost(&q->traffic, m->server_id, env_now_ns(q->env));
        return;
    }
    if (m->type == RAFT_APPEND_ENTRIES && a->n_entries > 0) {
        queue_append(l, a);
        if (l->term != a->term)
            note_sent(l, a->term, a->prev_log_index, a->prev_log_term);
        wake(l);
        return;
    }
    if (m->type == RAFT_APPEND_ENTRIES && l->append_n > 0) { /* it would wait behind entries */
        l->knock = true;
        wake(l);
        return;
    }
    if (m->type == RAFT_APPEND_ENTRIES) {
        note_sent(l, a->term, a->prev_log_index, a->prev_log_term);
        l->told = a->leader_commit;
    }
    size_t begun = frame_begin(&l->plain);
    message_encode(m, &l->plain);
    frame_end(&l->plain, begun);
    wake(l);
}

void link_say(struct quorum *q, uint64_t to, struct slice message)
{
    struct link *l = find(q, to);
    if (!l || !l->up)
        return;
    size_t begun = frame_begin(&l->plain);
    buf_append_slice(&l->plain, message);
    frame_end(&l->plain, begun);
    wake(l);
}

void link_say_pair(struct quorum *q, uint64_t to, enum message_kind kind, struct message_pair pair)
{
    struct buf message = {0};
    message_encode_pair(kind, pair, &message);
    link_say(q, to, buf_slice(&message));
    buf_fini(&message);
}

/* ---- How much is on its way ---- */

static void count_sent(struct link *l, uint64_t last, size_t bytes)
{
    struct load *to = l->older.bytes == 0 ? &l->older : &l->newer;
    to->last = last;
    to->bytes += bytes;
}

void link_confirmed(struct quorum *q, uint64_t from, const struct raft_append_entries_result *r)
{
    struct link *l = find(q, from);
    if (!l)
        return;
    bool waits = l->append_n > 0;
    if (r->rejected == 0)
        traffic_confirmed(&q->traffic, from, r->last_log_index, env_now_ns(q->env));
    if (r->rejected > 0) { /* what follows is sent again */
        l->older = l->newer = (struct load){0};
        l->fed = 0;
    } else if (r->last_log_index >= l->older.last) {
        l->older = r->last_log_index >= l->newer.last ? (struct load){0} : l->newer;
        l->newer = (struct load){0};
    }
    if (waits)
        wake(l);
}

/* ---- Entries ---- */

static void fetch_run(struct job *job)
{
    struct fetch *f = CONTAINER_OF(job, struct fetch, job);
    f->rc = wal_read(f->wal, f->first, LINK_APPEND_BYTES, &f->read);
}

static void fetch_done(struct job *job)
{
    struct fetch *f = CONTAINER_OF(job, struct fetch, job);
    struct link *l = CONTAINER_OF(f, struct link, fetch);
    f->busy = false;
    if (l->up)
        wake(l);
    else
        discard(l);
}

static void begin_fetch(struct link *l, uint64_t first)
{
    struct fetch *f = &l->fetch;
    wal_read_fini(&f->read);
    *f = (struct fetch){.job = {.run = fetch_run, .done = fetch_done},
                        .busy = true,
                        .wal = l->quorum->wal,
                        .first = first};
    worker_submit(l->quorum->env->workers, QUEUE_POOL, &f->job);
}

/* Find an entry in memory, or among those that were read. */
static bool get_entry(const struct link *l, uint64_t index, struct wal_entry *out)
{
    const struct quorum *q = l->quorum;
    const struct fetch *f = &l->fetch;
    const struct tail_entry *e = tail_at(&q->tail, index);
    if (e) {
        *out = (struct wal_entry){index, e->term, e->kind, buf_slice(&e->body)};
        return true;
    }
    if (f->busy || f->rc != RC_OK || index < f->first || index - f->first >= f->read.n)
        return false;
    *out = f->read.entries[index - f->first];
    /* Else it was trimmed since, or replaced. */
    return index >= wal_first_index(q->wal) && out->term == wal_term(q->wal, index);
}

/* ---- Out ---- */

static void put_append(struct link *l, enum message_kind kind, const struct append *a, uint64_t n,
                       struct buf *out)
{
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES};
    m.append_entries = (struct raft_append_entries){
        .term = a->term, .prev_log_index = a->prev, .prev_log_term = a->prev_term};
    m.append_entries.leader_commit = raft_commit_index(&l->quorum->raft);
    m.append_entries.n_entries = (unsigned)n;
    size_t at = out->n;
    message_encode(&m, out);
    out->p[at] = (uint8_t)kind;
    l->told = m.append_entries.leader_commit;
}

/* A message without entries, at the point that it has reached. */
static void put_empty(struct link *l, enum message_kind kind, struct buf *out)
{
    const struct append at = {.term = l->term, .prev = l->sent, .prev_term = l->sent_term};
    size_t begun = frame_begin(out);
    put_append(l, kind, &at, 0, out);
    frame_end(out, begun);
}

static void drop_first(struct link *l)
{
    l->append_n--;
    memmove(l->appends, l->appends + 1, l->append_n * sizeof(*l->appends));
}

/* Write out as many of its entries as fit into a message. */
static void put_entries(struct link *l, struct append *a, struct buf *out)
{
    struct wal_entry e;
    uint64_t n = 0;
    size_t bytes = 0;
    while (n < a->n && bytes < LINK_APPEND_BYTES && get_entry(l, a->prev + 1 + n, &e)) {
        bytes += MESSAGE_ENTRY_BYTES + e.body.n;
        n++;
    }
    size_t begun = frame_begin(out);
    put_append(l, MESSAGE_APPEND, a, n, out);
    for (uint64_t i = 0; i < n && get_entry(l, a->prev + 1, &e); i++) {
        message_put_entry(out, &e);
        a->prev = e.index;
        a->prev_term = e.term;
    }
    frame_end(out, begun);
    a->n -= n;
    note_sent(l, a->term, a->prev, a->prev_term);
    l->fed = a->prev;
    count_sent(l, a->prev, bytes);
    traffic_sent(&l->quorum->traffic, l->id, a->prev, out->n - begun, env_now_ns(l->quorum->env));
}

/* The core sends all again that is not confirmed by the next heartbeat. Here nothing gets lost on
 * its way. */
static void skip_fed(const struct link *l, struct append *a)
{
    const struct wal *wal = l->quorum->wal;
    if (l->term != a->term || l->fed <= a->prev)
        return;
    uint64_t n = l->fed - a->prev < a->n ? l->fed - a->prev : a->n;
    if (a->prev + n < wal_first_index(wal))
        return; /* its term is not known any more */
    a->n -= n;
    a->prev += n;
    a->prev_term = wal_term(wal, a->prev);
}

/* False: it must wait. */
static bool emit_append(struct link *l, struct buf *out)
{
    struct append *a = &l->appends[0];
    struct quorum *q = l->quorum;
    struct wal_entry e;
    if (!quorum_is_leader(q) || quorum_term(q) != a->term) {
        drop_first(l);
        return true;
    }
    skip_fed(l, a);
    if (a->n == 0) {
        drop_first(l);
        put_empty(l, MESSAGE_APPEND, out); /* it was a heartbeat, too */
        return true;
    }
    bool full = l->older.bytes + l->newer.bytes >= LINK_WINDOW_BYTES;
    if (!full && get_entry(l, a->prev + 1, &e)) {
        put_entries(l, a, out);
        if (a->n == 0)
            drop_first(l);
        return true;
    }
    if (!full && !l->fetch.busy && l->fetch.first == a->prev + 1 && l->fetch.rc != RC_OK) {
        l->fetch.first = 0;
        drop_first(l); /* trimmed meanwhile: the follower will say what it lacks */
        return true;
    }
    if (!full && !l->fetch.busy)
        begin_fetch(l, a->prev + 1);
    if (l->knock && l->term == a->term)
        put_empty(l, MESSAGE_APPEND, out);
    l->knock = false;
    return false;
}

/* What was said after entries that must wait goes before them: others wait for it, and the
 * follower's sign of life. */
static bool overtake(struct link *l)
{
    for (size_t i = 0; i < l->append_n; i++)
        l->appends[i].after = 0;
    l->appends[0].after = l->plain.n - l->plain_at;
    return l->appends[0].after > 0;
}

static bool emit_next(struct link *l, struct buf *out, size_t max)
{
    size_t plain = l->append_n > 0 ? l->appends[0].after : l->plain.n - l->plain_at;
    size_t n = plain < max ? plain : max;
    if (plain == 0)
        return l->append_n > 0 && (emit_append(l, out) || overtake(l));
    buf_append(out, l->plain.p + l->plain_at, n);
    l->plain_at += n;
    if (l->append_n > 0)
        l->appends[0].after -= n;
    if (l->plain_at == l->plain.n) {
        buf_clear(&l->plain);
        l->plain_at = 0;
        if (l->plain.cap > PLAIN_KEEP_BYTES)
            buf_fini(&l->plain);
    }
    return true;
}

void quorum_emit(struct quorum *q, uint64_t to, struct buf *out, size_t max)
{
    struct link *l = find(q, to);
    size_t end = out->n + max;
    if (!l || !l->up || q->failed || !wal_hard_is_durable(q->wal)) /* R1 */
        return;
    while (out->n < end && emit_next(l, out, end - out->n))
        continue;
    /* Else followers would learn of a commit with the next entries only, or a heartbeat. */
    if (is_empty(l) && quorum_is_leader(q) && l->term == quorum_term(q) && l->sent > 0 &&
        l->told < raft_commit_index(&q->raft))
        put_empty(l, MESSAGE_COMMITTED, out);
}

bool quorum_has_output(const struct quorum *q, uint64_t to)
{
    const struct link *l = find(q, to);
    return l && l->up && !q->failed && !is_empty(l) && wal_hard_is_durable(q->wal);
}

/* ---- Connections ---- */

static struct link *make(struct quorum *q, uint64_t id)
{
    struct link *l = mem_zalloc(sizeof(*l));
    if (q->link_n == q->link_cap) {
        q->link_cap = q->link_cap ? q->link_cap * 2 : 8;
        q->links = mem_realloc(q->links, q->link_cap * sizeof(struct link *));
    }
    *l = (struct link){.quorum = q, .id = id};
    q->links[q->link_n++] = l;
    return l;
}

void quorum_connected(struct quorum *q, uint64_t to, bool up)
{
    struct link *l = find(q, to);
    if (!l && !up)
        return;
    if (!l)
        l = make(q, to);
    forget(l);
    l->up = up;
    if (!up && !l->fetch.busy) /* else fetch_done does it */
        discard(l);
    driver_linked(q);
}

bool quorum_is_connected(const struct quorum *q, uint64_t to)
{
    return link_is_up(q, to);
}

void quorum_accepted(struct quorum *q, uint64_t from)
{
    (void)from;
    driver_linked(q);
}

void links_wake(struct quorum *q)
{
    for (size_t i = 0; i < q->link_n; i++)
        if (q->links[i]->up)
            wake(q->links[i]);
}

void links_free(struct quorum *q)
{
    for (size_t i = 0; i < q->link_n; i++)
        q->links[i]->up = false;
    while (q->link_n > 0)
        if (q->links[0]->fetch.busy)
            worker_drain(q->env->workers, QUEUE_POOL);
        else
            discard(q->links[0]);
    free(q->links);
}
