/* Reads facts about the WAL without opening it, for a member whose other data is lost. They come
 * from the newest segment: if wal_hand_over has assigned the WAL to another cluster, older segments
 * may still have the old cluster ID. */
#include "db/wal/wal.h"

#include "core/base/mem.h"
#include "db/wal/access.h"
#include "db/wal/format.h"

#include <string.h>

static void note_segment(void *arg, const char *name)
{
    uint64_t seq;
    if (wal_segment_name_parse(name, &seq) && strcmp(name, arg) > 0)
        memcpy(arg, name, WAL_NAME_BYTES);
}

static enum rc read_newest_header(struct env *env, const char *dir, struct wal_header *out)
{
    char name[WAL_NAME_BYTES] = {0};
    struct file *f = NULL;
    enum rc rc = disk_list(env->disk, dir, note_segment, name, NULL);
    if (rc != RC_OK || !name[0])
        return rc == RC_OK ? RC_NOT_FOUND : rc;
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    AUTO(buf_fini) struct buf block = {0};
    rc = wal_open_file(env, path, DISK_READ, &f, NULL);
    if (rc != RC_OK)
        return rc;
    rc = wal_file_pread(env, f, &block, WAL_HEADER_BYTES, 0);
    file_close(f);
    if (rc == RC_OK)
        rc = block.n == WAL_HEADER_BYTES ? wal_header_parse(block.p, out) : RC_CORRUPT;
    return rc;
}

enum rc wal_owner(struct env *env, const char *dir, uint64_t *cluster_id, uint64_t *member_id)
{
    struct wal_header header;
    enum rc rc = read_newest_header(env, dir, &header);
    if (rc != RC_OK)
        return rc;
    *cluster_id = header.cluster_id;
    *member_id = header.member_id;
    return RC_OK;
}

bool wal_has_advanced(struct env *env, const char *dir)
{
    struct wal_header header;
    return read_newest_header(env, dir, &header) == RC_OK && header.first_index > 1;
}
