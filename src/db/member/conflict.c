#include "db/member/conflict.h"

#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/member/advice.h"
#include "db/member/conflict_inner.h"
#include "db/member/inner.h"
#include "db/member/level.h"
#include "db/state/members.h"

#include <stdlib.h>

/* Free an entry in the full table of peers, which can fill up because a peer may claim any ID.
 * Forget and return the non-member that has been silent longest, or NULL if all are members. */
static struct contact *evict(struct conflict *c)
{
    struct contact *oldest = NULL;
    for (size_t i = 0; i < c->n; i++)
        if (!members_find(state_members(c->member->state), c->contacts[i]->id) &&
            (!oldest || c->contacts[i]->heard_ns < oldest->heard_ns))
            oldest = c->contacts[i];
    if (oldest)
        runs_note(&c->runs.now, (struct sighting){.member = oldest->id});
    return oldest;
}

static struct contact *contact_of(struct conflict *c, uint64_t id)
{
    struct contact *p = find_contact(c, id);
    if (p)
        return p;
    if (c->n < ARRAY_LEN(c->contacts))
        p = c->contacts[c->n++] = mem_zalloc(sizeof(*p));
    else if (!(p = evict(c)))
        return NULL;
    *p = (struct contact){.id = id, .heard_ns = env_now_ns(c->member->env)};
    return p;
}

static bool is_copy(const struct conflict *c)
{
    return c->runs.now.witness == c->member->id.member;
}

static bool has_current_run(const struct run_list *runs)
{
    return runs->n > 0 && runs->v[runs->n - 1].last_index == RUN_IS_CURRENT;
}

static bool is_restored(const struct conflict *c)
{
    return c->history.origin > HISTORY_FOUNDED;
}

/* ---- This member's report ---- */

static void add_mark(void *history, const struct wal_entry *e, uint64_t nonce)
{
    history_add(history, (struct history_mark){e->index, e->term, nonce, 0});
}

static void describe(const struct conflict *c, struct lineage *out)
{
    const struct consensus *q = c->member->consensus;
    *out = (struct lineage){.unused = consensus_last_index(q) <= LINEAGE_FOUNDING_ENTRIES &&
                                      !is_restored(c),
                            .lost = has_lost_data(c),
                            .has_leader = consensus_leader(q) != 0,
                            .applied = consensus_applied(q),
                            .applied_term = consensus_applied_term(q),
                            .raise = state_level_mark(c->member->state).mark,
                            .history = c->history,
                            .runs = c->runs.durable.own};
    /* This may be a copy (clone.h). A peer that recorded its run, or its stop, would accuse the
     * original of data loss. */
    if (c->clone.starting) {
        out->runs.n -= has_current_run(&out->runs);
        out->lost = out->lost && !is_copy(c);
    }
    if (c->member->opt.repairs) { /* report no Raft history: it was in the damaged database */
        out->unused = true;
        return;
    }
    /* Report only a durable index, because peers record it as being on this member's disk
     * (note_sighting). */
    const struct wal *wal = c->member->wal;
    if (wal && wal_durable_index(wal) < out->applied) {
        out->applied = wal_durable_index(wal);
        out->applied_term = wal_term(wal, out->applied);
    }
    uint64_t last = c->history.n > 0 ? c->history.marks[c->history.n - 1].index : 0;
    consensus_each_mark(q, last + 1, add_mark, &out->history);
}

static void report_to(struct conflict *c, const struct contact *p, struct lineage *own)
{
    AUTO(buf_fini) struct buf message = {0};
    if (!p->connected || member_support(c->member, p->id).protocol < MEMBER_PROTOCOL_LINEAGE)
        return;
    own->divergence = p->divergence;
    own->seen = runs_sighting(&c->runs.now, p->id);
    buf_append_u8(&message, MEMBER_MESSAGE_LINEAGE);
    lineage_encode(own, &message);
    consensus_send(c->member->consensus, p->id, buf_slice(&message));
}

void conflict_report(struct conflict *c)
{
    struct lineage own;
    describe(c, &own);
    for (size_t i = 0; i < c->n; i++)
        report_to(c, c->contacts[i], &own);
}

bool member_shares_history(const struct member *m, const uint64_t marks[MEMBER_PROOF_MARKS])
{
    struct lineage own;
    describe(m->conflict, &own);
    bool shares = own.raise != 0 && own.raise == marks[2];
    for (size_t i = 0; i < own.history.n; i++)
        shares = shares || own.history.marks[i].nonce == marks[0] ||
                 own.history.marks[i].nonce == marks[1];
    return shares;
}

