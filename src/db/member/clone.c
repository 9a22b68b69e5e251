#include "db/member/clone.h"

#include "core/base/compare.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/member/conflict.h"
#include "db/member/conflict_inner.h"
#include "db/member/inner.h"

/* The answer to a challenge. */
enum answer { ANSWER_DEFENDS, ANSWER_YIELDS, ANSWER_STARTS_FIRST };

static uint64_t after_ms(uint64_t ns, unsigned ms)
{
    return ns + ms * (uint64_t)NS_PER_MS;
}

/* ---- The member that receives a hello ---- */

/* A running server cannot be waiting to return if this member has never seen one. */
static bool awaits_running_server(const struct conflict *c, const struct clone_hello *hello)
{
    return hello->starting && runs_sighting(&c->runs.now, hello->from).number != 0 &&
           env_now_ns(c->member->env) < after_ms(c->clone.opened_ns, CLONE_RETURN_MS);
}

/* The same instance opens a second connection only after it has given up the first, for example
 * because its NAT has changed its address. */
static bool is_silent(const struct clone_hello *hello, const struct clone_connection *first,
                      uint64_t now_ns)
{
    unsigned silent_ms = hello->instance == first->instance ? CLONE_ANSWER_MS : CLONE_SILENT_MS;
    return now_ns >= after_ms(hello->arrived_ns, CLONE_ANSWER_MS) &&
           now_ns >= after_ms(first->heard_ns, silent_ms);
}

/* The challenge carries this member's clock, so that an answer counts only for older hellos. */
static void challenge(struct member *m, const struct clone_hello *hello,
                      const struct clone_connection *first)
{
    AUTO(buf_fini) struct buf message = {0};
    const struct contact *p = find_contact(m->conflict, hello->from);
    bool has_precedence = !hello->starting || hello->instance <= first->instance || (p && p->lost);
    buf_append_u8(&message, CLONE_MESSAGE_CHALLENGE);
    buf_append_u64(&message, env_now_ns(m->env));
    buf_append_u64(&message, hello->instance);
    buf_append_u8(&message, has_precedence);
    /* If it cannot be sent now, the next check repeats it. */
    (void)m->opt.send_back(m->opt.arg, hello->from, buf_slice(&message));
}

enum clone_verdict clone_check(struct member *m, const struct clone_hello *hello,
                               const struct clone_connection *first)
{
    struct contact *p = find_contact(m->conflict, hello->from);
    if (p && p->clone.defended_ns >= hello->arrived_ns)
        return CLONE_IS_COPY;
    if (awaits_running_server(m->conflict, hello))
        return CLONE_POSTPONED;
    bool has_yielded = p && p->clone.yielded_ns >= hello->arrived_ns;
    if (!first || has_yielded || is_silent(hello, first, env_now_ns(m->env)))
        return CLONE_ACCEPTED;
    challenge(m, hello, first);
    return CLONE_POSTPONED;
}

/* A server that has lost data must not stop the one that has the data. */
static enum rc take_answer(struct member *m, uint64_t from, struct slice body)
{
    struct contact *p = find_contact(m->conflict, from);
    struct rd r = {.in = body};
    uint64_t sent_ns = rd_u64(&r);
    unsigned answer = rd_u8(&r);
    if (rd_done(&r) != RC_OK || answer > ANSWER_STARTS_FIRST || sent_ns > env_now_ns(m->env))
        return RC_MALFORMED;
    if (p && (answer == ANSWER_YIELDS || p->lost))
        p->clone.yielded_ns = sent_ns;
    else if (p && answer == ANSWER_DEFENDS)
        p->clone.defended_ns = sent_ns;
    return RC_OK;
}

/* ---- A starting server ---- */

static struct clone_wait *find_wait(struct clone_state *s, uint64_t id)
{
    for (size_t i = 0; i < s->wait_n; i++)
        if (s->waits[i].id == id)
            return &s->waits[i];
    return NULL;
}

static void wait_for(struct member *m, uint64_t id, enum clone_stage stage, unsigned ms)
{
    struct clone_state *s = &m->conflict->clone;
    struct clone_wait *w = find_wait(s, id);
    if (!w && s->wait_n < ARRAY_LEN(s->waits))
        w = &s->waits[s->wait_n++];
    if (w)
        *w = (struct clone_wait){id, stage, after_ms(env_now_ns(m->env), ms)};
}

/* The waiting begins with the first verdict, because the network may come up long after the
 * server has started. */
static void wait_for_all(struct member *m)
{
    const struct members *ms = state_members(m->state);
    for (size_t i = 0; i < ms->n; i++)
        if (ms->v[i]->m.id != m->id.member)
            wait_for(m, ms->v[i]->m.id, CLONE_AWAITS_VERDICT, CLONE_ANSWER_MS);
    for (size_t i = 0; i < m->conflict->runs.now.seen_n; i++) /* a repair has no member list */
        wait_for(m, m->conflict->runs.now.seen[i].member, CLONE_AWAITS_VERDICT, CLONE_ANSWER_MS);
}

