#include "sim/lib/etcd_wal.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "switch/wal/record.h"

static void make_dir(struct disk *disk, const char *dir)
{
    enum rc rc = disk_mkdir(disk, dir, NULL);
    must(rc == RC_OK || rc == RC_EXISTS);
    const char *slash = strrchr(dir, '/');
    AUTO(mem_free_at)
    char *parent =
        slash ? mem_printf("%.*s", slash == dir ? 1 : (int)(slash - dir), dir) : mem_strdup(".");
    must(disk_sync_dir(disk, parent, NULL) == RC_OK);
}

void sim_etcd_wal_create(struct env *env, const char *dir, struct etcd_wal_owner owner)
{
    AUTO(buf_fini) struct buf records = {0};
    AUTO(buf_fini) struct buf metadata = {0};
    AUTO(buf_fini) struct buf snapshot = {0};
    uint32_t crc = 0;
    etcd_record_encode_pair(owner.member, owner.cluster, &metadata);
    etcd_record_encode_pair(0, 0, &snapshot);
    etcd_record_encode(ETCD_RECORD_CRC, (struct slice){0}, &crc, &records);
    etcd_record_encode(ETCD_RECORD_METADATA, buf_slice(&metadata), &crc, &records);
    etcd_record_encode(ETCD_RECORD_SNAPSHOT, buf_slice(&snapshot), &crc, &records);

    AUTO(mem_free_at) char *path = mem_printf("%s/" SIM_ETCD_WAL_FIRST, dir);
    struct file *file = NULL;
    make_dir(env->disk, dir);
    must(disk_open(env->disk, path, DISK_CREATE | DISK_EXCLUSIVE, &file, NULL) == RC_OK);
    must(file_pwrite(file, records.p, records.n, 0) == RC_OK);
    must(file_sync(file) == RC_OK);
    file_close(file);
    must(disk_sync_dir(env->disk, dir, NULL) == RC_OK);
}