/* ---- Recording the last seen state of peers ---- */

static void save(struct conflict *c)
{
    c->saved_ns = env_now_ns(c->member->env);
    runs_save(&c->runs);
}

static void on_saved(struct runs *r, enum rc rc)
{
    struct conflict *c = CONTAINER_OF(r, struct conflict, runs);
    if (rc != RC_OK && !c->save_failed)
        log_warn(c->member->env->log, "cluster.runs_not_saved", "directory", STR(r->dir), "why",
                 STR(rc_text(rc)), "effect",
                 STR("this member may fail to detect that another member has lost data"));
    c->save_failed = rc != RC_OK;
    if (rc == RC_OK && c->started)
        conflict_report(c);
}

static bool is_listed(const struct member *m, uint64_t id)
{
    return members_find(state_members(m->state), id) || consensus_has_server(m->consensus, id);
}

/* Return true if the ID is certainly not a member. Until this member has caught up, an unknown ID
 * may belong to a recently added member. */
static bool is_outsider(const struct member *m, uint64_t id)
{
    return member_has_left(m, id) || (m->serving.all && !is_listed(m, id));
}

/* Record the peer's current process start and the highest log index known to be on its disk. If the
 * peer later lacks either, it has lost data (runs.h). A leader also uses the peer's match index,
 * but only up to the commit index, because a later leader may remove uncommitted entries. */
static void note_sighting(struct conflict *c, const struct contact *p)
{
    const struct consensus *q = c->member->consensus;
    const struct run_list *runs = &p->report.runs;
    if (!p->reported || !is_sound(p) || p->report.unused || !has_current_run(runs) ||
        is_outsider(c->member, p->id))
        return;
    struct sighting was = runs_sighting(&c->runs.now, p->id);
    /* While this member repairs its database, it has no member list. Ignore a peer that it has
     * never seen before, which could be a removed member. */
    if (c->member->opt.repairs && was.number == 0)
        return;
    uint64_t match = consensus_match(q, p->id);
    uint64_t index = match < consensus_committed(q) ? match : consensus_committed(q);
    index = index > p->report.applied ? index : p->report.applied;
    struct sighting now = {p->id, runs->first + runs->n - 1, runs->v[runs->n - 1].nonce,
                           index > was.index ? index : was.index};
    runs_note(&c->runs.now, now);
    if (now.number != was.number)
        save(c);
}

static bool has_unsaved_sightings(const struct conflict *c)
{
    const struct runs_record *now = &c->runs.now;
    const struct runs_record *durable = &c->runs.durable;
    for (size_t i = 0; i < now->seen_n; i++)
        if (runs_sighting(durable, now->seen[i].member).index != now->seen[i].index)
            return true;
    return now->seen_n != durable->seen_n;
}

/* ---- Detecting conflicts and data loss ---- */

/* Return true if the peer remembers a process start or a log index of this member that this member
 * has no record of. That suggests that this member has lost data. Only cluster members are
 * believed. A joining member has no member list yet, so it believes any peer. */
static bool has_seen_more(const struct conflict *c, const struct contact *p)
{
    bool member = state_members(c->member->state)->n == 0 || is_listed(c->member, p->id);
    if (c->member->opt.repairs) /* the member list is lost, so trust only peers seen before */
        member = !p->lost && runs_sighting(&c->runs.now, p->id).number != 0;
    return member && p->reported && !run_list_contains(&c->runs.durable.own, p->report.seen);
}

/* Return true if this member was restored from a snapshot, but the peer is from the old cluster.
 * moat 0.2 has no history ID to compare, so test whether the peer remembers this member, which has
 * never seen the peer. If this counted as data loss, the restored members would stop. */
static bool predates_restore(const struct conflict *c, const struct contact *p)
{
    return is_restored(c) && p->report.history.origin == HISTORY_UNKNOWN && has_seen_more(c, p) &&
           runs_sighting(&c->runs.now, p->id).number == 0;
}

static enum divergence find_divergence(const struct conflict *c, const struct contact *p,
                                       const struct lineage *own)
{
    const struct consensus *q = c->member->consensus;
    const struct lineage *other = &p->report;
    if (predates_restore(c, p))
        return DIVERGENCE_ORIGIN;
    bool agrees = !p->log_differs;
    if (p->reported && !own->unused && !other->unused) {
        enum divergence d = lineage_compare(own, other);
        if (d != DIVERGENCE_NONE)
            return d;
        agrees = agrees && consensus_term_matches(q, other->applied, other->applied_term) &&
                 !unmarked_contradicts(&c->member->unmarked, other);
    }
    return agrees ? DIVERGENCE_NONE : DIVERGENCE_LOG;
}

