#include "server/v3/spool.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

/* Location of a piece: HERE (in memory) -> LEAVING (being written) -> AWAY (in the file) -> COMING
 * (being read) -> HERE. A worker owns the piece's bytes during the write or read. */
enum place { HERE, LEAVING, AWAY, COMING };

struct piece {
    struct list link;
    struct list to_file; /* in spool.to_file while the piece waits to be written */
    enum place place;
    struct buf bytes;
    size_t n;
    size_t taken;
    uint64_t at; /* offset in the file */
    uint32_t crc;
};

struct spool {
    struct job job;
    struct list link; /* in spools.all */
    struct spools *all;
    const struct spool_ops *ops;
    void *arg;
    struct list pieces;
    struct list to_file;
    struct piece *moving; /* the piece that the running job reads or writes */
    enum rc rc;           /* result of the last job */
    struct file *file;
    uint64_t filed;
    unsigned number;
    bool busy;
    bool awaited;
    bool freed;
};

void spools_init(struct spools *all, struct env *env, struct http_budget *budget, const char *path)
{
    *all = (struct spools){.env = env,
                           .budget = budget,
                           .path = path,
                           .memory_max = SPOOL_MEMORY_MAX,
                           .files_max = SPOOL_FILES_MAX};
    list_init(&all->all);
}

void spools_fini(struct spools *all)
{
    while (!list_empty(&all->all))
        worker_drain(all->env->workers, QUEUE_POOL);
    must(all->memory == 0 && all->writing == 0 && all->filed == 0);
}

bool spools_busy(const struct spools *all)
{
    return all->writing >= SPOOL_WRITING_MAX;
}

static struct piece *first(const struct spool *s)
{
    return list_empty(&s->pieces) ? NULL : CONTAINER_OF(s->pieces.next, struct piece, link);
}

bool spool_empty(const struct spool *s)
{
    return list_empty(&s->pieces);
}

/* ---- Memory ---- */

static void charge(struct spools *all, size_t n)
{
    all->memory += n;
    if (all->budget)
        all->budget->used += n;
}

static void drop_bytes(struct spools *all, struct piece *p)
{
    all->memory -= p->bytes.cap;
    if (all->budget)
        all->budget->used -= p->bytes.cap;
    buf_fini(&p->bytes);
}

static void leave_queue(struct spools *all, struct piece *p)
{
    if (!list_empty(&p->to_file))
        all->writing -= p->n;
    list_remove(&p->to_file);
}

static void drop(struct spools *all, struct piece *p)
{
    leave_queue(all, p);
    drop_bytes(all, p);
    list_remove(&p->link);
    free(p);
}

/* ---- Functions that run on a worker thread ---- */

/* Create the temporary file and unlink it immediately, so that no other process can open it and it
 * disappears when this process exits. */
static enum rc make_file(struct spool *s)
{
    struct disk *disk = s->all->env->disk;
    AUTO(mem_free_at) char *path = mem_printf("%s-%u", s->all->path, s->number);
    (void)!disk_unlink(disk, path, NULL); /* a killed process may have left the file */
    enum rc rc = disk_open(disk, path, DISK_CREATE | DISK_EXCLUSIVE, &s->file, NULL);
    return rc == RC_OK ? disk_unlink(disk, path, NULL) : rc;
}

static void write_piece(struct job *job)
{
    struct spool *s = CONTAINER_OF(job, struct spool, job);
    struct piece *p = s->moving;
    s->rc = s->file ? RC_OK : make_file(s);
    if (s->rc == RC_OK)
        s->rc = file_pwrite(s->file, p->bytes.p, p->n, p->at);
    p->crc = crc32c(0, buf_slice(&p->bytes));
}

static void read_piece(struct job *job)
{
    struct spool *s = CONTAINER_OF(job, struct spool, job);
    struct piece *p = s->moving;
    size_t got = 0;
    s->rc = file_pread(s->file, buf_extend(&p->bytes, p->n), p->n, p->at, &got);
    if (s->rc == RC_OK && (got < p->n || crc32c(0, buf_slice(&p->bytes)) != p->crc))
        s->rc = RC_CORRUPT;
}

/* Close the temporary file on a worker thread. Closing frees the file's disk blocks, which is slow
 * for a large file. */
static void close_file(struct job *job)
{
    file_close(CONTAINER_OF(job, struct spool, job)->file);
}

/* ---- Functions that run on the event loop ---- */

static void submit(struct spool *s, void (*run)(struct job *), void (*done)(struct job *))
{
    s->busy = true;
    s->job = (struct job){.run = run, .done = done};
    worker_submit(s->all->env->workers, QUEUE_POOL, &s->job);
}

