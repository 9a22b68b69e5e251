#include "peer/inlet.h"

#include "base/mem.h"
#include "member/level.h"
#include "peer/identity.h"
#include "state/members.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct inlet {
    struct layer layer;
    struct list link; /* in peers.inlets */
    struct peers *peers;
    struct slice address;
    struct x509_st *certificate; /* NULL: none was shown */
    uint64_t from;               /* 0: it has not said who it is */
    bool bound;                  /* its certificate was judged by its member's record */
    bool for_state;              /* as its hello says */
    bool over;                   /* refused, or replaced: nothing of it counts any more */
    struct timer deadline;       /* for its hello */
    struct frames in;
    struct buf out;
};

static struct inlet *of(struct layer *l)
{
    return CONTAINER_OF(l, struct inlet, layer);
}

static void end(struct inlet *i)
{
    i->over = true;
    fetch_disconnected(i->peers->fetch, i);
    i->layer.below->finish(i->layer.below);
}

/* ---- Hello ---- */

/* Why we cannot talk; why is a sentence then. */
static enum peer_refusal judge(const struct inlet *i, const struct peer_hello *h, struct err *why)
{
    const struct peers *p = i->peers;
    const struct peers_options *opt = &p->opt;
    bool removed = member_has_left(opt->member, h->from);
    if (peer_version(h) == 0)
        err_set(why, RC_VERSION,
                "it speaks versions %u to %u of the protocol between members, this member %u to "
                "%u: upgrade one version after the other",
                h->oldest, h->newest, PEER_VERSION_OLDEST, PEER_VERSION_NEWEST);
    else if (removed && h->cluster != opt->cluster)
        err_set(why, RC_FOREIGN,
                "member %" PRIx64 " belongs to a cluster that lost its majority; this one, %" PRIx64
                ", has gone on without it (moat recover)",
                h->from, opt->cluster);
    else if (removed)
        err_set(why, RC_FOREIGN, "member %" PRIx64 " was removed from the cluster", h->from);
    else if (h->cluster != opt->cluster)
        err_set(why, RC_FOREIGN,
                "cluster ID mismatch: it belongs to cluster %" PRIx64 ", this member to %" PRIx64
                "; compare --initial-cluster and --initial-cluster-token, with which each began",
                h->cluster, opt->cluster);
    else if (h->to != opt->self)
        err_set(why, RC_FOREIGN,
                "it looks for member %" PRIx64 ", and this is %" PRIx64
                ": two members have the same address, or one has lost its data and began anew",
                h->to, opt->self);
    else if (h->from == opt->self)
        err_set(why, RC_FOREIGN, "it says that it is member %" PRIx64 ", as this one is", h->from);
    if (removed)
        return PEER_REMOVED;
    return why->rc == RC_OK && identity_judge(p, h->from, i->certificate, why) == RC_OK &&
                   member_check_support(opt->member, h->from, h->level, why) == RC_OK
               ? PEER_TAKEN
               : PEER_REFUSED;
}

/* Of each member only the newest connection for each purpose counts. */
static void replace(struct inlet *by)
{
    list_each (item, &by->peers->inlets) {
        struct inlet *i = CONTAINER_OF(item, struct inlet, link);
        if (i != by && i->from == by->from && i->for_state == by->for_state && !i->over)
            end(i);
    }
}

/* It comes back every second, as long as nobody mends it. */
static void log_refusal(struct inlet *i, uint64_t from, const char *why)
{
    struct peers *p = i->peers;
    if (strcmp(p->refusal, why) == 0)
        return;
    snprintf(p->refusal, sizeof(p->refusal), "%s", why);
    log_warn(p->env->log, "peer.refused", "remote-peer-id", HEX64(from), "address",
             BYTES(i->address), "why", STR(why));
}

static bool is_recorded(const struct inlet *i)
{
    return members_find(state_members(member_state(i->peers->opt.member)), i->from);
}

static enum rc take_hello(struct inlet *i, struct slice message)
{
    struct peers *p = i->peers;
    struct peer_hello h;
    struct err why = {0};
    if (peer_hello_decode(message, &h) != RC_OK)
        return RC_MALFORMED;
    struct peer_answer a = {.refusal = judge(i, &h, &why), .version = peer_version(&h)};
    const struct member_support own = member_support(p->opt.member, p->opt.self);
    a.why = slice_str(why.text);
    a.level = own.level;
    a.founding_level = own.founding;
    peer_answer_encode(&a, &i->out);
    i->layer.below->wake(i->layer.below);
    if (a.refusal != PEER_TAKEN) {
        log_refusal(i, h.from, why.text);
        end(i);
        return RC_OK;
    }
    timer_stop(p->env->timers, &i->deadline);
    i->from = h.from;
    i->bound = is_recorded(i);
    i->for_state = h.for_state;
    replace(i);
    if (i->for_state)
        return RC_OK;
    peers_note_guest(p, h.from, h.urls);
    member_set_support(p->opt.member, h.from,
                       (struct member_support){a.version, h.level, h.founding_level});
    member_accepted(p->opt.member, h.from);
    return RC_OK;
}