static void advise(const struct conflict *c, const struct contact *p, struct err *out)
{
    if (divergence_of(p) != DIVERGENCE_NONE)
        advise_divergence(out, &c->member->opt, c->member->id.member, p->id, divergence_of(p),
                          is_restored(c));
    else
        advise_peer_loss(out, &c->member->opt, p->id);
}

static void advise_self(const struct conflict *c, struct err *out)
{
    const struct member *m = c->member;
    enum loss loss = LOSS_OLDER;
    if (is_copy(c)) {
        advise_copy(out, m->id.member);
        return;
    }
    /* On its first start, a data directory is empty or restored, never an outdated copy. */
    bool first_run = c->runs.now.own.first + c->runs.now.own.n <= 2;
    if (first_run || c->runs.now.seen_n == 0 ||
        consensus_last_index(m->consensus) <= LINEAGE_FOUNDING_ENTRIES)
        loss = is_restored(c) ? LOSS_RESTORED : LOSS_EMPTY;
    advise_own_loss(out, &m->opt, m->id.member, c->runs.now.witness, loss);
}

static void on_stopping(struct timer *t)
{
    struct conflict *c = CONTAINER_OF(t, struct conflict, stopping);
    c->stop(c->member, RC_FOREIGN, c->warning.text);
}

/* Record that this member has lost data, and schedule its shutdown. The fact is saved to disk,
 * because after a restart this member may reach only peers that cannot detect the loss. */
static void admit_loss(struct conflict *c, uint64_t witness)
{
    struct member *m = c->member;
    bool alone = consensus_quorum(m->consensus).voters == 1; /* a sole voter must stop at once */
    c->runs.now.witness = witness;
    c->isolated = c->blocked = true;
    c->warning = (struct err){0};
    advise_self(c, &c->warning);
    log_error(m->env->log, is_copy(c) ? "cluster.member_copied" : "cluster.data_lost", "member-id",
              HEX64(m->id.member), "what", STR(c->warning.text));
    save(c);
    env_after(m->env, &c->stopping, alone ? 0 : CONFLICT_STOP_MS * (uint64_t)NS_PER_MS);
}

void conflict_stop_copy(struct conflict *c)
{
    if (!is_copy(c))
        admit_loss(c, c->member->id.member);
}

/* Check one peer for a diverged history or data loss. Returns true if the divergence has changed,
 * so that the peer must be notified. */
static bool check_contact(struct conflict *c, struct contact *p, const struct lineage *own)
{
    enum divergence was = p->divergence;
    p->divergence = find_divergence(c, p, own);
    if (p->reported || p->log_shrank)
        p->lost = p->log_shrank || p->report.lost ||
                  !run_list_contains(&p->report.runs, runs_sighting(&c->runs.now, p->id));
    p->rival = divergence_of(p) != DIVERGENCE_NONE &&
               (p->rival || (p->report.has_leader && p->lost == has_seen_more(c, p)));
    if (!is_sound(p) && !p->logged) {
        struct err what = {0};
        advise(c, p, &what);
        log_error(c->member->env->log,
                  divergence_of(p) ? "cluster.history_conflict" : "cluster.data_lost", "member-id",
                  HEX64(p->id), "what", STR(what.text));
    }
    p->logged = !is_sound(p) || (p->logged && !p->reported);
    if (divergence_of(p) == DIVERGENCE_NONE && has_seen_more(c, p))
        admit_loss(c, p->id);
    return p->divergence != was;
}

/* Return true if a conflict with this peer must stop this member from serving, even with a quorum.
 * If the peer remembers a state of this member that this member lacks, the peer has the original
 * Raft history. This member then stops in two cases. First, the peer also has a quorum: two
 * histories must not both be served. Second, this member's history began when members with no data
 * bootstrapped the cluster again: unlike a restore, that was not the operator's choice.
 * This member also stops for a rival (see struct contact). */
static bool yields_to(const struct conflict *c, const struct contact *p)
{
    bool founded_again =
        c->history.origin == HISTORY_FOUNDED && runs_sighting(&c->runs.now, p->id).number == 0;
    return p->rival || (has_seen_more(c, p) && (p->report.has_leader || founded_again));
}

