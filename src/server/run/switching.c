#include "server/run/switching.h"

#include "core/base/mem.h"
#include "db/member/address.h"
#include "db/member/conflict.h"
#include "db/member/delegate.h"
#include "db/member/serving.h"
#include "etcd/conf/peers.h"
#include "server/datadir/volume.h"
#include "server/peer/probe.h"
#include "server/run/inner.h"
#include "switch/datadir/checkpoint.h"
#include "switch/datadir/datadir.h"

#include <stdlib.h>

#define FLUSH_MS 100u

/* ---- The data directory ---- */

static void update_database_path(struct server *s)
{
    free(s->dir.db);
    s->dir.db = mem_strdup(switch_dir_database(s->switching.dir));
}

static enum rc open_dir(struct server *s, struct err *err)
{
    int64_t quota = s->conf->quota_backend_bytes;
    const struct switch_dir_options opt = {.env = s->env,
                                           .data_dir = s->conf->data_dir,
                                           .wal_dir = s->conf->wal_dir,
                                           .quota_bytes = quota > 0 ? (uint64_t)quota : 0,
                                           .holds = s->conf->hold_takeover,
                                           .arg = &s->installing,
                                           .yield = s->started ? installing_yield : NULL};
    return switch_dir_open(&opt, &s->switching.dir, err);
}

static enum rc check_flags(const struct server *s, struct err *err)
{
    if (!s->conf->force_new_cluster || datadir_has_log(&s->dir, s->env->disk))
        return RC_OK;
    if (switch_dir_is_locked(s->switching.dir))
        return err_set(err, RC_INVALID,
                       "--force-new-cluster cannot be used during the takeover from etcd; start "
                       "without it, or restore a snapshot into an empty data directory");
    return err_set(err, RC_INVALID,
                   "--force-new-cluster cannot be used on etcd's data directory %s; run etcd with "
                   "that flag first, then start moat without it",
                   s->conf->data_dir);
}

/* Handle a data directory without etcd data. The operator asked for a switch from etcd, so an empty
 * directory suggests a wrong --data-dir. */
static enum rc check_missing_data(const struct server *s, struct err *err)
{
    const struct conf *c = s->conf;
    AUTO(datadir_fini) struct datadir dir = {0};
    if (datadir_find(c->data_dir, c->wal_dir, &dir, NULL) != RC_OK || !dir.fresh)
        return RC_OK;
    AUTO(mem_free_at) char *nearby = switch_dir_find_nearby(s->env->disk, c->data_dir);
    if (nearby)
        return err_set(err, RC_INVALID,
                       "%s has no etcd data to switch, but %s has; correct --data-dir", c->data_dir,
                       nearby);
    log_warn(s->env->log, "switch.no_etcd_data", "data-dir", STR(c->data_dir), "what",
             STR("the directory has no etcd data to switch, so this member starts empty; if that "
                 "is not intended, stop it and correct --data-dir"));
    return RC_OK;
}

enum rc switching_begin(struct server *s, struct err *err)
{
    const struct conf *c = s->conf;
    enum switch_dir_kind kind = switch_dir_kind(c->data_dir, c->wal_dir);
    if (kind == SWITCH_DIR_NONE && (c->hold_takeover || (c->switch_from_etcd && !c->as_etcd)))
        return check_missing_data(s, err);
    if (kind == SWITCH_DIR_ETCD && !c->switch_from_etcd && layout_was_swapped(c->data_dir))
        return err_set(err, RC_FOREIGN,
                       "%s belongs to a member that was swapped from etcd: until the takeover, "
                       "start it with --switch-from-etcd",
                       c->data_dir);
    if (kind == SWITCH_DIR_NONE || (kind == SWITCH_DIR_ETCD && !c->switch_from_etcd))
        return RC_OK;
    enum rc rc = open_dir(s, err);
    if (rc != RC_OK || !s->switching.dir)
        return rc;
    struct etcd_wal_owner owner = etcd_wal_owner(switch_dir_wal(s->switching.dir));
    identity_of_flags(c, &s->id);
    s->id.cluster_id = owner.cluster;
    s->id.member_id = owner.member;
    datadir_for_switch(c->data_dir, c->wal_dir, &s->dir);
    update_database_path(s);
    /* Notify the service manager only once the member has caught up, so that a rolling update waits
     * for it. */
    s->daemon.defers_ready = true;
    rc = check_flags(s, err);
    if (rc == RC_OK)
        rc = peer_transport_check_switch(c, err);
    if (rc == RC_OK)
        rc = peer_transport_load_tls(&s->peer_transport, &s->peers, err);
    if (rc == RC_OK)
        rc = tls_config_begin(&s->clients, err);
    return rc == RC_OK ? switch_dir_prepare(s->switching.dir, err) : rc;
}

void switching_fini(struct switching *w)
{
    switch_dir_close(w->dir);
    w->dir = NULL;
}