/* ---- The layer ---- */

static enum rc answer_ping(struct inlet *i, struct slice message)
{
    if (message.n > PEER_WORD_MAX || i->out.n > INLET_UNREAD_MAX)
        return RC_LIMIT;
    inlet_say(i, message);
    return RC_OK;
}

/* What no leader or candidate needs to say to a member that lags (docs/formats/peer.md). */
static bool is_for_members(struct slice message)
{
    enum { READ = 10, FORWARD = 64, ASK = 66, HASH = 68, HASHED = 69 };
    static const uint8_t kinds[] = {READ, FORWARD, ASK, HASH, HASHED, TRANSFER_ASK};
    return message.n > 0 && memchr(kinds, message.p[0], sizeof(kinds));
}

/* By what is known now; if not, it hears why when it connects again. A connection that is bound
 * outlasts a change of its member's URLs: `member update` comes before the move. */
static bool may_stay(struct inlet *i)
{
    struct err unused = {0};
    if (member_has_left(i->peers->opt.member, i->from))
        return false;
    if (i->bound)
        return true;
    i->bound = is_recorded(i);
    return identity_judge(i->peers, i->from, i->certificate, &unused) == RC_OK;
}

static enum rc take(struct inlet *i, struct slice message)
{
    struct err err = {0};
    if (i->from == 0)
        return take_hello(i, message);
    if (message.n > 0 && message.p[0] == PEER_PING)
        return answer_ping(i, message);
    if (identity_is_stranger(i->peers, i->from)) {
        if (!may_stay(i))
            end(i);
        if (i->over || is_for_members(message))
            return RC_OK;
    }
    if (i->for_state)
        return fetch_receive(i->peers->fetch, i, i->from, message);
    if (message.n > 0 && message.p[0] == TRANSFER_ASK)
        return sources_asked(i->peers, i->from, message);
    enum rc rc = member_receive(i->peers->opt.member, i->from, message, &err);
    if (rc != RC_OK)
        log_error(i->peers->env->log, "peer.not_understood", "remote-peer-id", HEX64(i->from),
                  "why", STR(err.text));
    return rc;
}

static enum rc inlet_feed(struct layer *l, struct slice in)
{
    struct inlet *i = of(l);
    struct slice message;
    if (i->from != 0)
        tally_of(&i->peers->tallies, i->from)->received += in.n;
    enum rc rc = RC_OK;
    while (!i->over) {
        i->in.max = i->from == 0 ? PEER_WORD_MAX : INLET_MESSAGE_MAX;
        rc = frames_next(&i->in, &in, &message);
        if (rc == RC_OK)
            rc = take(i, message);
        if (rc != RC_OK)
            break;
    }
    return rc == RC_AGAIN ? RC_OK : rc;
}

static enum rc inlet_emit(struct layer *l, struct buf *out, size_t max)
{
    struct inlet *i = of(l);
    (void)max;
    buf_append_slice(out, buf_slice(&i->out));
    buf_fini(&i->out);
    return RC_OK;
}

static bool inlet_pending(const struct layer *l)
{
    const struct inlet *i = (const void *)((const char *)l - offsetof(struct inlet, layer));
    return i->out.n > 0;
}

static void inlet_closed(struct layer *l, enum rc why)
{
    struct inlet *i = of(l);
    if (why != RC_END && i->from != 0 && !i->over)
        tally_of(&i->peers->tallies, i->from)->receive_failures++;
    timer_stop(i->peers->env->timers, &i->deadline);
    fetch_disconnected(i->peers->fetch, i);
    list_remove(&i->link);
    frames_fini(&i->in);
    buf_fini(&i->out);
    free(i);
}

static void on_deadline(struct timer *t)
{
    end(CONTAINER_OF(t, struct inlet, deadline));
}

struct layer *inlet_new(struct peers *p, struct slice address, struct x509_st *certificate)
{
    static const struct layer_ops ops = {inlet_feed, inlet_emit, inlet_pending, inlet_closed, NULL};
    struct inlet *i = mem_zalloc(sizeof(*i));
    *i = (struct inlet){
        .layer.ops = &ops, .peers = p, .address = address, .certificate = certificate};
    i->deadline.fire = on_deadline;
    env_after(p->env, &i->deadline, PEER_SILENT_MS * (uint64_t)NS_PER_MS);
    list_add_tail(&p->inlets, &i->link);
    return &i->layer;
}

void inlet_say(struct inlet *i, struct slice message)
{
    size_t begun = frame_begin(&i->out);
    buf_append_slice(&i->out, message);
    frame_end(&i->out, begun);
    i->layer.below->wake(i->layer.below);
}

void inlets_part(struct peers *p)
{
    list_each (item, &p->inlets) {
        struct inlet *i = CONTAINER_OF(item, struct inlet, link);
        if (!i->over && i->from != 0 && !may_stay(i))
            end(i);
    }
}

void inlets_close(struct peers *p)
{
    list_each (item, &p->inlets) {
        struct inlet *i = CONTAINER_OF(item, struct inlet, link);
        if (!i->over)
            end(i);
    }
}
