#include "db/member/runs.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/wr.h"

#define MAGIC          "moat-run"
#define VERSION        1u
#define FILE_BYTES_MAX 4096u

/* ---- Lists and sightings ---- */

bool run_list_contains(const struct run_list *list, struct sighting seen)
{
    if (seen.number < list->first)
        return true;
    if (seen.number - list->first >= list->n)
        return false;
    const struct run *run = &list->v[seen.number - list->first];
    return run->nonce == seen.nonce && run->last_index >= seen.index;
}

static void run_list_add(struct run_list *list, struct run run)
{
    if (list->n == RUNS_MAX) {
        list->first++;
        memmove(list->v, list->v + 1, --list->n * sizeof(run));
    }
    list->v[list->n++] = run;
}

static size_t find_sighting(const struct runs_record *record, uint64_t member)
{
    size_t i = 0;
    while (i < record->seen_n && record->seen[i].member != member)
        i++;
    return i;
}

struct sighting runs_sighting(const struct runs_record *record, uint64_t member)
{
    size_t i = find_sighting(record, member);
    return i < record->seen_n ? record->seen[i] : (struct sighting){.member = member};
}

void runs_note(struct runs_record *record, struct sighting s)
{
    size_t i = find_sighting(record, s.member);
    if (i < record->seen_n)
        record->seen[i] = record->seen[--record->seen_n];
    if (s.number != 0 && record->seen_n < RUNS_SEEN_MAX)
        record->seen[record->seen_n++] = s;
}

/* ---- Encoding ---- */

void run_list_encode(const struct run_list *list, struct buf *out)
{
    buf_append_u64(out, list->first);
    buf_append_u8(out, (uint8_t)list->n);
    for (size_t i = 0; i < list->n; i++) {
        buf_append_u64(out, list->v[i].nonce);
        buf_append_u64(out, list->v[i].last_index);
    }
}

void run_list_decode(struct rd *r, struct run_list *out)
{
    out->first = rd_u64(r);
    size_t n = rd_u8(r);
    r->failed = r->failed || out->first == 0 || n > RUNS_MAX;
    for (out->n = 0; out->n < n && !r->failed; out->n++) {
        out->v[out->n].nonce = rd_u64(r);
        out->v[out->n].last_index = rd_u64(r);
    }
}

void runs_record_encode(const struct runs_record *record, struct buf *out)
{
    AUTO(buf_fini) struct buf body = {0};
    buf_append_u32(&body, VERSION);
    buf_append_u64(&body, record->member);
    buf_append_u64(&body, record->witness);
    run_list_encode(&record->own, &body);
    buf_append_u8(&body, (uint8_t)record->seen_n);
    for (size_t i = 0; i < record->seen_n; i++) {
        buf_append_u64(&body, record->seen[i].member);
        buf_append_u64(&body, record->seen[i].number);
        buf_append_u64(&body, record->seen[i].nonce);
        buf_append_u64(&body, record->seen[i].index);
    }
    buf_append_str(out, MAGIC);
    buf_append_u32(out, crc32c(0, buf_slice(&body)));
    buf_append_slice(out, buf_slice(&body));
}

enum rc runs_record_decode(struct slice in, struct runs_record *out)
{
    struct rd r = {.in = in};
    struct slice magic = rd_bytes(&r, sizeof(MAGIC) - 1);
    uint32_t check = rd_u32(&r);
    if (r.failed || !slice_eq(magic, SLICE_LIT(MAGIC)) || check != crc32c(0, r.in))
        return RC_CORRUPT;
    if (rd_u32(&r) != VERSION)
        return RC_VERSION;
    out->member = rd_u64(&r);
    out->witness = rd_u64(&r);
    run_list_decode(&r, &out->own);
    size_t n = rd_u8(&r);
    if (n > RUNS_SEEN_MAX)
        return RC_CORRUPT;
    for (out->seen_n = 0; out->seen_n < n; out->seen_n++) {
        struct sighting *s = &out->seen[out->seen_n];
        s->member = rd_u64(&r);
        s->number = rd_u64(&r);
        s->nonce = rd_u64(&r);
        s->index = rd_u64(&r);
    }
    return rd_done(&r) == RC_OK ? RC_OK : RC_CORRUPT;
}

