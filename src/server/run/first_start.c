#include "server/run/first_start.h"

#include "db/state/members.h"
#include "etcd/conf/cluster.h"
#include "server/datadir/bootstrap.h"
#include "server/datadir/peer_urls.h"
#include "server/run/join.h"

static bool joins(const struct conf *conf)
{
    return conf->initial_cluster_state == CONF_CLUSTER_EXISTING;
}

/* Validate the bootstrap flags. As in etcd, --initial-cluster may list this member by host name
 * while the member advertises an IP address, or the reverse. The member then adopts the URLs from
 * --initial-cluster, because the other members know it by those URLs. */
static enum rc check_flags(struct first_start *f, struct err *err)
{
    struct conf *conf = f->conf;
    struct err unused = {0};
    if (conf_check_bootstrap(conf, &unused) == RC_OK)
        return RC_OK;
    for (size_t i = 0; i < conf->member_count; i++) {
        if (strcmp(conf->members[i].name, conf->name) != 0 ||
            !peer_urls_adopt(&conf->initial_advertise_peer_urls, &conf->members[i].peer_urls))
            continue;
        identity_fini(f->id);
        identity_of_flags(conf, f->id);
    }
    return conf_check_bootstrap(conf, err);
}

/* For a member without data, query the other members. Update f->id if this member is to join their
 * cluster. */
static enum rc ask_others(struct first_start *f, enum join_outcome *outcome, struct err *err)
{
    const struct conf *conf = f->conf;
    enum rc rc = check_flags(f, err);
    *outcome = joins(conf) ? JOIN_ADDED : JOIN_UNCONFIRMED;
    if (rc != RC_OK || (!joins(conf) && conf->member_count < 2))
        return rc;
    rc = peer_transport_load_tls(f->peer_transport, f->peers, err);
    if (rc != RC_OK)
        return rc;
    rc = joins(conf) ? join_ask(f, err) : join_check_new(f, outcome, err);
    return rc == RC_OK && *outcome != JOIN_ADDED ? join_await(f, outcome, err) : rc;
}

static void join_if_added(struct first_start *f, enum join_outcome outcome)
{
    if (outcome != JOIN_ADDED || joins(f->conf))
        return;
    log_warn(f->env->log, "server.flag_without_effect", "flag", STR("--initial-cluster-state"),
             "given", STR("new"), "why",
             STR("a running cluster has added this member, so the member joins that cluster"));
    f->conf->initial_cluster_state = CONF_CLUSTER_EXISTING;
}

static enum rc check_with_cluster(struct first_start *f, struct err *err)
{
    enum join_outcome outcome;
    enum rc rc = ask_others(f, &outcome, err);
    if (rc == RC_OK)
        join_if_added(f, outcome);
    return rc;
}

/* ---- A data directory that already has a database ---- */

static bool has_stored_ids(const struct first_start *f)
{
    return f->id->cluster_id == f->inspection.cluster && f->id->member_id == f->inspection.member;
}

/* Plan the start for a restored database. With --initial-cluster-state=existing, the member starts
 * as a single-member cluster. Its flags are then assumed to be left over from joining an earlier
 * cluster, as in a kubeadm manifest. */
static enum rc plan_restored(struct first_start *f, struct err *err)
{
    const struct conf *conf = f->conf;
    /* Discovery is configured but has not run yet. Plan to run it only for DNS SRV discovery,
     * because a discovery token may already be used up. */
    if (f->undiscovered) {
        f->plan = *conf->discovery.domain && !joins(conf) ? FIRST_START_ADOPT : FIRST_START_OPEN;
        return RC_OK;
    }
    enum rc rc = joins(conf) ? RC_OK : check_flags(f, err);
    if (rc == RC_OK)
        rc = peer_transport_load_tls(f->peer_transport, f->peers, err);
    if (rc == RC_OK)
        rc = join_check_restored(conf, f->peer_transport->tls, f->id, err);
    f->plan = joins(conf) ? FIRST_START_OPEN : FIRST_START_ADOPT;
    return rc;
}

/* Plan the start when the data directory holds an unused single-member cluster. Typically,
 * installing the package started the server before the operator had configured it. */
static enum rc plan_single(struct first_start *f, struct err *err)
{
    struct err why = {0};
    bool same_member = f->id->member_id == f->inspection.member;
    if (f->undiscovered) {
        f->plan = same_member ? FIRST_START_OPEN : FIRST_START_REPLACE;
        return RC_OK;
    }
    enum rc rc = check_with_cluster(f, &why);
    if (rc == RC_OK)
        f->plan = FIRST_START_REPLACE;
    /* If there is no cluster to join and the flags produce the stored member ID, keep running
     * alone. The other members may be added later. */
    if (rc == RC_OK || (same_member && rc != RC_FOREIGN && rc != RC_CANCELED))
        return RC_OK;
    return err_set(err, rc, "%s", why.text);
}

/* Plan the start for a member that has never reached its cluster, perhaps because its flags were
 * wrong. Such a member has neither voted for another member nor acknowledged entries. It can
 * therefore safely take the IDs that a running cluster has for it. */
static enum rc plan_isolated(struct first_start *f, struct err *err)
{
    enum join_outcome outcome;
    struct err why = {0};
    bool founded_so = has_stored_ids(f);
    enum rc rc = ask_others(f, &outcome, &why);
    bool foreign = rc == RC_FOREIGN && f->id->cluster_id != f->inspection.cluster;
    if (rc == RC_CANCELED || (foreign && !f->inspection.empty_log))
        return err_set(err, rc, "%s", why.text);
    if (rc == RC_OK && outcome > JOIN_UNCONFIRMED && !has_stored_ids(f)) {
        f->plan = FIRST_START_REPLACE;
        join_if_added(f, outcome);
    } else if (f->inspection.empty_log && !founded_so) {
        /* The stored IDs do not come from the flags, so an earlier start was about to join an
         * existing cluster. Do not bootstrap a new cluster with that cluster's IDs. */
        f->conf->initial_cluster_state = CONF_CLUSTER_EXISTING;
    }
    return RC_OK;
}