/* Contact was lost before any decision, so the next verdict counts as the first. A member to which
 * this server has given way keeps the connection if the other server has vanished meanwhile, and
 * gives no verdict without a new hello. */
static void begin_again(struct member *m)
{
    struct clone_state *s = &m->conflict->clone;
    size_t n = s->wait_n;
    s->wait_n = 0;
    for (size_t i = 0; i < n; i++)
        if (s->waits[i].stage == CLONE_AWAITS_CHALLENGE)
            m->opt.reconnect(m->opt.arg, s->waits[i].id);
}

void clone_review(struct member *m)
{
    struct conflict *c = m->conflict;
    struct clone_state *s = &c->clone;
    uint64_t until_ns = 0;
    bool is_accepted = false;
    if (!s->starting || s->wait_n == 0 || has_lost_data(c))
        return;
    for (const struct clone_wait *w = s->waits; w < s->waits + s->wait_n; w++) {
        const struct contact *p = find_contact(c, w->id);
        is_accepted = is_accepted || w->stage == CLONE_AWAITS_REPORT;
        if (w->stage != CLONE_AWAITS_REPORT || !p || !p->reported)
            until_ns = max_u64(until_ns, w->until_ns);
    }
    if (until_ns > env_now_ns(m->env)) {
        env_after(m->env, &s->review, until_ns - env_now_ns(m->env));
    } else if (is_accepted) {
        s->starting = false;
        conflict_report(c);
    } else {
        begin_again(m);
    }
}

static void on_review(struct timer *t)
{
    clone_review(CONTAINER_OF(t, struct conflict, clone.review)->member);
}

void clone_begin(struct member *m)
{
    m->conflict->clone.starting = true;
    m->conflict->clone.review.fire = on_review;
}

bool clone_is_starting(const struct member *m)
{
    return m->conflict->clone.starting;
}

bool clone_note_verdict(struct member *m, uint64_t peer, enum clone_verdict verdict)
{
    struct clone_state *s = &m->conflict->clone;
    bool is_first = s->wait_n == 0;
    if (verdict == CLONE_IS_COPY)
        conflict_stop_copy(m->conflict);
    if (verdict == CLONE_IS_COPY || !s->starting)
        return false;
    if (is_first)
        wait_for_all(m);
    const struct clone_wait *w = find_wait(s, peer);
    if (verdict == CLONE_POSTPONED)
        wait_for(m, peer, CLONE_AWAITS_CHALLENGE, CLONE_SILENT_MS);
    else if (!w || w->stage != CLONE_AWAITS_REPORT) /* a link that keeps breaking gets no more */
        wait_for(m, peer, CLONE_AWAITS_REPORT, CLONE_ANSWER_MS);
    clone_review(m);
    return is_first;
}

void clone_note_unreachable(struct member *m, uint64_t peer)
{
    struct clone_wait *w = find_wait(&m->conflict->clone, peer);
    if (!w || w->stage != CLONE_AWAITS_VERDICT)
        return;
    w->until_ns = 0;
    clone_review(m);
}

/* ---- The challenged server ---- */

/* Challenges are repeated, and the list of runs is short, so add one run for each newcomer. */
static void outdate_copy(struct conflict *c, uint64_t instance)
{
    if (instance != c->clone.outdated)
        runs_begin_another(&c->runs);
    c->clone.outdated = instance;
}

static enum answer choose_answer(const struct conflict *c, bool newcomer_has_precedence)
{
    if (has_lost_data(c))
        return ANSWER_YIELDS;
    if (!c->clone.starting)
        return ANSWER_DEFENDS;
    return newcomer_has_precedence ? ANSWER_YIELDS : ANSWER_STARTS_FIRST;
}

static enum rc take_challenge(struct member *m, uint64_t from, struct slice body)
{
    AUTO(buf_fini) struct buf message = {0};
    struct rd r = {.in = body};
    uint64_t sent_ns = rd_u64(&r);
    uint64_t newcomer = rd_u64(&r);
    unsigned has_precedence = rd_u8(&r);
    if (rd_done(&r) != RC_OK || has_precedence > 1)
        return RC_MALFORMED;
    enum answer answer = choose_answer(m->conflict, has_precedence);
    buf_append_u8(&message, CLONE_MESSAGE_ANSWER);
    buf_append_u64(&message, sent_ns);
    buf_append_u8(&message, (uint8_t)answer);
    consensus_send(m->consensus, from, buf_slice(&message));
    if (answer == ANSWER_YIELDS) /* that member will accept the other server instead */
        (void)clone_note_verdict(m, from, CLONE_POSTPONED);
    else if (answer == ANSWER_DEFENDS)
        outdate_copy(m->conflict, newcomer);
    return RC_OK;
}

enum rc clone_receive(struct member *m, uint64_t from, unsigned kind, struct slice body)
{
    return kind == CLONE_MESSAGE_CHALLENGE ? take_challenge(m, from, body)
                                           : take_answer(m, from, body);
}