static enum rc clean_up(struct server *s, struct err *err)
{
    enum rc rc = switch_dir_clean_up(s->switching.dir, err);
    switching_fini(&s->switching);
    daemon_notify_ready(&s->daemon);
    if (rc == RC_OK)
        rc = datadir_make(&s->dir, s->env->disk, err);
    if (rc != RC_OK)
        return rc;
    AUTO(mem_free_at) char *backup = switch_dir_backup(s->dir.data);
    log_info(s->env->log, "switch.finished", "etcd-files", STR(backup), "what",
             STR("the switch from etcd is complete"));
    return RC_OK;
}

/* ---- Lifecycle actions ---- */

enum life_switch switching_progress(const struct server *s)
{
    const struct switching *w = &s->switching;
    if (!w->dir)
        return LIFE_SWITCH_NONE;
    if (!switch_dir_is_locked(w->dir))
        return w->rebuilt ? LIFE_SWITCH_REBUILT : LIFE_SWITCH_CACHED;
    /* A takeover creates the WAL, and then resets it to continue etcd's log. After a crash between
     * the two, a repair would take the empty WAL for the whole history. */
    return datadir_log_continues(&s->dir, s->env) ? LIFE_SWITCH_TAKEN_OVER : LIFE_SWITCH_LOCKED;
}

enum rc switching_reread(struct server *s, struct err *err)
{
    struct switching *w = &s->switching;
    switching_fini(w);
    enum rc rc = open_dir(s, err);
    return rc == RC_OK && w->dir ? switch_dir_prepare(w->dir, err) : rc;
}

enum rc switching_discard_cache(struct server *s, struct err *err)
{
    s->switching.rebuilt = true;
    log_warn(s->env->log, "switch.rebuilding", "file", STR(s->dir.db), "why", STR(s->damage));
    enum rc rc = switch_dir_discard(s->switching.dir, err);
    return rc == RC_OK ? switching_reread(s, err) : rc;
}

enum rc switching_end(struct server *s, struct err *err)
{
    struct err why = {0};
    switching_disconnect(&s->switching);
    switching_release_member(&s->switching);
    if (!s->open.member)
        return clean_up(s, err);
    if (clean_up(s, &why) != RC_OK) /* not fatal: the member can run without the clean-up */
        log_warn(s->env->log, "switch.clean_up_failed", "why", STR(why.text), "note",
                 STR("the next start of this member moves etcd's remaining files"));
    return RC_OK;
}

enum rc switching_give_up(struct server *s, struct err *err)
{
    bool locked = switch_dir_is_locked(s->switching.dir);
    return err_set(err, RC_CORRUPT, "%s is damaged: %s; check the disk, and %s", s->dir.db,
                   s->damage, locked ? "replace this member" : "start moat or etcd again");
}

/* ---- Callbacks of the switch engine ---- */

static struct rafthttp *transport_of(const struct server *s)
{
    return s->switching.transport;
}

static void send_message(void *s, const struct raftpb_message *m)
{
    if (transport_of(s))
        rafthttp_send(transport_of(s), m);
}

static void send_takeover(void *s, uint64_t to, struct slice message)
{
    if (transport_of(s))
        rafthttp_send_takeover(transport_of(s), to, message);
}

static void probe(void *arg, const struct pb_member *to)
{
    const struct server *s = arg;
    AUTO(mem_free_at) char *urls = address_join(to->peer_urls, to->peer_urls_n);
    if (s->switching.probes)
        probes_start(s->switching.probes, to->id, urls);
}

static void on_probed(void *arg, uint64_t id, enum probe_result result, const char *why)
{
    static const enum switch_probe results[] = {[PROBE_FAILED] = SWITCH_PROBE_FAILED,
                                                [PROBE_FOREIGN] = SWITCH_PROBE_FOREIGN,
                                                [PROBE_CLOSED] = SWITCH_PROBE_CLOSED,
                                                [PROBE_ANSWERED] = SWITCH_PROBE_ANSWERED};
    const struct server *s = arg;
    /* Count a closed connection as a failed probe if the member is also unreachable over etcd's
     * peer protocol. The connection may have been closed by a TCP proxy whose member is down. */
    if (result == PROBE_CLOSED && !rafthttp_reaches(transport_of(s), id))
        result = PROBE_FAILED;
    switch_probed(s->switching.engine, id, results[result], why);
}

static void ask_leader(void *s, uint64_t leader, enum leader_rpc_kind kind, int64_t lease,
                       uint64_t number)
{
    if (transport_of(s))
        rafthttp_ask_leader(transport_of(s), leader, kind, lease, number);
}

static void end_checkpoints(struct switching *w)
{
    switch_checkpoints_free(w->checkpoints);
    w->checkpoints = NULL;
}

static enum rc lock_out(void *arg, struct err *err)
{
    struct server *s = arg;
    /* Check the free space before replacing etcd's database with moat's. After that step, etcd
     * cannot run here again, and a full disk would stop the member. */
    enum rc rc = volume_check_log(s->dir.wal, err);
    if (rc != RC_OK)
        return rc;
    end_checkpoints(&s->switching);
    rc = switch_dir_lock_out(s->switching.dir, s->open.storage, err);
    update_database_path(s);
    return rc;
}

