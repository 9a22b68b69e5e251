/* conflict_inner - what a member knows about the histories of its peers (conflict.h). Private to
 * this folder. */
#ifndef MOAT_DB_MEMBER_CONFLICT_INNER_H
#define MOAT_DB_MEMBER_CONFLICT_INNER_H

#include "db/member/lineage.h"
#include "db/member/member.h"

/* Another member. What it has reported holds for its newest connection. */
struct contact {
    uint64_t id;
    bool connected; /* our stream to it is up */
    bool reported;
    struct lineage report;
    uint64_t heard_ns;
    bool log_differs; /* as consensus has found, like the next */
    bool log_shrank;
    enum divergence divergence; /* as this member has found */
    bool lost;                  /* it has lost data */
    bool rival; /* its history has had a quorum, and neither history is the older one */
    bool logged;
};

struct conflict {
    struct member *member;
    void (*stop)(struct member *m, enum rc rc, const char *sentence);
    struct history history; /* of the applied entries */
    struct runs runs;
    bool started;
    bool save_failed;
    uint64_t saved_ns;
    struct timer tick;
    struct timer stopping;
    struct contact *contacts[RUNS_SEEN_MAX];
    size_t n;
    bool isolated; /* no message of any member has an effect */
    bool blocked;  /* the members without a conflict are no quorum */
    struct err warning;
};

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
