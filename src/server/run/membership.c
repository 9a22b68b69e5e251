/* With --members-file, a server process can join a cluster, be removed, and join again under a new
 * member ID, all without a restart. This file implements the lifecycle actions for joining and
 * leaving. */
#include "core/base/mem.h"
#include "core/env/metrics.h"
#include "core/os/clock.h"
#include "core/os/disk.h"
#include "server/audit/log.h"
#include "server/datadir/ids.h"
#include "server/datadir/volume.h"
#include "server/run/inner.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

/* ---- Opening ---- */

/* Set the member ID, the cluster ID and the peer URL from the reconciler, which follows the members
 * file. cluster_to_join is 0 for a new cluster. These values also apply to a snapshot that was
 * restored without flags for the peer URLs or the cluster token. */
static void take_identity(struct server *s, uint64_t cluster_to_join)
{
    const struct reconciler *r = &s->reconciling.reconciler;
    const char *url = members_file_url(&r->file, r->name);
    if (url)
        identity_set_address(&s->id, url);
    s->id.member_id = r->member_id;
    s->id.cluster_id = cluster_to_join ? cluster_to_join : ids_cluster(&s->id.member_id, 1);
    s->conf->initial_cluster_state = cluster_to_join ? CONF_CLUSTER_EXISTING : CONF_CLUSTER_NEW;
}

/* Set the identity for a data directory that already has data. A crash during the first start may
 * have left the WAL empty. In that case, only the member that created the cluster may bootstrap it
 * again. */
static void take_stored_identity(struct server *s)
{
    const struct inspection *found = &s->first_start.inspection;
    take_identity(s, 0);
    if (!found->unowned && !(found->single && found->empty_log))
        s->conf->initial_cluster_state = CONF_CLUSTER_EXISTING;
}

static bool has_url(const struct identity *id, const char *url)
{
    return texts_contain((struct texts){(const char *const *)id->peer_urls, id->peer_url_count},
                         url);
}

/* Report whether the stored data belongs to this server. A server with a copy of another member's
 * volume must not vote as that member.
 *
 * The data must match either `listed`, this server's URL in the members file, or the flags. The
 * flags are accepted too, so that a mistake in that file does not stop the right member. */
static bool is_own_data(const struct server *s, const char *listed)
{
    const struct pb_member *self =
        members_find(state_members(member_state(s->open.member)), s->id.member_id);
    if (listed && has_url(&s->id, listed))
        return true;
    if (identity_is_chosen(s->conf))
        return has_url(&s->id, s->conf->initial_advertise_peer_urls.v[0].text);
    return self && self->name.n > 0 ? slice_is(self->name, s->conf->name) : !listed;
}

enum rc membership_check(struct server *s, struct err *err)
{
    struct reconciler *r = &s->reconciling.reconciler;
    const char *listed = members_file_url(&r->file, r->name);
    reconciler_set_member(r, s->open.member);
    reconciling_resume(&s->reconciling);
    /* during a repair, there is no stored peer URL to compare with */
    if (s->state == LIFE_REPAIRING || is_own_data(s, listed))
        return RC_OK;
    return err_set(err, RC_FOREIGN,
                   "%s belongs to member %" PRIx64 " of cluster %" PRIx64 ", whose peer URL is %s, "
                   "but this server is %s at %s: use this server's own volume or an empty one, or "
                   "correct %s and restart the server",
                   s->conf->data_dir, s->id.member_id, s->id.cluster_id, s->id.address, r->name,
                   listed ? listed : "no listed URL", r->path);
}

/* ---- Closing ---- */

void membership_leave(struct server *s, enum server_state waits_as)
{
    timer_stop(s->env->timers, &s->removed);
    audit_log_close(s->audit);
    s->audit = NULL;
    cluster_log_fini(&s->cluster_log);
    s->cluster_log = (struct cluster_log){0};
    s->published = s->ready = false;
    repair_fini(&s->repair);
    s->repair.active = false;
    env_gauge(s->env, db_damaged, 0);
    reconciler_set_state(&s->reconciling.reconciler, waits_as, s->err->text);
    reconciling_resume(&s->reconciling);
    if (server_has_failed(s))
        return;
    s->failure = RC_OK;
    *s->err = (struct err){0};
}

/* Move a removed member's data aside. One rename moves both the database and the WAL, so a crash
 * cannot separate them. */
enum rc membership_retire(struct server *s, struct err *err)
{
    struct reconciler *r = &s->reconciling.reconciler;
    AUTO(mem_free_at)
    char *kept = mem_printf("%s.removed-%" PRIx64 "-%" PRId64, s->dir.home, r->member_id,
                            os_clock_wall_ms() / 1000);
    enum rc rc = disk_rename(s->env->disk, s->dir.home, kept, err);
    if (rc == RC_OK)
        rc = disk_sync_dir(s->env->disk, s->dir.data, err);
    if (rc != RC_OK)
        return rc;
    log_warn(s->env->log, "members.data_kept", "directory", STR(kept), "do",
             STR("delete this directory when the server has joined the cluster again"));
    reconciler_set_state(r, SERVER_EMPTY, "");
    reconciling_resume(&s->reconciling);
    return RC_OK;
}

/* ---- Adopting a member ---- */

enum rc membership_start(struct server *s, struct err *err)
{
    enum rc rc = peer_transport_load_tls(&s->peer_transport, &s->peers, err);
    if (rc == RC_OK)
        rc = tls_config_begin(&s->clients, err);
    if (rc != RC_OK)
        return rc;
    reconciling_start(&s->reconciling, &s->peer_transport, &s->budget);
    s->installing.reconciling = &s->reconciling;
    if (!s->first_start.empty) {
        take_stored_identity(s);
        return RC_OK;
    }
    reconciling_resume(&s->reconciling);
    /* Check now that the data directory is usable. Otherwise the server would fail each time it is
     * added to the cluster. */
    rc = os_disk_make_path(s->env->disk, s->dir.data, err);
    if (rc == RC_OK && access(s->dir.data, W_OK) != 0)
        rc = err_set(err, rc_of_errno(errno), "cannot write to %s", s->dir.data);
    if (rc == RC_OK)
        rc = volume_check(s->dir.root, s->dir.wal, s->conf->max_request_bytes, err);
    datadir_advise(err);
    return rc;
}

enum rc membership_adopt(struct server *s, struct err *err)
{
    /* Inspect the data directory again, because another process may have restored a backup into it
     * while this server was waiting. */
    server_disconnect(s);
    datadir_fini(&s->dir);
    identity_fini(&s->id);
    enum rc rc = first_start_inspect(&s->first_start, err);
    if (rc == RC_OK)
        rc = first_start_prepare(&s->first_start, err);
    if (rc != RC_OK)
        return rc;
    if (s->first_start.empty)
        take_identity(s, s->reconciling.cluster);
    else
        take_stored_identity(s);
    s->first_start.empty = false;
    server_adopt_data(s);
    return RC_OK;
}
