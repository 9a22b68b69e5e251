#include "switch/datadir/snap_write.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/text/json_write.h"
#include "wire/field.h"

#include <inttypes.h>
#include <stdlib.h>

static void begin_dir(struct json_writer *w, const char *path)
{
    json_begin_object(w, path[1] ? strrchr(path, '/') + 1 : "Root");
    JSON_PUT(w, "Path", STR(path));
    json_begin_object(w, "Children");
}

static void end_dir(struct json_writer *w)
{
    json_end(w);
    json_end(w);
}

static void put_key(struct json_writer *w, const char *dir, const char *name, struct slice value)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    json_begin_object(w, name);
    JSON_PUT(w, "Path", STR(path), "Value", BYTES(value));
    JSON_PUT_RAW(w, "Children", "null");
    json_end(w);
}

static void put_member(struct json_writer *w, const struct pb_member *m)
{
    AUTO(mem_free_at) char *dir = mem_printf("/0/members/%" PRIx64, m->id);
    AUTO(buf_fini) struct buf value = {0};
    begin_dir(w, dir);
    struct json_writer fields = json_begin(&value, JSON_GO);
    json_put_strings(&fields, "peerURLs", m->peer_urls, m->peer_urls_n);
    JSON_PUT(&fields, "isLearner", BOOL(m->is_learner));
    json_finish(&fields);
    put_key(w, dir, "raftAttributes", buf_slice(&value));

    buf_clear(&value);
    fields = json_begin(&value, JSON_GO);
    JSON_PUT(&fields, "name", BYTES(m->name));
    json_put_strings(&fields, "clientURLs", m->client_urls, m->client_urls_n);
    json_finish(&fields);
    put_key(w, dir, "attributes", buf_slice(&value));
    end_dir(w);
}

/* etcd decodes this into an initialized store, so omitted fields keep their defaults. */
void snap_encode_store(const struct members *members, const char *version, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_GO);
    begin_dir(&w, "/");
    begin_dir(&w, "/0");
    put_key(&w, "/0", "version", slice_str(version));
    begin_dir(&w, "/0/members");
    for (size_t i = 0; i < members->n; i++)
        put_member(&w, &members->v[i]->m);
    end_dir(&w);
    begin_dir(&w, "/0/removed_members");
    for (size_t i = 0; i < members->removed_n; i++) {
        AUTO(mem_free_at) char *id = mem_printf("%" PRIx64, members->removed[i]);
        put_key(&w, "/0/removed_members", id, SLICE_LIT(""));
    }
    end_dir(&w);
    end_dir(&w);
    begin_dir(&w, "/1");
    json_finish(&w);
}

enum rc snap_write(struct disk *disk, const char *dir, const struct raftpb_snapshot *snapshot,
                   struct err *err)
{
    AUTO(buf_fini) struct buf message = {0};
    AUTO(buf_fini) struct buf bytes = {0};
    raftpb_snapshot_encode(snapshot, &message);
    buf_append_u8(&bytes, TAG_VARINT(1));
    buf_append_varint(&bytes, crc32c(0, buf_slice(&message)));
    buf_append_u8(&bytes, TAG_BYTES(2));
    buf_append_sized(&bytes, buf_slice(&message));

    AUTO(mem_free_at)
    char *path =
        mem_printf("%s/%016" PRIx64 "-%016" PRIx64 ".snap", dir, snapshot->term, snapshot->index);
    struct file *file = NULL;
    enum rc rc = disk_open(disk, path, DISK_CREATE, &file, err);
    if (rc == RC_OK)
        rc = file_pwrite(file, bytes.p, bytes.n, 0);
    if (rc == RC_OK)
        rc = file_truncate(file, bytes.n);
    if (rc == RC_OK)
        rc = file_sync(file);
    file_close(file);
    if (rc != RC_OK)
        return err_set(err, rc, "cannot write %s: %s; check the disk and its free space", path,
                       rc_text(rc));
    return disk_sync_dir(disk, dir, err);
}

static void note_name(void *names, const char *name)
{
    buf_append(names, name, strlen(name) + 1);
}

static bool precedes(const char *name, uint64_t index)
{
    char *rest;
    uint64_t number = strtoull(name, &rest, 16);
    if (rest != name + 16)
        return false;
    if (*rest == '-')
        return strtoull(rest + 1, &rest, 16) < index && strcmp(rest, ".snap") == 0;
    return number < index && strcmp(rest, ".snap.db") == 0;
}

void snap_purge(struct disk *disk, const char *dir, uint64_t index)
{
    AUTO(buf_fini) struct buf names = {0};
    (void)disk_list(disk, dir, note_name, &names, NULL);
    for (struct slice rest = buf_slice(&names); rest.n > 0;) {
        const char *name = (const char *)slice_take_until(&rest, '\0').p;
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
        if (precedes(name, index))
            (void)disk_unlink(disk, path, NULL);
    }
}
