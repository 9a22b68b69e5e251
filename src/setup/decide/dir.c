#include "setup/decide/dir.h"

/* ---- States ---- */

static enum dir_state classify_init(const struct dir_facts *f)
{
    switch (f->progress) {
    case PLAN_NONE:
        return DIR_UNUSED;
    case PLAN_BEGUN:
        return f->has_ca ? DIR_INIT_UNFINISHED : DIR_INIT_BEGUN;
    case PLAN_ADOPTING:
    case PLAN_STAGED:
        return DIR_INIT_UNFINISHED;
    case PLAN_CONFIGURED:
    case PLAN_DONE:
        return DIR_INIT_MEMBER;
    case PLAN_JOINED:
    case PLAN_FAILED:
    case PLAN_PROGRESS_COUNT:
    default:
        return DIR_IMPOSSIBLE;
    }
}

static enum dir_state classify_join(const struct dir_facts *f)
{
    switch (f->progress) {
    case PLAN_BEGUN:
        return DIR_JOIN_BEGUN;
    case PLAN_CONFIGURED:
        return f->has_data ? DIR_JOIN_CATCHING_UP : DIR_JOIN_GRANTED;
    case PLAN_JOINED:
    case PLAN_DONE:
        return DIR_JOIN_MEMBER;
    case PLAN_FAILED:
        return f->has_member_id ? DIR_JOIN_FAILED : DIR_JOIN_UNDONE;
    case PLAN_NONE:
    case PLAN_ADOPTING:
    case PLAN_STAGED:
    case PLAN_PROGRESS_COUNT:
    default:
        return DIR_IMPOSSIBLE;
    }
}

enum dir_state dir_classify(const struct dir_facts *f)
{
    return f->is_join ? classify_join(f) : classify_init(f);
}

bool dir_is_startable(enum dir_state state)
{
    return state == DIR_INIT_MEMBER || state == DIR_JOIN_GRANTED || state == DIR_JOIN_CATCHING_UP ||
           state == DIR_JOIN_MEMBER;
}

static bool has_failed(enum dir_state state)
{
    return state == DIR_JOIN_FAILED || state == DIR_JOIN_UNDONE;
}

/* ---- moat init ---- */

/* An unfinished restore must not become an empty cluster, and no other member a restored one. */
static bool has_other_source(const struct init_facts *f, enum dir_state state)
{
    if (state == DIR_UNUSED || has_failed(state))
        return false;
    if (f->command_restores)
        return !f->same_source;
    return f->plan_restores && (f->dir.progress == PLAN_BEGUN || f->dir.progress == PLAN_ADOPTING);
}

struct dir_decision dir_decide_init(const struct init_facts *f)
{
    const enum dir_state state = dir_classify(&f->dir);
    if (has_other_source(f, state)) {
        bool unfinished = f->plan_restores && f->dir.progress != PLAN_DONE;
        return (struct dir_decision){unfinished ? DIR_REFUSE_OTHER_RESTORE
                                                : DIR_REFUSE_RESTORE_MEMBER};
    }
    switch (state) {
    case DIR_UNUSED:
        return (struct dir_decision){DIR_BEGIN, FILES_OF_OPERATOR};
    case DIR_INIT_BEGUN:
        return (struct dir_decision){DIR_BEGIN, FILES_OF_SETUP};
    case DIR_INIT_UNFINISHED:
    case DIR_INIT_MEMBER:
        return (struct dir_decision){DIR_RESUME};
    case DIR_JOIN_BEGUN:
    case DIR_JOIN_UNDONE:
        if (f->dir.has_data) /* the operator has used the directory since that join */
            return (struct dir_decision){DIR_BEGIN, FILES_OF_OPERATOR};
        return (struct dir_decision){DIR_BEGIN, FILES_OF_SETUP, .drops_keys = true};
    case DIR_JOIN_FAILED:
        return (struct dir_decision){DIR_BEGIN, FILES_OF_SETUP, DATA_DELETE, .stops_server = true,
                                     .drops_keys = true};
    case DIR_JOIN_GRANTED:
    case DIR_JOIN_CATCHING_UP:
    case DIR_JOIN_MEMBER:
    case DIR_IMPOSSIBLE:
    default:
        return (struct dir_decision){DIR_REFUSE_JOINED};
    }
}

/* ---- moat join ---- */

bool dir_member_is_removed(const struct join_facts *f)
{
    const enum dir_state state = dir_classify(&f->dir);
    return f->same_cluster && (has_failed(state) || (dir_is_startable(state) && !f->is_listed));
}

bool dir_may_have_left_learner(const struct join_facts *f)
{
    const enum dir_state state = dir_classify(&f->dir);
    return f->same_cluster && !f->same_token &&
           (state == DIR_JOIN_BEGUN || state == DIR_JOIN_GRANTED || state == DIR_JOIN_CATCHING_UP);
}

struct dir_decision dir_decide_join(const struct join_facts *f)
{
    const enum dir_state state = dir_classify(&f->dir);
    struct dir_decision d = {DIR_BEGIN, .stops_server = true, .drops_keys = !f->same_token};
    switch (state) {
    case DIR_UNUSED:
        return (struct dir_decision){DIR_BEGIN, FILES_OF_OPERATOR};
    case DIR_JOIN_BEGUN:
        d.files = FILES_OF_OPERATOR_IF_USED;
        d.repeats_request = f->same_token;
        return d;
    case DIR_JOIN_GRANTED:
        d.repeats_request = f->same_token;
        return d;
    case DIR_JOIN_FAILED:
        d.data = DATA_DELETE;
        return d;
    case DIR_JOIN_UNDONE:
        d.files = FILES_OF_OPERATOR_IF_USED;
        d.data = f->dir.has_data ? DATA_SET_ASIDE : DATA_DELETE_IF_UNWRITTEN;
        return d;
    case DIR_JOIN_CATCHING_UP:
    case DIR_JOIN_MEMBER:
    case DIR_INIT_MEMBER:
        if (f->same_token)
            return (struct dir_decision){DIR_RESUME};
        d.data = f->dir.has_data ? DATA_SET_ASIDE : DATA_DELETE_IF_UNWRITTEN;
        return dir_member_is_removed(f) ? d : (struct dir_decision){DIR_REFUSE_OCCUPIED};
    case DIR_INIT_BEGUN:
    case DIR_INIT_UNFINISHED:
    case DIR_IMPOSSIBLE:
    default:
        return (struct dir_decision){DIR_REFUSE_OCCUPIED};
    }
}

/* ---- The CA of a new cluster ---- */

struct new_ca_decision dir_decide_new_ca(const struct new_ca_facts *f)
{
    if (f->keeps_ca)
        return (struct new_ca_decision){.sets_ca_aside = f->is_retired && !f->is_of_backup};
    /* A container that restarts after `moat leave` must not serve a new, empty cluster. */
    if (f->has_left && f->is_container && !f->restores)
        return (struct new_ca_decision){NEW_CA_CONTAINER_HAS_LEFT};
    if (f->has_ca && !f->is_retired)
        return (struct new_ca_decision){NEW_CA_DIR_IN_USE};
    return (struct new_ca_decision){.sets_ca_aside = f->is_retired,
                                    .sets_recovery_key_aside =
                                        f->has_left && !f->names_recovery_key};
}
