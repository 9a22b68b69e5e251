#include "app/first.h"

#include "app/bootstrap.h"
#include "app/join.h"
#include "conf/cluster.h"
#include "state/members.h"

static enum rc check(struct first *f, struct err *err)
{
    const struct conf *conf = f->conf;
    enum rc rc = conf_check_bootstrap(conf, err);
    bool joins = conf->initial_cluster_state == CONF_CLUSTER_EXISTING;
    if (rc != RC_OK || (!joins && conf->member_count < 2))
        return rc;
    rc = others_secure(f->others, f->peers, err);
    if (rc != RC_OK)
        return rc;
    return joins ? join_ask(conf, f->others->tls, &f->id->cluster_id, &f->id->member_id, err)
                 : join_check_new(conf, f->others->tls, f->id->member_id, err);
}

enum rc first_look(struct first *f, struct err *err)
{
    enum rc rc = datadir_find(f->conf->data_dir, f->conf->wal_dir, f->dir, err);
    identity_of_flags(f->conf, f->id);
    f->undiscovered = conf_discovers(f->conf);
    if (rc == RC_OK)
        rc = datadir_check(f->dir, f->env->disk, err);
    if (rc != RC_OK || !f->dir->fresh)
        return rc;
    if (datadir_has_log(f->dir, f->env->disk))
        return identity_of_log(f->id, f->env, f->dir, err);
    return f->undiscovered ? RC_OK : check(f, err);
}

static enum rc discover(struct first *f, struct err *err)
{
    enum rc rc = bootstrap_discover(f->conf, f->env->log, err);
    f->undiscovered = false;
    identity_fini(f->id);
    identity_of_flags(f->conf, f->id);
    return rc;
}

enum rc first_discover(struct first *f, struct err *err)
{
    if (!f->undiscovered || !f->dir->fresh || datadir_has_log(f->dir, f->env->disk))
        return RC_OK;
    enum rc rc = discover(f, err);
    return rc == RC_OK ? check(f, err) : rc;
}

bool first_was_cut(const struct first *f, struct member *m)
{
    struct quorum_server voters[MEMBERS_MAX];
    return f->undiscovered && f->conf->initial_cluster_state == CONF_CLUSTER_NEW &&
           quorum_servers(member_quorum(m), voters, MEMBERS_MAX) == 0;
}

enum rc first_resume(struct first *f, struct member_identity was, struct err *err)
{
    enum rc rc = discover(f, err);
    if (rc == RC_OK && (was.cluster != f->id->cluster_id || was.member != f->id->member_id))
        return err_set(err, RC_FOREIGN,
                       "%s is of a first start that did not end, with other members than discovery "
                       "finds now; nothing is stored there: remove it, and its log",
                       f->dir->root);
    return rc == RC_OK ? check(f, err) : rc;
}
