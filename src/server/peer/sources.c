/* Remembers the address from which each member last connected, because DNS may be outdated.
 *
 * The addresses are saved in a file (docs/internals/formats/peer.md). Without it, two members that
 * restart one after the other might not find each other. The addresses are only hints, so the file
 * is not synced, and I/O errors are ignored. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "server/peer/inner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ID_BYTES   17u /* the member ID in hexadecimal, and a space */
#define LINE_BYTES (ID_BYTES + PEER_SOURCE_MAX + 1u)

/* A worker writes the file, because a frozen file system must not block the event loop. */
struct sources_job {
    struct job job;
    struct peers *peers;
    const char *path;
    struct buf lines;
    bool outdated; /* an address has changed since the job was submitted */
};

static void save(struct peers *p);

/* When the table is full, a new member takes the slot of another one. */
static size_t slot_of(const struct peers *p, uint64_t id)
{
    for (size_t i = 0; i < PEERS_MAX; i++)
        if (p->sources[i].id == id || p->sources[i].id == 0)
            return i;
    return id % PEERS_MAX;
}

void sources_load(struct peers *p)
{
    struct file *f;
    if (!p->opt.sources || disk_open(p->env->disk, p->opt.sources, DISK_READ, &f, NULL) != RC_OK)
        return;
    for (size_t i = 0; i < PEERS_MAX; i++) {
        char line[LINE_BYTES + 1] = "";
        size_t got;
        if (file_pread(f, line, LINE_BYTES, i * LINE_BYTES, &got) != RC_OK || got < LINE_BYTES)
            break;
        const char *ip = line + ID_BYTES;
        p->sources[i].id = strtoull(line, NULL, 16);
        snprintf(p->sources[i].ip, sizeof(p->sources[i].ip), "%.*s", (int)strcspn(ip, " "), ip);
    }
    file_close(f);
}

const char *peers_source(const struct peers *p, uint64_t id)
{
    const struct peer_source *s = &p->sources[slot_of(p, id)];
    return s->id == id && ip_is_address(s->ip) ? s->ip : NULL;
}

static void write_file(struct job *job)
{
    struct sources_job *j = CONTAINER_OF(job, struct sources_job, job);
    struct file *f = NULL;
    if (disk_open(j->peers->env->disk, j->path, DISK_CREATE, &f, NULL) == RC_OK)
        (void)!file_pwrite(f, j->lines.p, j->lines.n, 0);
    file_close(f);
}

static void on_written(struct job *job)
{
    struct sources_job *j = CONTAINER_OF(job, struct sources_job, job);
    j->peers->sources_job = NULL;
    if (j->outdated)
        save(j->peers);
    buf_fini(&j->lines);
    free(j);
}

static void save(struct peers *p)
{
    struct sources_job *j = p->sources_job = mem_alloc(sizeof(*j));
    *j = (struct sources_job){
        .job = {.run = write_file, .done = on_written}, .peers = p, .path = p->opt.sources};
    for (size_t i = 0; i < PEERS_MAX && p->sources[i].id != 0; i++)
        buf_printf(&j->lines, "%016" PRIx64 " %-*s\n", p->sources[i].id, (int)PEER_SOURCE_MAX,
                   p->sources[i].ip);
    worker_submit(p->env->workers, QUEUE_POOL, &j->job);
}

void sources_store(struct peers *p, const struct peer_source *s)
{
    p->sources[slot_of(p, s->id)] = *s;
    if (p->sources_job)
        p->sources_job->outdated = true;
    else if (p->opt.sources)
        save(p);
}
