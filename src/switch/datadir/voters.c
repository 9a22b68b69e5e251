/* voters - compares etcd's member list with the configuration of etcd's Raft.
 *
 * moat counts the voters of the member list, and etcd counts those of Raft. If the two differ, moat
 * and etcd can each form a quorum. They differ after `member update` on a learner in older releases
 * (etcd-io/etcd#21694), and if an upgrade or a restore tool has left outdated member rows. */
#include "switch/datadir/inner.h"

#include "core/base/wr.h"

#include <inttypes.h>

enum role { ROLE_NONE, ROLE_VOTER, ROLE_LEARNER };

static enum role listed_role(const struct etcd_members *ms, uint64_t id)
{
    for (size_t i = 0; i < ms->n; i++)
        if (ms->v[i].id == id)
            return ms->v[i].is_learner ? ROLE_LEARNER : ROLE_VOTER;
    return ROLE_NONE;
}

static enum role raft_role(const struct raftpb_conf_state *conf, uint64_t id)
{
    for (size_t i = 0; i < conf->voter_n; i++)
        if (conf->voters[i] == id)
            return ROLE_VOTER;
    for (size_t i = 0; i < conf->learner_n; i++)
        if (conf->learners[i] == id)
            return ROLE_LEARNER;
    return ROLE_NONE;
}

static void compare(struct etcd_source *s, const struct raftpb_conf_state *conf, uint64_t id)
{
    if (listed_role(&s->members, id) != raft_role(conf, id))
        buf_append_u64(&s->disputed, id);
}

/* Before etcd 3.6, the list is the snapshot's. Later it is the database's, which also has Raft's
 * configuration. That copy is outdated after a restore, until the members change. */
static const struct raftpb_conf_state *conf_of_list(struct etcd_source *s)
{
    uint64_t snapshot = etcd_wal_snapshot_index(s->wal);
    if (s->version < 6)
        return &s->snapshot_conf;
    bool changed = s->db.index > etcd_wal_last_index(s->wal) ||
                   etcd_wal_next_conf_change(s->wal, snapshot, s->db.index) != 0;
    if (changed && raft_role(&s->db.conf, etcd_wal_owner(s->wal).member) != ROLE_NONE)
        return &s->db.conf;
    return etcd_snap_read(s, snapshot, NULL) == RC_OK ? &s->snapshot_conf : &s->db.conf;
}

void switch_compare_voters(struct etcd_source *s)
{
    const struct raftpb_conf_state *conf = conf_of_list(s);
    for (size_t i = 0; i < s->members.n; i++)
        compare(s, conf, s->members.v[i].id);
    for (size_t i = 0; i < conf->voter_n; i++)
        compare(s, conf, conf->voters[i]);
    for (size_t i = 0; i < conf->learner_n; i++)
        compare(s, conf, conf->learners[i]);
}

enum rc switch_check_voters(const struct etcd_source *s, struct err *err)
{
    for (size_t at = 0; at < s->disputed.n; at += sizeof(uint64_t)) {
        uint64_t id = load_u64(s->disputed.p + at);
        /* A removal takes effect both in the list and in Raft. */
        if (etcd_members_has_removed(&s->committed, id))
            continue;
        if (listed_role(&s->committed, id) == ROLE_NONE)
            return err_set(err, RC_CORRUPT,
                           "etcd's Raft configuration in %s has member %" PRIx64 ", which `etcdctl "
                           "member list` lacks, so moat and etcd would count different quorums; "
                           "save a snapshot, and restore it with `moat etcdutl snapshot restore`",
                           s->paths.member, id);
        return err_set(err, RC_CORRUPT,
                       "`etcdctl member list` and etcd's Raft configuration in %s disagree on "
                       "whether member %" PRIx64 " votes, so moat and etcd would count different "
                       "quorums; start etcd, run `etcdctl member remove %" PRIx64 "`, and add the "
                       "member again with an empty data directory if you need it; " RESTORE_FIX,
                       s->paths.member, id, id);
    }
    /* A snapshot records both the list and Raft's configuration, which can then be compared. */
    if (s->updated_learner != 0)
        return err_set(
            err, RC_UNSUPPORTED,
            "the WAL in %s has a `member update` of learner %" PRIx64 ", after which "
            "some etcd releases list a learner as a voter, so moat cannot tell the voters "
            "of etcd's Raft configuration; restart etcd on this member once with "
            "--snapshot-count=1",
            s->paths.wal, s->updated_learner);
    return RC_OK;
}