static void on_snapshot(void *arg, const struct raftpb_snapshot *snapshot)
{
    struct server *s = arg;
    struct err err = {0};
    end_checkpoints(&s->switching);
    enum rc rc = switch_store_snapshot(s->env, s->dir.root, switch_dir_wal(s->switching.dir),
                                       snapshot, &err);
    if (rc == RC_OK)
        events_add(&s->events, LIFE_REOPEN);
    else
        server_fail(s, rc, err.text);
}

/* ---- The member ---- */

struct member_delegate *switching_new_delegate(struct server *s)
{
    struct switching *w = &s->switching;
    if (!w->dir)
        return NULL;
    w->engine = switch_new(&(struct switch_options){.env = s->env,
                                                    .wal = switch_dir_wal(w->dir),
                                                    .holds = s->conf->hold_takeover,
                                                    .locked = switch_dir_is_locked(w->dir),
                                                    .arg = s,
                                                    .send = send_message,
                                                    .send_takeover = send_takeover,
                                                    .probe = probe,
                                                    .ask_leader = ask_leader,
                                                    .lock_out = lock_out,
                                                    .on_snapshot = on_snapshot});
    return switch_delegate(w->engine);
}

enum rc switching_start(struct server *s, struct err *err)
{
    struct switching *w = &s->switching;
    enum rc rc = w->engine ? switch_start(w->engine, s->open.member, err) : RC_OK;
    if (rc != RC_OK || !w->engine)
        return rc;
    s->peer_transport.member = s->open.member; /* read by the checks in conflict.c */
    s->peer_transport.id = &s->id;             /* for the Diagnose method (examiner.c) */
    w->suspended = *member_conflict(s->open.member);
    w->transport =
        rafthttp_new(&(struct rafthttp_options){.loop = s->loop,
                                                .port = &w->port,
                                                .engine = w->engine,
                                                .member = s->open.member,
                                                .storage = s->open.storage,
                                                .tls = s->peer_transport.tls,
                                                .tls_only = conf_peers_need_certificates(s->conf),
                                                .snap_dir = s->dir.root,
                                                .check_snapshot = switch_check_snapshot,
                                                .arg = s,
                                                .on_removed = server_on_removed});
    w->probes =
        probes_new(&(struct probes_options){.loop = s->loop,
                                            .tls = s->peer_transport.tls,
                                            .tls_only = conf_peers_need_certificates(s->conf),
                                            .cluster = s->id.cluster_id,
                                            .self = s->id.member_id,
                                            .arg = s,
                                            .done = on_probed});
    if (!switch_dir_is_locked(w->dir))
        w->checkpoints = switch_checkpoints_new(&(struct switch_checkpoints_options){
            s->env, s->dir.root, switch_dir_wal(w->dir), s->open.member, s->open.storage,
            s->conf->snapshot_count});
    return RC_OK;
}

bool switching_before_turn(struct server *s)
{
    struct switching *w = &s->switching;
    if (!w->engine)
        return true;
    switch_turn(w->engine);
    if (server_has_failed(s))
        return false;
    if (!member_delegate(s->open.member) && !s->peer_transport.peers)
        server_open_peers(s);
    if (switch_phase(w->engine) == SWITCH_FINISHED)
        events_add(&s->events, LIFE_SWITCHED);
    return true;
}

void switching_after_turn(struct server *s)
{
    struct switching *w = &s->switching;
    if (!w->transport)
        return;
    bool suspended = member_delegate(s->open.member) && *member_conflict(s->open.member);
    rafthttp_turn(w->transport);
    if (w->checkpoints) {
        switch_checkpoints_turn(w->checkpoints, suspended ? 0 : rafthttp_verified(w->transport));
        rafthttp_verify(w->transport, switch_checkpoints_waiting(w->checkpoints));
    }
    if (suspended || member_service(s->open.member) != MEMBER_SERVES_NOTHING)
        daemon_notify_ready(&s->daemon);
    /* A member is suspended while it has a conflict (member_conflict): it still votes, but has
     * stopped serving clients. When this member becomes suspended, reopen it to end its watches.
     * They would silently miss all later events if they stayed open. */
    if (suspended && !w->suspended)
        events_add(&s->events, LIFE_REOPEN);
    w->suspended = suspended;
}

static bool is_flushed(void *s)
{
    return !transport_of(s) || rafthttp_is_flushed(transport_of(s));
}

void switching_flush(struct server *s)
{
    if (transport_of(s))
        io_loop_run_until(s->loop, FLUSH_MS, is_flushed, s);
}

void switching_disconnect(struct switching *w)
{
    struct rafthttp *transport = w->transport;
    w->transport = NULL;
    rafthttp_free(transport);
    probes_free(w->probes);
    w->probes = NULL;
    end_checkpoints(w);
}

void switching_release_member(struct switching *w)
{
    switch_free(w->engine);
    w->engine = NULL;
}