static enum rc plan_stored(struct first_start *f, struct err *err)
{
    const struct conf *conf = f->conf;
    const struct inspection *s = &f->inspection;
    struct err unused = {0}; /* opening the member later reports a damaged database */
    bool alone = conf->force_new_cluster || (conf->member_count < 2 && !f->undiscovered);
    if (alone && datadir_has_log(f->dir, f->env->disk))
        return RC_OK;
    /* Without a WAL, the data may have just been restored. Inspect it even if this member runs
     * alone, because first_start_prepare needs the result. */
    if (inspect_open(&f->inspection, f->env, f->dir, f->dir->db, &unused) != RC_OK || alone)
        return RC_OK;
    if (s->unowned)
        return plan_restored(f, err);
    if (s->single)
        return plan_single(f, err);
    return s->isolated && !f->undiscovered ? plan_isolated(f, err) : RC_OK;
}

/* With --members-file, only inspect the data directory. The server queries the other servers later,
 * when it is running. */
static enum rc inspect_only(struct first_start *f)
{
    bool has_log = datadir_has_log(f->dir, f->env->disk);
    f->inspection = (struct inspection){0};
    bool ownerless = !f->dir->fresh &&
                     inspect_open(&f->inspection, f->env, f->dir, f->dir->db, NULL) == RC_OK &&
                     f->inspection.member == 0 && !f->inspection.unowned;
    f->empty = !has_log && (f->dir->fresh || ownerless);
    return RC_OK;
}

enum rc first_start_inspect(struct first_start *f, struct err *err)
{
    enum rc rc =
        datadir_find_as(f->conf->data_dir, f->conf->wal_dir, f->conf->as_etcd, f->dir, err);
    identity_of_flags(f->conf, f->id);
    f->undiscovered = conf_discovers(f->conf);
    if (rc == RC_OK)
        rc = layout_check_link(f->conf->data_dir, f->env->log, err);
    if (rc == RC_OK)
        rc = datadir_check(f->dir, f->env->disk, err);
    if (rc == RC_OK)
        rc = inspect_resume_discard(f->env, f->dir, err);
    if (rc != RC_OK)
        return rc;
    if (*f->conf->members_file)
        return inspect_only(f);
    if (!f->dir->fresh)
        return plan_stored(f, err);
    if (datadir_has_log(f->dir, f->env->disk)) {
        log_warn(f->env->log, "server.state_missing", "file", STR(f->dir->db), "note",
                 STR("rebuilding the database from the write-ahead log (WAL) or from a peer"));
        return RC_OK;
    }
    return f->undiscovered ? RC_OK : check_with_cluster(f, err);
}

/* ---- Discovery, and executing the plan ---- */

static enum rc discover(struct first_start *f, struct err *err)
{
    enum rc rc = bootstrap_discover(f->conf, f->env->log, err);
    f->undiscovered = false;
    identity_fini(f->id);
    identity_of_flags(f->conf, f->id);
    return rc;
}

static enum rc replace(struct first_start *f, struct err *err)
{
    log_warn(f->env->log, "server.unused_store_replaced", "dir", STR(f->dir->root), "old-member-id",
             HEX64(f->inspection.member), "why",
             STR("no client has written to the existing database, so the server discards it and "
                 "starts as the member that the flags describe"));
    return inspect_discard(&f->inspection, f->env, f->dir, err);
}

enum rc first_start_prepare(struct first_start *f, struct err *err)
{
    enum rc rc = RC_OK;
    bool is_new = f->dir->fresh && !datadir_has_log(f->dir, f->env->disk);
    if (f->undiscovered && (is_new || f->plan != FIRST_START_OPEN)) {
        rc = discover(f, err);
        if (rc == RC_OK)
            rc = f->plan == FIRST_START_ADOPT ? plan_restored(f, err) : check_with_cluster(f, err);
    }
    if (rc == RC_OK && f->plan == FIRST_START_REPLACE)
        rc = replace(f, err);
    /* The database was restored without a member ID, and opening it will assign one. Store the
     * member list before that. Do so even if this member will run alone, to overwrite a list that a
     * crashed earlier start may have left. */
    if (rc == RC_OK && f->inspection.unowned)
        rc = bootstrap_store_members(f->plan == FIRST_START_ADOPT ? f->conf : NULL,
                                     f->inspection.storage, err);
    inspect_close(&f->inspection);
    return rc;
}

void first_start_fini(struct first_start *f)
{
    inspect_close(&f->inspection);
}

bool first_start_was_interrupted(const struct first_start *f, struct member *m)
{
    struct consensus_server voters[MEMBERS_MAX];
    return f->undiscovered && f->conf->initial_cluster_state == CONF_CLUSTER_NEW &&
           consensus_servers(member_consensus(m), voters, MEMBERS_MAX) == 0;
}

enum rc first_start_resume(struct first_start *f, struct member_identity was, struct err *err)
{
    enum rc rc = discover(f, err);
    if (rc == RC_OK && (was.cluster != f->id->cluster_id || was.member != f->id->member_id))
        return err_set(
            err, RC_FOREIGN,
            "%s was left by an interrupted first start, and discovery now finds different members. "
            "It holds no data: remove it and its write-ahead log (WAL)",
            f->dir->home);
    return rc == RC_OK ? check_with_cluster(f, err) : rc;
}
