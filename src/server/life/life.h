/* life - the lifecycle of a server: when its member is opened, repaired, replaced and closed.
 *
 * Callbacks only record events. The caller passes them to life_next and executes the step, until
 * the action is LIFE_RUN or LIFE_EXIT. life_next does no I/O, so the server and the simulators
 * follow the same decisions. docs/internals/architecture.md has the diagram. */
#ifndef MOAT_SERVER_LIFE_LIFE_H
#define MOAT_SERVER_LIFE_LIFE_H

#include "server/reconcile/decide.h"

enum life_state {
    LIFE_STARTING,   /* no member is open, and the data directory has been examined */
    LIFE_WAITING,    /* with --members-file: the server has no member that it may run */
    LIFE_SWITCHING,  /* the member runs on etcd's data directory */
    LIFE_SERVING,    /* the member runs on its own files */
    LIFE_REPAIRING,  /* the member has only its WAL, and asks its peers for a database */
    LIFE_INSTALLING, /* a peer's snapshot has replaced the database, which is not open yet */
    LIFE_STOPPING
};

/* Events form a set, because several can occur before the next step. They are listed by priority.
 * An event that has no meaning in the current state is dropped. */
enum life_event {
    LIFE_FAILED = 1 << 0,    /* the server cannot continue safely */
    LIFE_STOP = 1 << 1,      /* a signal asks the server to stop */
    LIFE_LOST_DATA = 1 << 2, /* the member lacks entries or votes that it has acknowledged */
    LIFE_FOREIGN = 1 << 3,   /* the data belongs to another member or cluster */
    LIFE_REMOVED = 1 << 4,   /* the cluster has removed the member */
    LIFE_DAMAGED = 1 << 5,   /* the database is damaged, or is missing although a WAL exists */
    LIFE_REOPEN = 1 << 6,    /* etcd has sent a snapshot, or the member was suspended */
    LIFE_SWITCHED = 1 << 7,  /* all members have taken over from etcd */
    LIFE_REBUILD = 1 << 8,   /* the WAL must rebuild the database, because no peer sends one */
    LIFE_SNAPSHOT = 1 << 9,  /* a peer's snapshot has arrived */
    LIFE_ADMITTED = 1 << 10, /* the reconciler has decided to create or join a cluster */
    LIFE_INVITED = 1 << 11,  /* the cluster wants a removed member's server to join again */
};
#define LIFE_EVENTS_ALL ((1u << 12) - 1)
/* After one of these events, the member must not write or serve any more. */
#define LIFE_EVENTS_FATAL (LIFE_FAILED | LIFE_LOST_DATA | LIFE_FOREIGN)

/* How far the switch from etcd has come on this machine (src/switch/README.md). */
enum life_switch {
    LIFE_SWITCH_NONE,
    LIFE_SWITCH_CACHED,    /* etcd's files are authoritative, and the database is a cache */
    LIFE_SWITCH_REBUILT,   /* the same, but this process has already discarded a damaged cache */
    LIFE_SWITCH_LOCKED,    /* etcd is locked out, and the database is the only copy */
    LIFE_SWITCH_TAKEN_OVER /* moat's WAL continues etcd's, whose files await the clean-up */
};

struct life_facts {
    bool has_members_file;
    bool empty; /* the directory holds no member, and the reconciler has not admitted one */
    enum life_switch switching;
    bool needs_snapshot; /* with LIFE_SNAPSHOT: the result of member_needs_snapshot */
};

enum life_close {
    LIFE_CLOSE_NONE,
    LIFE_CLOSE_ABORT, /* write nothing more, as in a crash */
    LIFE_CLOSE_FLUSH  /* finish the writes in progress */
};

enum life_action {
    LIFE_RUN,           /* run the event loop until there is an event */
    LIFE_OPEN,          /* open the member with its database */
    LIFE_REPAIR,        /* open only the WAL, set the database aside, and ask the peers for one */
    LIFE_INSTALL,       /* replace the database with the snapshot */
    LIFE_DECLINE,       /* delete the snapshot */
    LIFE_REREAD_ETCD,   /* read etcd's files again */
    LIFE_DISCARD_CACHE, /* delete the database, and build it again from etcd's files */
    LIFE_END_SWITCH,    /* move etcd's files away */
    LIFE_GIVE_UP,       /* report LIFE_FAILED, because nothing can replace the database */
    LIFE_LEAVE,         /* forget the member, but keep its data */
    LIFE_RETIRE,        /* set the former member's data aside */
    LIFE_ADOPT,         /* examine the directory again, and take the reconciler's identity */
    LIFE_EXIT
};

/* The parts of a step are executed in the order of these fields. */
struct life_step {
    bool hands_over; /* a leader first lets another member lead */
    enum life_close close;
    /* The events to remove from the set, including any that have occurred during the close. */
    unsigned handled;
    enum life_state next;
    enum life_action action;
    bool reconciles;            /* the reconciler gets the member that the action opens */
    enum server_state waits_as; /* with LIFE_LEAVE: what the reconciler reports from now on */
};

struct life_step life_next(enum life_state state, unsigned events, const struct life_facts *f);
/* Return the event for a result of reconciler_step, or 0 for RECONCILE_WAIT. */
unsigned life_event_of(enum reconcile_action action);

#endif
