#include "server/life/life.h"

#include "core/base/must.h"

/* These events concern one open member, and end with it. */
#define MEMBER_EVENTS (LIFE_DAMAGED | LIFE_REOPEN | LIFE_SWITCHED | LIFE_REBUILD | LIFE_SNAPSHOT)

#define STATE(name) (1u << LIFE_##name)

/* The states that may follow each state. In addition, every state may remain or stop. */
static const unsigned successors[] = {
    [LIFE_STARTING] = STATE(WAITING) | STATE(SWITCHING) | STATE(SERVING) | STATE(REPAIRING),
    [LIFE_WAITING] = STATE(STARTING),
    [LIFE_SWITCHING] = STATE(STARTING) | STATE(SERVING) | STATE(INSTALLING) | STATE(WAITING),
    [LIFE_SERVING] = STATE(REPAIRING) | STATE(INSTALLING) | STATE(WAITING),
    [LIFE_REPAIRING] = STATE(SERVING) | STATE(INSTALLING) | STATE(WAITING),
    [LIFE_INSTALLING] = STATE(SWITCHING) | STATE(SERVING) | STATE(WAITING),
    [LIFE_STOPPING] = 0};

/* ---- Steps that several states share ---- */

static struct life_step keep_running(enum life_state state)
{
    return (struct life_step){.handled = LIFE_EVENTS_ALL, .next = state, .action = LIFE_RUN};
}

static struct life_step stop(unsigned events)
{
    return (struct life_step){.hands_over = !(events & LIFE_EVENTS_FATAL),
                              .close = LIFE_CLOSE_FLUSH,
                              .next = LIFE_STOPPING,
                              .action = LIFE_EXIT};
}

/* With a members file, a server outlives its member, so that the cluster can add it again. */
static struct life_step leave(unsigned events)
{
    return (struct life_step){.close = LIFE_CLOSE_ABORT,
                              .handled = LIFE_EVENTS_ALL & ~(unsigned)(LIFE_FAILED | LIFE_STOP),
                              .next = LIFE_WAITING,
                              .action = LIFE_LEAVE,
                              .waits_as = events & LIFE_LOST_DATA ? SERVER_LOST
                                          : events & LIFE_FOREIGN ? SERVER_BLOCKED
                                                                  : SERVER_REMOVED};
}

static struct life_step open_member(const struct life_facts *f)
{
    bool switches = f->switching != LIFE_SWITCH_NONE;
    return (struct life_step){.handled = MEMBER_EVENTS,
                              .next = switches ? LIFE_SWITCHING : LIFE_SERVING,
                              .action = LIFE_OPEN,
                              .reconciles = f->has_members_file};
}

/* No peer connects to a member that was removed, and a member without a database knows no peers.
 * Only the reconciler can then find out that the repair will never end. */
static struct life_step repair(const struct life_facts *f, enum life_close close)
{
    return (struct life_step){.hands_over = close != LIFE_CLOSE_NONE,
                              .close = close,
                              .handled = MEMBER_EVENTS,
                              .next = LIFE_REPAIRING,
                              .action = LIFE_REPAIR,
                              .reconciles = f->has_members_file};
}

/* While the snapshot was sent, another leader may have supplied the missing entries. The member
 * has acknowledged those, so an older snapshot must not replace them. */
static struct life_step install(enum life_state state, const struct life_facts *f)
{
    if (!f->needs_snapshot)
        return (struct life_step){.handled = LIFE_SNAPSHOT, .next = state, .action = LIFE_DECLINE};
    return (struct life_step){.close = LIFE_CLOSE_ABORT,
                              .handled = MEMBER_EVENTS,
                              .next = LIFE_INSTALLING,
                              .action = LIFE_INSTALL};
}

/* Prepare etcd's directory for the next open. After the takeover, only moat's files matter: the
 * switch ends, and any damage remains for an ordinary repair. */