/* ---- The file ---- */

static enum rc load(const struct runs *r, struct runs_record *out, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" RUNS_FILE, r->dir);
    uint8_t bytes[FILE_BYTES_MAX];
    struct file *file = NULL;
    size_t n = 0;
    enum rc rc = disk_open(r->env->disk, path, DISK_READ, &file, NULL);
    if (rc == RC_NOT_FOUND)
        return RC_OK;
    if (rc == RC_OK)
        rc = file_pread(file, bytes, sizeof(bytes), 0, &n);
    file_close(file);
    if (rc != RC_OK)
        return err_set(err, rc, "cannot read %s: %s", path, rc_text(rc));
    rc = runs_record_decode(slice_of(bytes, n), out);
    if (rc == RC_VERSION)
        return err_set(err, rc, "%s was written by a newer version of moat; start that version",
                       path);
    if (rc != RC_OK)
        return err_set(err, rc,
                       "%s is damaged, so this member cannot prove that it has lost no data. "
                       "Replace the member (moat ctl member remove, then member add). If no other "
                       "member has data, move that file away and start with --force-new-cluster",
                       path);
    return RC_OK;
}

static enum rc store(const struct runs *r)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" RUNS_FILE, r->dir);
    AUTO(mem_free_at) char *temporary = mem_printf("%s.new", path);
    AUTO(buf_fini) struct buf bytes = {0};
    struct disk *disk = r->env->disk;
    struct file *file = NULL;
    runs_record_encode(&r->writing, &bytes);
    /* Do not reuse an old temporary file: after a failed sync, its pages may look written although
     * they are not on disk. */
    (void)disk_unlink(disk, temporary, NULL);
    enum rc rc = disk_open(disk, temporary, DISK_CREATE | DISK_EXCLUSIVE, &file, NULL);
    if (rc == RC_OK)
        rc = file_pwrite(file, bytes.p, bytes.n, 0);
    if (rc == RC_OK)
        rc = file_sync(file);
    file_close(file);
    if (rc == RC_OK)
        rc = disk_rename(disk, temporary, path, NULL);
    return rc == RC_OK ? disk_sync_dir(disk, r->dir, NULL) : rc;
}

static void save_run(struct job *job)
{
    struct runs *r = CONTAINER_OF(job, struct runs, job);
    r->rc = store(r);
}

static void save_done(struct job *job)
{
    struct runs *r = CONTAINER_OF(job, struct runs, job);
    enum rc rc = r->rc;
    r->busy = false;
    if (rc == RC_OK)
        r->durable = r->writing;
    if (r->again)
        runs_save(r);
    r->on_saved(r, rc);
}

void runs_save(struct runs *r)
{
    r->again = r->busy;
    if (r->busy)
        return;
    r->busy = true;
    r->writing = r->now;
    r->job = (struct job){.run = save_run, .done = save_done};
    worker_submit(r->env->workers, QUEUE_WAL, &r->job);
}

void runs_begin_another(struct runs *r)
{
    run_list_add(&r->now.own, (struct run){rng_u64(r->env->rng), RUN_IS_CURRENT});
    runs_save(r);
}

enum rc runs_open(struct runs *r, struct env *env, const char *dir, uint64_t member,
                  uint64_t last_index, struct err *err)
{
    struct run_list *own = &r->durable.own;
    r->env = env;
    r->dir = dir;
    r->durable.member = 0;
    enum rc rc = load(r, &r->durable, err);
    if (rc != RC_OK)
        return rc;
    if (r->durable.member != member)
        r->durable = (struct runs_record){.member = member, .own.first = 1};
    if (own->n > 0)
        own->v[own->n - 1].last_index = last_index;
    r->now = r->durable;
    run_list_add(&r->now.own, (struct run){rng_u64(env->rng), RUN_IS_CURRENT});
    return RC_OK;
}