static void update_status(struct conflict *c)
{
    const struct member *m = c->member;
    const struct members *ms = state_members(m->state);
    struct consensus_quorum majority = consensus_quorum(m->consensus);
    size_t excluded = 0;
    c->isolated = false;
    c->warning = (struct err){0};
    for (size_t i = 0; i < c->n; i++) {
        const struct contact *p = c->contacts[i];
        const struct pb_member *noted = members_find(ms, p->id);
        bool silent = env_now_ns(m->env) - p->heard_ns > CONFLICT_SILENT_MS * (uint64_t)NS_PER_MS;
        if (is_sound(p) || (silent && (divergence_of(p) != DIVERGENCE_NONE || !noted)))
            continue;
        advise(c, p, &c->warning);
        excluded += consensus_is_voter(m->consensus, p->id);
        c->isolated = c->isolated || yields_to(c, p);
    }
    c->blocked = c->isolated || (excluded > 0 && excluded + majority.needed > majority.voters);
}

static bool check_all(struct conflict *c)
{
    struct lineage own;
    bool changed = false;
    if (has_lost_data(c))
        return false;
    describe(c, &own);
    for (size_t i = 0; i < c->n && !has_lost_data(c); i++)
        changed = check_contact(c, c->contacts[i], &own) || changed;
    if (has_lost_data(c))
        return true;
    update_status(c);
    return changed;
}

/* ---- Periodic work ---- */

static void forget_former_members(struct conflict *c)
{
    const struct member *m = c->member;
    size_t seen_n = c->runs.now.seen_n;
    for (size_t i = seen_n; i-- > 0;)
        if (is_outsider(m, c->runs.now.seen[i].member))
            runs_note(&c->runs.now, (struct sighting){.member = c->runs.now.seen[i].member});
    if (c->runs.now.seen_n < seen_n) /* a later repair must not fetch from a removed member */
        save(c);
    for (size_t i = c->n; i-- > 0;) {
        struct contact *p = c->contacts[i];
        if (p->connected || !member_has_left(m, p->id))
            continue;
        c->contacts[i] = c->contacts[--c->n];
        free(p);
    }
}

static void on_tick(struct timer *t)
{
    struct conflict *c = CONTAINER_OF(t, struct conflict, tick);
    struct env *env = c->member->env;
    forget_former_members(c);
    (void)check_all(c);
    for (size_t i = 0; i < c->n && !has_lost_data(c); i++)
        note_sighting(c, c->contacts[i]);
    bool due = env_now_ns(env) - c->saved_ns >= CONFLICT_SAVE_MS * (uint64_t)NS_PER_MS;
    if (c->save_failed || (due && has_unsaved_sightings(c)))
        save(c);
    conflict_report(c);
    if (c->n > 0)
        env_after(env, t, CONFLICT_REPORT_MS * (uint64_t)NS_PER_MS);
}

/* Return the record for a peer. For the first peer, also start the timer for history reports, and
 * record on disk that this process has started (runs.h). A lone member needs neither. */
static struct contact *meet(struct conflict *c, uint64_t id)
{
    if (!timer_active(&c->tick))
        env_after(c->member->env, &c->tick, CONFLICT_REPORT_MS * (uint64_t)NS_PER_MS);
    if (c->n == 0 && !has_current_run(&c->runs.durable.own))
        save(c);
    return contact_of(c, id);
}

/* ---- Events ---- */

void conflict_applied(struct conflict *c, const struct wal_entry *e)
{
    uint64_t nonce = consensus_mark_of(e);
    /* Detect the entry with which a new cluster's history begins: entry 1 of term 1, or the entry
     * with which moat takes over from etcd. A restored log begins in a later term, so it does not
     * match. */
    bool founding = c->member->delegate ? e->index == state_level_mark(c->member->state).index
                                        : e->index == 1 && e->term == 1;
    if (nonce == 0 && !founding)
        return;
    if (founding)
        c->history.origin = HISTORY_FOUNDED;
    else
        history_add(&c->history,
                    (struct history_mark){e->index, e->term, nonce,
                                          consensus_applied_term(c->member->consensus)});
    history_store(c->member->state, &c->history);
}

void conflict_marked(struct conflict *c)
{
    if (!c->started || c->n == 0)
        return;
    (void)check_all(c);
    conflict_report(c);
}

void conflict_found(struct conflict *c, uint64_t id, enum consensus_conflict kind)
{
    struct contact *p = meet(c, id);
    if (!p)
        return;
    p->heard_ns = env_now_ns(c->member->env);
    p->log_differs = p->log_differs || kind == CONSENSUS_LOG_DIFFERS;
    p->log_shrank = p->log_shrank || kind == CONSENSUS_LOG_SHRANK;
    if (check_all(c))
        conflict_report(c);
}

