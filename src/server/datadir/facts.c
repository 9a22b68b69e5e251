#include "server/datadir/facts.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "db/member/runs.h"
#include "db/wal/wal.h"
#include "etcd/conf/cluster.h"
#include "server/datadir/datadir.h"
#include "server/datadir/ids.h"
#include "switch/datadir/datadir.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* Return the name of the other member in --initial-cluster that has the member ID `id`, or NULL.
 * Each member's ID is computed from its peer URLs. An entry with this server's own name or peer URL
 * is skipped. */
static const char *find_owner(const struct conf *conf, uint64_t id)
{
    for (size_t i = 0; i < conf->member_count; i++) {
        const struct conf_member *m = &conf->members[i];
        const char *urls[CONF_URLS_MAX];
        for (size_t k = 0; k < m->peer_urls.n; k++)
            urls[k] = m->peer_urls.v[k].text;
        if (strcmp(m->name, conf->name) != 0 &&
            !conf_url_same(&m->peer_urls.v[0], &conf->initial_advertise_peer_urls.v[0]) &&
            ids_member(urls, m->peer_urls.n, conf_cluster_token(conf)) == id)
            return m->name;
    }
    return NULL;
}

static void note_change(void *arg, const struct wal_entry *e)
{
    *(bool *)arg |= e->kind == WAL_CHANGE && e->index > 1;
}

/* Return true if no member was ever added to the cluster. Returns false if the WAL's first entry is
 * gone, because the removed entries may have added one. */
static bool never_grew(struct wal_options options)
{
    struct wal_recovered found;
    struct err unused = {0};
    bool changed = false;
    options.arg = &changed;
    options.unlocked = true;
    return wal_inspect(&options, 1, note_change, &found, &unused) == RC_OK && !changed &&
           found.first_index <= 1;
}

bool facts_is_copy(const char *wal, uint64_t member)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" RUNS_FILE, wal);
    AUTO(buf_fini) struct buf bytes = {0};
    struct runs_record record;
    return origin_read(path, &bytes) == 0 &&
           runs_record_decode(buf_slice(&bytes), &record) == RC_OK && record.member == member &&
           record.witness == member;
}

static void read_identity(const struct conf *conf, const char *wal, bool read_log,
                          struct review_data *out)
{
    struct disk disk;
    struct rng rng = {0}; /* unused: the WAL needs random numbers only to create segments */
    struct env env = {.disk = &disk, .rng = &rng};
    struct wal_options options = {.env = &env, .dir = wal};
    os_disk_init(&disk);
    if (wal_owner(&env, wal, &options.cluster_id, &options.member_id) != RC_OK)
        return;
    uint64_t founder = options.member_id;
    out->exists = true;
    out->is_copy = facts_is_copy(wal, options.member_id);
    out->owner = find_owner(conf, options.member_id);
    out->alone = read_log && conf->member_count > 1 &&
                 ids_cluster(&founder, 1) == options.cluster_id && never_grew(options);
}

bool facts_gather(const struct conf *conf, const struct origin *o, struct review_data *out)
{
    AUTO(mem_free_at) char *data = origin_path(o, conf->data_dir);
    AUTO(mem_free_at) char *wal = *conf->wal_dir ? origin_path(o, conf->wal_dir) : mem_strdup("");
    AUTO(datadir_fini) struct datadir dir = {0};
    struct err why = {0};
    *out = (struct review_data){0};
    if (!data || !wal || (o->uid != geteuid() && access(data, R_OK | X_OK) != 0 && errno == EACCES))
        return false;
    enum rc rc = datadir_find_as(data, wal, conf->as_etcd, &dir, &why);
    out->home = mem_strdup(dir.home);
    out->db = mem_strdup(dir.db);
    out->exists = access(dir.db, F_OK) == 0;
    enum switch_dir_kind kind = switch_dir_kind(data, wal);
    if (o->real_etcd || kind == SWITCH_DIR_LOCKED ||
        (kind == SWITCH_DIR_ETCD && conf->switch_from_etcd))
        return true;
    if (rc != RC_OK) {
        out->foreign = why;
        out->convertible = layout_is_convertible(data);
    } else {
        read_identity(conf, dir.wal, o->pid == 0, out);
    }
    return true;
}

void facts_fini(struct review_data *d)
{
    free(d->home);
    free(d->db);
    *d = (struct review_data){0};
}
