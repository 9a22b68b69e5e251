#include "ssh/hub/names.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "net/io/resolve.h"
#include "ssh/policy/policy.h"
#include "ssh/proto/key.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define MAGIC "moat hub names "
#define HEAD  MAGIC "1\n"
#define PART  NAMES_FILE ".new"

enum { VERB, ACCOUNT, PLACE, OWNER, CA, HOST, PORT, ADDRESS, LOCAL, LOCAL_PORT, KEY, FIELDS };

struct names {
    struct io_loop *loop;
    int dir;
    int fd; /* -1 if the file must be rewritten, e.g. after a write error */
    size_t lines;
    struct sync *sync;             /* the fsync in progress, or NULL */
    bool unsynced;                 /* the file changed after `sync` started */
    bool renamed;                  /* the next sync must also sync the directory */
    struct compaction *compaction; /* the compaction in progress, or NULL */
};

struct sync {
    struct lookup job;
    struct names *file;
    int fd;
    int dir; /* directory to sync, or -1 */
    bool failed;
};

struct compaction {
    struct lookup job;
    struct names *file;
    int fd;
    struct buf lines; /* contents of the new file; owned by the worker thread */
    struct buf later; /* lines appended during the compaction; owned by the event loop */
    size_t n;         /* total number of lines in `lines` and `later` */
    bool failed;
};

/* ---- Lines ---- */

bool names_split(char *line, char **fields, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!(fields[i] = strsep(&line, "\t")))
            return false;
    return !line;
}

bool names_parse_line(struct slice text, names_visit *visit, void *arg)
{
    AUTO(mem_free_at) char *line = memcpy(mem_zalloc(text.n), text.p, text.n - 1);
    AUTO(buf_fini) struct buf blob = {0};
    struct name name = {0};
    char *f[FIELDS] = {0};
    bool taken = line[0] == '+';
    if (!names_split(line, f, taken ? FIELDS : OWNER) || strcmp(f[VERB], taken ? "+" : "-") != 0)
        return false;
    if (taken) {
        if (!permit_is_fingerprint(slice_str(f[OWNER])) ||
            ssh_line_read(slice_str(f[KEY]), &blob, NULL) != RC_OK)
            return false;
        const char *comment = strchr(f[KEY], '#');
        name = (struct name){.owner = f[OWNER],
                             .ca = f[CA],
                             .host = f[HOST],
                             .picked = strcmp(f[PORT], "picked") == 0,
                             .address = f[ADDRESS],
                             .local_address = f[LOCAL],
                             .local_port = (uint16_t)strtoul(f[LOCAL_PORT], NULL, 10),
                             .blob = buf_slice(&blob),
                             .file = comment ? comment + 1 : NULL};
    }
    name.account = f[ACCOUNT];
    if (address_parse(f[PLACE], &name.addr, NULL) != RC_OK)
        return false;
    visit(arg, &name, taken);
    return true;
}

enum rc names_parse(struct slice text, names_visit *visit, void *arg, struct err *err)
{
    if (!slice_has_prefix(text, SLICE_LIT(MAGIC)))
        return err_set(err, RC_CORRUPT,
                       "not a valid file of tunnel endpoint names; if you remove it, all endpoint "
                       "names are released");
    if (!slice_has_prefix(text, SLICE_LIT(HEAD)))
        return err_set(err, RC_VERSION,
                       "the file was written by a newer version of moat; use that version");
    text = slice_skip(text, strlen(HEAD));
    /* Ignore everything from the first NUL byte: a crash can leave an unwritten block that reads as
     * zeros. */
    text.n = strnlen((const char *)text.p, text.n);
    const uint8_t *end;
    for (size_t number = 2; (end = memchr(text.p, '\n', text.n)); number++) {
        size_t n = (size_t)(end - text.p) + 1;
        if (!names_parse_line(slice_of(text.p, n), visit, arg))
            return err_set(err, RC_CORRUPT, "line %zu is corrupt; remove that line", number);
        text = slice_skip(text, n);
    }
    return RC_OK;
}

void names_format(const struct name *name, bool taken, struct buf *out)
{
    char addr[ADDRESS_TEXT_MAX];
    buf_printf(out, "%c\t%s\t%s", taken ? '+' : '-', name->account,
               address_format(&name->addr, addr));
    if (taken) {
        buf_printf(out, "\t%s\t%s\t%s\t%s\t%s\t%s\t%u\t", name->owner, name->ca, name->host,
                   name->picked ? "picked" : "asked", name->address, name->local_address,
                   name->local_port);
        ssh_line_write(name->blob, "", out);
        if (name->file && !strpbrk(name->file, " \t\r\n"))
            buf_printf(out, " #%s", name->file);
    }
    buf_append_u8(out, '\n');
}

/* ---- Syncing ---- */

static void sync_soon(struct names *f);

static void give_up(struct names *f)
{
    if (f->fd >= 0)
        close(f->fd);
    f->fd = -1;
}

static void sync_run(struct lookup *job)
{
    struct sync *s = CONTAINER_OF(job, struct sync, job);
    s->failed = fdatasync(s->fd) != 0 || (s->dir >= 0 && fsync(s->dir) != 0);
}

static void sync_done(struct lookup *job)
{
    struct sync *s = CONTAINER_OF(job, struct sync, job);
    s->file->sync = NULL;
    if (s->failed)
        give_up(s->file);
    else if (s->file->unsynced)
        sync_soon(s->file);
}