static void closed(struct job *job)
{
    struct spool *s = CONTAINER_OF(job, struct spool, job);
    list_remove(&s->link);
    free(s);
}

static void written(struct job *job);
static void on_piece_read(struct job *job);

/* Start the spool's next job. Reading a piece that the client waits for has priority over
 * writing. */
static void start_next_job(struct spool *s)
{
    struct piece *p = first(s);
    if (s->busy)
        return;
    if (s->freed) {
        while ((p = first(s)))
            drop(s->all, p);
        submit(s, close_file, closed);
    } else if (s->awaited && p && p->place == AWAY) {
        p->place = COMING;
        s->moving = p;
        submit(s, read_piece, on_piece_read);
    } else if (!list_empty(&s->to_file)) {
        s->moving = CONTAINER_OF(list_pop(&s->to_file), struct piece, to_file);
        s->moving->place = LEAVING;
        submit(s, write_piece, written);
    }
}

static void moved(struct spool *s, struct piece *p)
{
    bool wanted = s->awaited && !s->freed && p == first(s) && p->place == HERE;
    s->busy = false;
    s->moving = NULL;
    if (s->rc != RC_OK && !s->freed) {
        s->ops->lost(s->arg, s->rc);
        return;
    }
    s->awaited = s->awaited && !wanted;
    start_next_job(s);
    if (wanted)
        s->ops->ready(s->arg);
}

static void written(struct job *job)
{
    struct spool *s = CONTAINER_OF(job, struct spool, job);
    struct piece *p = s->moving;
    s->all->writing -= p->n;
    p->place = s->awaited && p == first(s) ? HERE : AWAY;
    if (p->place == AWAY)
        drop_bytes(s->all, p);
    moved(s, p);
}

static void on_piece_read(struct job *job)
{
    struct spool *s = CONTAINER_OF(job, struct spool, job);
    struct piece *p = s->moving;
    charge(s->all, p->bytes.cap);
    p->place = HERE;
    moved(s, p);
}

struct spool *spool_new(struct spools *all, const struct spool_ops *ops, void *arg)
{
    struct spool *s = mem_zalloc(sizeof(*s));
    s->all = all;
    s->ops = ops;
    s->arg = arg;
    s->number = all->made++;
    list_init(&s->pieces);
    list_init(&s->to_file);
    list_add_tail(&all->all, &s->link);
    return s;
}

void spool_free(struct spool *s)
{
    if (!s)
        return;
    s->freed = true;
    s->all->filed -= s->filed;
    s->filed = 0;
    start_next_job(s);
}

static struct spool *fullest(struct spool *most)
{
    list_each (item, &most->all->all) {
        struct spool *s = CONTAINER_OF(item, struct spool, link);
        if (s->filed > most->filed)
            most = s;
    }
    return most;
}

/* Queue the piece for writing to the temporary file. While the files of all spools together exceed
 * their limit, drop the largest spool. If no file can be written, drop `s`. Return false if `s` was
 * dropped. */
static bool file_piece(struct spool *s, struct piece *p)
{
    struct spools *all = s->all;
    bool none = !all->path || all->disk_low;
    p->at = s->filed;
    s->filed += p->n;
    all->filed += p->n;
    all->writing += p->n;
    list_add_tail(&s->to_file, &p->to_file);
    while (none || all->filed > all->files_max) {
        struct spool *out = none ? s : fullest(s);
        out->ops->lost(out->arg, none && all->path ? RC_NO_SPACE : RC_LIMIT);
        if (out == s)
            return false;
    }
    start_next_job(s);
    return true;
}

bool spool_add(struct spool *s, struct buf *piece)
{
    struct spools *all = s->all;
    struct piece *p = mem_zalloc(sizeof(*p));
    p->bytes = *piece;
    p->n = piece->n;
    *piece = (struct buf){0};
    list_init(&p->to_file);
    list_add_tail(&s->pieces, &p->link);
    charge(all, p->bytes.cap);
    bool fits = all->memory <= all->memory_max &&
                (!all->budget || all->budget->used <= all->budget->max / 2);
    return fits || file_piece(s, p);
}

enum rc spool_take(struct spool *s, struct buf *out, size_t max)
{
    struct piece *p = first(s);
    if (!p)
        return RC_END;
    if (p->place != HERE) {
        s->awaited = true;
        start_next_job(s);
        return RC_AGAIN;
    }
    size_t left = p->n - p->taken;
    size_t n = left < max ? left : max;
    buf_append(out, p->bytes.p + p->taken, n);
    p->taken += n;
    if (p->taken == p->n)
        drop(s->all, p);
    return RC_OK;
}