static struct life_step reopen_switching(const struct life_facts *f, unsigned events,
                                         enum life_close close)
{
    struct life_step step = {.close = close, .handled = MEMBER_EVENTS, .next = LIFE_STARTING};
    if (f->switching == LIFE_SWITCH_TAKEN_OVER) {
        step.action = LIFE_END_SWITCH;
        step.handled &= ~(unsigned)LIFE_DAMAGED;
    } else if (!(events & LIFE_DAMAGED)) {
        step.action = LIFE_REREAD_ETCD;
    } else {
        step.action = f->switching == LIFE_SWITCH_CACHED ? LIFE_DISCARD_CACHE : LIFE_GIVE_UP;
    }
    return step;
}

/* ---- The states ---- */

static struct life_step after_starting(unsigned events, const struct life_facts *f)
{
    if (f->has_members_file && f->empty)
        return keep_running(LIFE_WAITING);
    if (!(events & LIFE_DAMAGED))
        return open_member(f);
    if (f->switching != LIFE_SWITCH_NONE)
        return reopen_switching(f, events, LIFE_CLOSE_NONE);
    return repair(f, LIFE_CLOSE_NONE);
}

static struct life_step after_waiting(unsigned events)
{
    struct life_step step = keep_running(LIFE_WAITING);
    if (events & LIFE_ADMITTED) {
        step.next = LIFE_STARTING;
        step.action = LIFE_ADOPT;
    } else if (events & LIFE_INVITED) {
        step.action = LIFE_RETIRE;
    }
    return step;
}

static struct life_step after_switching(unsigned events, const struct life_facts *f)
{
    if (events & (LIFE_DAMAGED | LIFE_REOPEN))
        return reopen_switching(f, events, LIFE_CLOSE_FLUSH);
    if (events & LIFE_SWITCHED)
        return (struct life_step){
            .handled = LIFE_SWITCHED, .next = LIFE_SERVING, .action = LIFE_END_SWITCH};
    return events & LIFE_SNAPSHOT ? install(LIFE_SWITCHING, f) : keep_running(LIFE_SWITCHING);
}

/* Damage comes before a snapshot, so that it is reported, and the damaged file is kept. */
static struct life_step after_serving(unsigned events, const struct life_facts *f)
{
    if (events & LIFE_DAMAGED)
        return repair(f, LIFE_CLOSE_ABORT);
    return events & LIFE_SNAPSHOT ? install(LIFE_SERVING, f) : keep_running(LIFE_SERVING);
}

static struct life_step after_repairing(unsigned events, const struct life_facts *f)
{
    if (events & LIFE_REBUILD)
        return (struct life_step){.close = LIFE_CLOSE_ABORT,
                                  .handled = MEMBER_EVENTS,
                                  .next = LIFE_SERVING,
                                  .action = LIFE_OPEN,
                                  .reconciles = f->has_members_file};
    return events & LIFE_SNAPSHOT ? install(LIFE_REPAIRING, f) : keep_running(LIFE_REPAIRING);
}

static struct life_step decide(enum life_state state, unsigned events, const struct life_facts *f)
{
    bool is_unusable = events & (LIFE_LOST_DATA | LIFE_FOREIGN | LIFE_REMOVED);
    if (events & (LIFE_FAILED | LIFE_STOP))
        return stop(events);
    if (is_unusable && state != LIFE_WAITING && state != LIFE_STOPPING)
        return f->has_members_file ? leave(events) : stop(events);
    switch (state) {
    case LIFE_STARTING:
        return after_starting(events, f);
    case LIFE_WAITING:
        return after_waiting(events);
    case LIFE_SWITCHING:
        return after_switching(events, f);
    case LIFE_SERVING:
        return after_serving(events, f);
    case LIFE_REPAIRING:
        return after_repairing(events, f);
    case LIFE_INSTALLING:
        return open_member(f);
    case LIFE_STOPPING:
        break;
    }
    return stop(events);
}

struct life_step life_next(enum life_state state, unsigned events, const struct life_facts *f)
{
    struct life_step step = decide(state, events, f);
    must(step.next == state || step.next == LIFE_STOPPING || (successors[state] >> step.next & 1));
    return step;
}

unsigned life_event_of(enum reconcile_action action)
{
    if (action == RECONCILE_CREATE || action == RECONCILE_JOIN)
        return LIFE_ADMITTED;
    if (action == RECONCILE_LEAVE)
        return LIFE_REMOVED;
    return action == RECONCILE_RETIRE ? LIFE_INVITED : 0;
}