static void sync_free(struct lookup *job)
{
    struct sync *s = CONTAINER_OF(job, struct sync, job);
    if (s->fd >= 0)
        close(s->fd);
    if (s->dir >= 0)
        close(s->dir);
    free(s);
}

static void sync_soon(struct names *f)
{
    static const struct lookup_kind kind = {sync_run, sync_done, sync_free};
    f->unsynced = f->sync != NULL;
    if (f->sync)
        return;
    f->sync = mem_alloc(sizeof(*f->sync));
    *f->sync = (struct sync){.job.kind = &kind, .file = f, .fd = fcntl(f->fd, F_DUPFD_CLOEXEC, 0)};
    f->sync->dir = f->renamed ? fcntl(f->dir, F_DUPFD_CLOEXEC, 0) : -1;
    f->renamed = f->renamed && f->sync->dir < 0;
    lookup_begin(f->loop, &f->sync->job);
}

/* ---- Compacting ---- */

static void compaction_run(struct lookup *job)
{
    struct compaction *c = CONTAINER_OF(job, struct compaction, job);
    c->failed = fd_write_all(c->fd, SLICE_LIT(HEAD)) != RC_OK ||
                fd_write_all(c->fd, buf_slice(&c->lines)) != RC_OK || fdatasync(c->fd) != 0;
    buf_fini(&c->lines);
}

static void compaction_done(struct lookup *job)
{
    struct compaction *c = CONTAINER_OF(job, struct compaction, job);
    struct names *f = c->file;
    f->compaction = NULL;
    if (c->failed || f->fd < 0 || fd_write_all(c->fd, buf_slice(&c->later)) != RC_OK ||
        renameat(f->dir, PART, f->dir, NAMES_FILE) != 0)
        return;
    give_up(f);
    f->fd = c->fd;
    f->lines = c->n;
    f->renamed = true;
    c->fd = -1;
    sync_soon(f);
}

static void compaction_free(struct lookup *job)
{
    struct compaction *c = CONTAINER_OF(job, struct compaction, job);
    if (c->fd >= 0)
        close(c->fd);
    buf_fini(&c->lines);
    buf_fini(&c->later);
    free(c);
}

/* Cancel the compaction. Its thread may still be writing to the temporary file, so unlink that
 * file; the next rewrite then creates a new one. */
static void compaction_cancel(struct names *f)
{
    if (!f->compaction)
        return;
    lookup_cancel(&f->compaction->job);
    f->compaction = NULL;
    (void)unlinkat(f->dir, PART, 0);
}

/* ---- The file ---- */

static enum rc read_all(int dir, struct buf *out)
{
    char piece[BUFSIZ];
    ssize_t n;
    int fd = openat(dir, NAMES_FILE, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return rc_of_errno(errno);
    while ((n = read(fd, piece, sizeof(piece))) > 0)
        buf_append(out, piece, (size_t)n);
    close(fd);
    return n == 0 ? RC_OK : RC_IO;
}

enum rc names_open(struct io_loop *loop, int dir, names_visit *visit, void *arg, struct names **out,
                   struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    enum rc rc = read_all(dir, &text);
    if (rc == RC_OK)
        rc = names_parse(buf_slice(&text), visit, arg, err);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return err_set(err, rc, "%s", rc_text(rc));
    *out = mem_alloc(sizeof(**out));
    **out = (struct names){.loop = loop, .dir = dir, .fd = -1};
    return RC_OK;
}

void names_close(struct names *f)
{
    if (!f)
        return;
    compaction_cancel(f);
    if (f->sync) {
        lookup_cancel(&f->sync->job);
        (void)fdatasync(f->fd);
        (void)fsync(f->dir);
    }
    give_up(f);
    free(f);
}

bool names_are_stale(const struct names *f, size_t n)
{
    return f->fd < 0 || (!f->compaction && f->lines > 2 * n + NAMES_STALE_MAX);
}

enum rc names_append(struct names *f, struct slice line)
{
    enum rc rc = fd_write_all(f->fd, line);
    f->lines++;
    if (f->compaction) {
        buf_append_slice(&f->compaction->later, line);
        f->compaction->n++;
    }
    if (rc == RC_OK)
        sync_soon(f);
    else
        give_up(f);
    return rc;
}

enum rc names_replace(struct names *f, struct slice lines, size_t n)
{
    compaction_cancel(f);
    give_up(f);
    f->lines = n;
    f->fd = atomic_file_begin(f->dir, PART);
    if (f->fd >= 0 && fd_write_all(f->fd, SLICE_LIT(HEAD)) == RC_OK &&
        fd_write_all(f->fd, lines) == RC_OK && fdatasync(f->fd) == 0 &&
        atomic_file_commit(f->dir, PART, NAMES_FILE))
        return RC_OK;
    enum rc rc = rc_of_errno(errno);
    give_up(f);
    return rc;
}

void names_compact(struct names *f, struct buf lines, size_t n)
{
    static const struct lookup_kind kind = {compaction_run, compaction_done, compaction_free};
    int fd = atomic_file_begin(f->dir, PART);
    f->compaction = mem_alloc(sizeof(*f->compaction));
    *f->compaction = (struct compaction){{&kind}, f, fd, lines, .n = n};
    lookup_begin(f->loop, &f->compaction->job);
}

bool names_are_writable(const struct names *f)
{
    return f->fd >= 0;
}
