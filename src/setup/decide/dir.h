/* dir - what a member's directory holds, and what `moat init` and `moat join` do with it.
 *
 * A command reads the facts, gets a decision here, runs its checks, and only then changes the
 * directory. These functions do no I/O, so unit tests cover every combination of facts.
 * docs/internals/formats/setup.md describes the stored plan. */
#ifndef MOAT_SETUP_DECIDE_DIR_H
#define MOAT_SETUP_DECIDE_DIR_H

#include <stdbool.h>

/* How far the setup has come, as setup.json records it. */
enum plan_progress {
    PLAN_NONE,       /* nothing is stored */
    PLAN_BEGUN,      /* the files in the member's directories belong to this plan */
    PLAN_ADOPTING,   /* the CA exists, and init is changing the new or adopted data */
    PLAN_STAGED,     /* init's database is complete, and may not be in its place yet */
    PLAN_CONFIGURED, /* the server can start */
    PLAN_JOINED,     /* the member has caught up; the inviter may not know that join has finished */
    PLAN_DONE,
    PLAN_FAILED, /* the cluster has removed the newcomer again, so its data is worthless */
    PLAN_PROGRESS_COUNT
};

struct dir_facts {
    enum plan_progress progress;
    bool is_join;       /* the plan names an invitation, so `moat join` has written it */
    bool has_member_id; /* the plan names the member that the data belongs to */
    bool has_data;      /* the data directory has a database or a WAL */
    bool has_ca;        /* the plan's CA directory holds a CA */
};

enum dir_state {
    DIR_UNUSED,           /* there is no plan, so any files are the operator's or the package's */
    DIR_INIT_BEGUN,       /* init has not created the CA yet, so its flags may still change */
    DIR_INIT_UNFINISHED,  /* the CA exists, but the server cannot start yet */
    DIR_INIT_MEMBER,      /* the first member can start; the other members may still be missing */
    DIR_JOIN_BEGUN,       /* the request may have been sent, but no answer is stored */
    DIR_JOIN_GRANTED,     /* the certificates are installed, but the server has no data yet */
    DIR_JOIN_CATCHING_UP, /* the server has data, but has not caught up with the cluster */
    DIR_JOIN_MEMBER,      /* the member has caught up */
    DIR_JOIN_FAILED,      /* the cluster has removed the learner, whose data may still be here */
    DIR_JOIN_UNDONE,      /* the removed learner's data is deleted; any data is the operator's */
    DIR_IMPOSSIBLE        /* no release writes this combination of facts */
};

enum dir_state dir_classify(const struct dir_facts *f);
/* Return true if the member's server is configured, so that it starts without a token. */
bool dir_is_startable(enum dir_state state);

/* ---- Decisions ---- */

enum dir_action {
    DIR_REFUSE_OCCUPIED,       /* the directory belongs to another member */
    DIR_REFUSE_JOINED,         /* `moat init` has found a member of `moat join` */
    DIR_REFUSE_OTHER_RESTORE,  /* a restore from another source has not finished */
    DIR_REFUSE_RESTORE_MEMBER, /* a restore would replace a member */
    DIR_RESUME,                /* continue the stored plan */
    DIR_BEGIN                  /* make a new plan */
};

/* Whether the files may be the operator's, which preflight_check_files then refuses. */
enum dir_files {
    FILES_OF_SETUP,
    FILES_OF_OPERATOR,
    FILES_OF_OPERATOR_IF_USED /* if a server is running on the data, or a client has written to it
                               */
};

enum dir_data {
    DATA_DELETE_IF_UNWRITTEN, /* data that a client has written to is refused or adopted */
    DATA_DELETE,
    DATA_SET_ASIDE
};

struct dir_decision {
    enum dir_action action;
    /* The other fields are set only for DIR_BEGIN. */
    enum dir_files files;
    enum dir_data data;
    bool stops_server;    /* the earlier member's server may still use the ports and the data */
    bool drops_keys;      /* the new member must not get the earlier member's keys */
    bool repeats_request; /* the new plan is the stored one, which the cluster may have granted */
};

struct init_facts {
    struct dir_facts dir;
    bool plan_restores;    /* the plan is from `moat init --restore` */
    bool command_restores; /* this command has --restore */
    bool same_source;      /* the plan and the command name the same backup */
};

struct dir_decision dir_decide_init(const struct init_facts *f);

struct join_facts {
    struct dir_facts dir;
    bool same_token;   /* the plan was made with this command's token */
    bool same_cluster; /* the plan and the token belong to the same cluster */
    /* The token's cluster lists the plan's member. DIR_RESUME does not depend on this fact, so a
     * command can resume while the cluster is down. */
    bool is_listed;
};

struct dir_decision dir_decide_join(const struct join_facts *f);
/* Return true if the plan's member was added to the token's cluster, and has been removed since. */
bool dir_member_is_removed(const struct join_facts *f);
/* Return true if an attempt with another token may have left a learner that never started. */
bool dir_may_have_left_learner(const struct join_facts *f);

/* ---- The CA of a new cluster ---- */

struct new_ca_facts {
    bool has_ca;             /* the directory that the command would use holds a CA */
    bool has_left;           /* `moat leave` has cleared the member's directory */
    bool is_retired;         /* `moat leave` has noted that no cluster needs that CA */
    bool is_container;       /* the command is process 1 */
    bool restores;           /* the command has --restore */
    bool keeps_ca;           /* the restore continues with the backup's CA */
    bool is_of_backup;       /* with keeps_ca: the directory may hold the backup's CA */
    bool names_recovery_key; /* the command has --recovery-key */
};

enum new_ca_refusal {
    NEW_CA_ACCEPTED,
    NEW_CA_CONTAINER_HAS_LEFT,
    NEW_CA_DIR_IN_USE /* the directory holds the CA of another cluster */
};

struct new_ca_decision {
    enum new_ca_refusal refusal;
    bool sets_ca_aside;
    bool sets_recovery_key_aside;
};

struct new_ca_decision dir_decide_new_ca(const struct new_ca_facts *f);

#endif