void conflict_connected(struct conflict *c, uint64_t to, bool up)
{
    struct contact *p = up ? meet(c, to) : find_contact(c, to);
    struct lineage own;
    if (!p)
        return;
    p->connected = up;
    describe(c, &own);
    report_to(c, p, &own);
}

/* Forget any earlier conflict with a peer when it reconnects. It may now run a release that sends
 * no history reports, so it could never show that the conflict is resolved, and would be ignored
 * forever. */
void conflict_accepted(struct conflict *c, uint64_t from)
{
    struct contact *p = meet(c, from);
    if (!p)
        return;
    note_sighting(c, p);
    *p = (struct contact){.id = from,
                          .connected = p->connected,
                          .heard_ns = env_now_ns(c->member->env),
                          .logged = p->logged,
                          .clone.defended_ns = p->clone.defended_ns};
}

enum rc conflict_receive(struct conflict *c, uint64_t from, struct slice body)
{
    struct contact *p = meet(c, from);
    struct lineage report = {0};
    if (lineage_decode(body, &report) != RC_OK)
        return RC_MALFORMED;
    if (!p)
        return RC_LIMIT;
    p->report = report;
    p->reported = true;
    p->heard_ns = env_now_ns(c->member->env);
    if (check_all(c))
        conflict_report(c);
    if (!has_lost_data(c))
        note_sighting(c, p);
    return RC_OK;
}

bool conflict_admits(const struct conflict *c, uint64_t from)
{
    struct contact *p = find_contact(c, from);
    if (!p || is_sound(p))
        return !c->isolated && !c->clone.starting;
    p->heard_ns = env_now_ns(c->member->env);
    return false;
}

/* ---- Start and stop ---- */

struct conflict *conflict_new(struct member *m, bool restored,
                              void (*stop)(struct member *m, enum rc rc, const char *sentence))
{
    struct conflict *c = mem_zalloc(sizeof(*c));
    c->member = m;
    c->stop = stop;
    c->runs.on_saved = on_saved;
    c->tick.fire = on_tick;
    c->stopping.fire = on_stopping;
    if (!restored) {
        history_load(m->storage, &c->history);
        return c;
    }
    /* A restore begins a new Raft history, whose ID is `origin`. Members restored from the same
     * snapshot need the same ID, so hash the data. A single member just picks a random ID. */
    bool alone = state_members(m->state)->n <= 1;
    c->history.origin = (alone ? rng_u64(m->env->rng) : state_hash(m->state)) | 2;
    history_store(m->state, &c->history);
    return c;
}

bool conflict_lacks_marks(const struct conflict *c, uint64_t applied_term)
{
    return state_members(c->member->state)->n > 1 &&
           unmarked_is_possible(&c->history, applied_term);
}

enum rc conflict_start(struct conflict *c, struct err *err)
{
    struct member *m = c->member;
    enum rc rc = runs_open(&c->runs, m->env, m->opt.log_dir, m->id.member,
                           consensus_last_index(m->consensus), err);
    if (rc != RC_OK)
        return rc;
    bool has_others = state_members(m->state)->n != 1 || m->opt.joins;
    if (has_lost_data(c) && !m->opt.alone && has_others) {
        advise_self(c, err);
        return RC_FOREIGN;
    }
    c->runs.now.witness = 0; /* the operator chose to keep this data, so forget any data loss */
    if (c->runs.durable.own.n > 0)
        save(c);
    c->started = true;
    c->clone.opened_ns = env_now_ns(m->env);
    return RC_OK;
}

void conflict_flush(struct conflict *c)
{
    if (!c || !c->started)
        return;
    for (size_t i = 0; i < c->n && !has_lost_data(c); i++)
        note_sighting(c, c->contacts[i]);
    forget_former_members(c);
    if (has_unsaved_sightings(c))
        save(c);
}

void conflict_halt(struct conflict *c)
{
    if (!c)
        return;
    c->started = false;
    timer_stop(c->member->env->timers, &c->tick);
    timer_stop(c->member->env->timers, &c->stopping);
    timer_stop(c->member->env->timers, &c->clone.review);
}

void conflict_free(struct conflict *c)
{
    if (!c)
        return;
    while (c->runs.busy)
        worker_drain(c->member->env->workers, QUEUE_WAL);
    for (size_t i = 0; i < c->n; i++)
        free(c->contacts[i]);
    free(c);
}
