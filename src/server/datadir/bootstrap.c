#include "server/datadir/bootstrap.h"

#include "core/base/mem.h"
#include "db/member/address.h"
#include "db/state/members.h"
#include "etcd/conf/cluster.h"
#include "etcd/discovery/discovery.h"
#include "server/datadir/ids.h"
#include "wire/raft_request.h"

#include <stdlib.h>

/* The request ID in the first log entry of a new cluster. */
#define FIRST_REQUEST 1u

static uint64_t id_of(const struct conf *conf, const struct conf_member *m)
{
    const char **urls = mem_calloc(m->peer_urls.n, sizeof(*urls));
    for (size_t i = 0; i < m->peer_urls.n; i++)
        urls[i] = m->peer_urls.v[i].text;
    uint64_t id = ids_member(urls, m->peer_urls.n, conf_cluster_token(conf));
    free(urls);
    return id;
}

void bootstrap_ids(const struct conf *conf, uint64_t *member, uint64_t *cluster)
{
    uint64_t *ids = mem_calloc(conf->member_count, sizeof(*ids));
    *member = 0;
    for (size_t i = 0; i < conf->member_count; i++) {
        ids[i] = id_of(conf, &conf->members[i]);
        if (strcmp(conf->members[i].name, conf->name) == 0)
            *member = ids[i];
    }
    *cluster = ids_cluster(ids, conf->member_count);
    free(ids);
}

static int by_id(const void *a, const void *b)
{
    const struct pb_member *x = a;
    const struct pb_member *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

struct pb_member *bootstrap_members(const struct conf *conf, struct arena *arena)
{
    struct pb_member *members = arena_zalloc(arena, conf->member_count * sizeof(*members));
    for (size_t i = 0; i < conf->member_count; i++) {
        const struct conf_member *m = &conf->members[i];
        members[i].id = id_of(conf, m);
        members[i].peer_urls_n = m->peer_urls.n;
        members[i].peer_urls = arena_alloc(arena, m->peer_urls.n * sizeof(struct slice));
        for (size_t k = 0; k < m->peer_urls.n; k++)
            members[i].peer_urls[k] = slice_str(m->peer_urls.v[k].text);
    }
    qsort(members, conf->member_count, sizeof(*members), by_id);
    return members;
}

struct member_ops {
    struct arena arena;
    struct storage_op v[2 * CONF_MEMBERS_MAX]; /* deletions, then puts */
    size_t n;
};

static bool delete_row(void *arg, struct slice key, struct slice value)
{
    struct member_ops *ops = arg;
    (void)value;
    ops->v[ops->n++] =
        (struct storage_op){TABLE_MEMBER, STORAGE_DELETE, arena_copy(&ops->arena, key)};
    return ops->n < CONF_MEMBERS_MAX;
}

enum rc bootstrap_store_members(const struct conf *conf, struct storage *storage, struct err *err)
{
    struct member_ops ops = {0};
    enum rc rc = storage_scan(storage, TABLE_MEMBER, (struct slice){0}, delete_row, &ops);
    const struct pb_member *members = conf ? bootstrap_members(conf, &ops.arena) : NULL;
    for (size_t i = 0; conf && i < conf->member_count; i++)
        ops.v[ops.n++] = members_row(&members[i], &ops.arena);
    if (rc == RC_OK && ops.n > 0)
        rc = storage_commit(storage, ops.v, ops.n);
    if (rc == RC_OK && ops.n > 0)
        rc = storage_sync(storage);
    arena_fini(&ops.arena);
    return rc == RC_OK
               ? rc
               : err_set(err, rc, "cannot write the member list to the restored database: %s",
                         rc_text(rc));
}

void bootstrap_plan(const struct conf *conf, struct bootstrap *out)
{
    size_t n = conf->member_count;
    struct arena arena = {0};
    struct buf body = {0};
    *out = (struct bootstrap){.joins = conf->initial_cluster_state == CONF_CLUSTER_EXISTING};
    if (n <= 1 || out->joins)
        return;
    struct pb_member *members = bootstrap_members(conf, &arena);
    out->servers = mem_calloc(n, sizeof(*out->servers));
    out->addresses = mem_calloc(n, sizeof(*out->addresses));
    for (size_t i = 0; i < n; i++) {
        out->addresses[i] = address_join(members[i].peer_urls, members[i].peer_urls_n);
        out->servers[i] = (struct consensus_server){members[i].id, out->addresses[i]};
    }
    wire_encode(&wire_member_begin_request, &(struct pb_member_begin_request){members, n}, &body);
    raft_request_begin(&out->command, FIRST_REQUEST);
    raft_request_embed(&out->command, RAFT_REQUEST_MEMBER_BEGIN, buf_slice(&body));
    out->beginning = (struct consensus_bootstrap){out->servers, n, buf_slice(&out->command)};
    buf_fini(&body);
    arena_fini(&arena);
}

void bootstrap_fini(struct bootstrap *b)
{
    for (size_t i = 0; i < b->beginning.server_n; i++)
        free(b->addresses[i]);
    free(b->addresses);
    free(b->servers);
    buf_fini(&b->command);
    *b = (struct bootstrap){0};
}

enum rc bootstrap_discover(struct conf *conf, struct log *log, struct err *err)
{
    uint64_t member = 0;
    uint64_t cluster = 0;
    if (conf_discovery_token(conf) && conf->initial_cluster_state == CONF_CLUSTER_EXISTING)
        return err_set(err, RC_INVALID,
                       "a discovery token can only start a new cluster, and %s has no data. If "
                       "this member had data, check that its volume is mounted. To join a running "
                       "cluster (--initial-cluster-state=existing), omit the token and use the "
                       "flags that `member add` prints",
                       conf->data_dir);
    /* Validate this member's own flags. Discovery has not added the other members to conf yet. */
    enum rc rc = conf_check_bootstrap(conf, err);
    if (rc != RC_OK)
        return rc;
    bootstrap_ids(conf, &member, &cluster);
    return discovery_join(conf, member, log, err);
}
