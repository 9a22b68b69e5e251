/* conflict_inner - private state of conflict.h: what a member knows about the histories of its
 * peers. */
#ifndef MOAT_DB_MEMBER_CONFLICT_INNER_H
#define MOAT_DB_MEMBER_CONFLICT_INNER_H

#include "db/member/lineage.h"
#include "db/member/member.h"

/* The state of one peer. The peer's report applies only to its newest connection. */
struct contact {
    uint64_t id;
    bool connected; /* the stream to this peer is connected */
    bool reported;
    struct lineage report;
    uint64_t heard_ns;
    /* Raft found that the peer's log differs, or (log_shrank) has become shorter. */
    bool log_differs;
    bool log_shrank;
    enum divergence divergence; /* the divergence that this member detected */
    bool lost;                  /* the peer has lost data */
    /* The peer's history also had a quorum, and neither history is older than the other. */
    bool rival;
    bool logged;
    /* When the newest challenges were sent that the peer has answered (clone.h). */
    struct {
        uint64_t defended_ns;
        uint64_t yielded_ns;
    } clone;
};

enum clone_stage { CLONE_AWAITS_VERDICT, CLONE_AWAITS_CHALLENGE, CLONE_AWAITS_REPORT };

/* The state of clone.c. */
struct clone_state {
    uint64_t opened_ns;
    uint64_t outdated; /* the instance that has last caused a new run */
    bool starting;
    struct clone_wait {
        uint64_t id;
        enum clone_stage stage;
        uint64_t until_ns;
    } waits[RUNS_SEEN_MAX]; /* the peers that a starting server waits for */
    size_t wait_n;          /* 0 until the first verdict */
    struct timer review;
};

struct conflict {
    struct member *member;
    void (*stop)(struct member *m, enum rc rc, const char *sentence);
    struct history history; /* history of the applied entries */
    struct runs runs;
    bool started;
    bool save_failed;
    uint64_t saved_ns;
    struct timer tick;
    struct timer stopping;
    struct contact *contacts[RUNS_SEEN_MAX];
    size_t n;
    bool isolated; /* messages from all other members are ignored */
    bool blocked;  /* the members without a conflict do not form a quorum */
    struct err warning;
    struct clone_state clone;
};

static inline bool has_lost_data(const struct conflict *c)
{
    return c->runs.now.witness != 0;
}

static inline struct contact *find_contact(const struct conflict *c, uint64_t id)
{
    for (size_t i = 0; i < c->n; i++)
        if (c->contacts[i]->id == id)
            return c->contacts[i];
    return NULL;
}

static inline enum divergence divergence_of(const struct contact *p)
{
    return p->divergence || !p->reported ? p->divergence : p->report.divergence;
}

static inline bool is_sound(const struct contact *p)
{
    return !p->lost && divergence_of(p) == DIVERGENCE_NONE;
}

#endif
