/* facts - enumerates the facts of a decision. Each fact is one digit of a counter. */
#ifndef MOAT_TESTS_SETUP_DECIDE_FACTS_H
#define MOAT_TESTS_SETUP_DECIDE_FACTS_H

#include "setup/decide/dir.h"

#define DIR_COMBINATIONS (PLAN_PROGRESS_COUNT * 16u)

/* Take the next digit, which is below `base`. */
static inline unsigned take(unsigned *counter, unsigned base)
{
    const unsigned digit = *counter % base;
    *counter /= base;
    return digit;
}

static inline struct dir_facts take_dir(unsigned *counter)
{
    struct dir_facts f;
    f.progress = take(counter, PLAN_PROGRESS_COUNT);
    f.is_join = take(counter, 2);
    f.has_member_id = take(counter, 2);
    f.has_data = take(counter, 2);
    f.has_ca = take(counter, 2);
    return f;
}

/* The steps that the tables of `moat init` and `moat join` reach. */
static inline bool is_written_by_a_release(const struct dir_facts *f)
{
    if (f->progress == PLAN_NONE || f->progress == PLAN_ADOPTING || f->progress == PLAN_STAGED)
        return !f->is_join;
    return f->is_join || (f->progress != PLAN_JOINED && f->progress != PLAN_FAILED);
}

/* The conditions of release 0.5.0. The tests compare the decisions with them. */
static inline bool has_joined(const struct dir_facts *f)
{
    return f->progress == PLAN_JOINED || f->progress == PLAN_DONE;
}

static inline bool is_startable(const struct dir_facts *f)
{
    return f->progress >= PLAN_CONFIGURED && f->progress != PLAN_FAILED;
}

#endif
