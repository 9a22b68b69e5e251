#include "server/audit/source.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/chain_log.h"
#include "core/os/process.h"
#include "server/audit/lines.h"
#include "server/audit/record.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *decompressor_of(int fd)
{
    static const struct {
        struct slice magic;
        const char *program;
    } formats[] = {{SLICE_INIT("\x1f\x8b"), "gzip"},
                   {SLICE_INIT("BZh"), "bzip2"},
                   {SLICE_INIT("\xfd\x37zXZ"), "xz"},
                   {SLICE_INIT("\x28\xb5\x2f\xfd"), "zstd"}};
    uint8_t head[8];
    ssize_t n = pread(fd, head, sizeof(head), 0);
    for (size_t i = 0; n > 0 && i < ARRAY_LEN(formats); i++)
        if (slice_has_prefix(slice_of(head, (size_t)n), formats[i].magic))
            return formats[i].program;
    return NULL;
}

/* Replace s->fd with the output of s->program. Returns an errno value, or 0. */
static int decompress(struct audit_source *s)
{
    AUTO(fd_close_at) int compressed = s->fd;
    const char *const argv[] = {s->program, "-dc", NULL};
    s->fd = -1;
    return process_spawn_piped(
        (struct process_options){argv, .fds = {compressed, PROCESS_PIPE, -1}}, &s->fd, &s->pid);
}

enum rc audit_source_open(struct audit_source *s, const char *path, struct err *err)
{
    *s = (struct audit_source){.fd = strcmp(path, "-") == 0
                                         ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                         : open(path, O_RDONLY | O_NOCTTY | O_CLOEXEC)};
    if (s->fd < 0)
        return err_set(err, rc_of_errno(errno), "cannot read %s: %s; %s", path,
                       strerrordesc_np(errno),
                       errno == EACCES ? "run the command as root or as the server's account"
                                       : "give the file that the server's --audit-log names");
    s->program = decompressor_of(s->fd);
    int error = s->program ? decompress(s) : 0;
    if (error == 0)
        return RC_OK;
    (void)audit_source_close(s, path, NULL);
    return err_set(err, RC_IO, "cannot decompress %s with %s: %s; install %s", path, s->program,
                   strerrordesc_np(error), s->program);
}

enum rc audit_source_close(struct audit_source *s, const char *path, struct err *err)
{
    if (s->fd >= 0)
        close(s->fd);
    int status = s->pid > 0 ? process_wait(s->pid) : 0;
    s->fd = -1;
    s->pid = 0;
    if (status <= 0) /* there is no status if SIGCHLD is ignored */
        return RC_OK;
    return err_set(err, RC_CORRUPT, "%s cannot decompress %s: the file is damaged or incomplete",
                   s->program, path);
}

/* ---- Order ---- */

/* What the first line of a file says. */
struct head {
    char *path;
    bool valid;
    bool unreadable;
    bool follows;
    uint64_t member;
    uint64_t index;
    char time[AUDIT_TIME_LEN];
};

static struct head read_head(char *path)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(audit_lines_fini) struct audit_lines lines = {0};
    struct head h = {.path = path};
    struct audit_source s;
    struct audit_record r;
    struct slice line;
    struct slice json;
    struct stat st;
    if (strcmp(path, "-") == 0 || stat(path, &st) != 0 || !S_ISREG(st.st_mode))
        return h; /* a pipe can be read only once */
    h.unreadable = audit_source_open(&s, path, NULL) != RC_OK;
    if (h.unreadable)
        return h;
    lines.fd = s.fd;
    h.valid = audit_lines_next(&lines, &line) &&
              chain_log_split_line(text_trim_blanks(line), &(struct slice){0}, &json) &&
              audit_record_decode(json, &arena, &r) == RC_OK;
    (void)audit_source_close(&s, path, NULL);
    if (h.valid) {
        h.follows = r.follows.n > 0;
        h.member = r.change.member;
        h.index = r.at.index;
        memcpy(h.time, r.time.p, AUDIT_TIME_LEN);
    }
    return h;
}

static int compare_age(const struct head *a, const struct head *b)
{
    int by_time = memcmp(a->time, b->time, AUDIT_TIME_LEN);
    return by_time ? by_time : (a->index > b->index) - (a->index < b->index);
}

static int compare_heads(const void *x, const void *y)
{
    const struct head *a = x;
    const struct head *b = y;
    int by_age = compare_age(a, b);
    return by_age ? by_age : strcmp(b->path, a->path);
}

/* The caller frees the result, which points into names. */
static struct head *sorted_heads(const struct audit_names *names)
{
    struct head *heads = mem_calloc(names->n + 1, sizeof(*heads));
    for (size_t i = 0; i < names->n; i++)
        heads[i] = read_head(names->v[i]);
    qsort(heads, names->n, sizeof(*heads), compare_heads);
    return heads;
}

/* Return true if `h` can be the file before `later`. A copy has the same age as its original, and
 * another member's log may have a similar name; but the member's ID can change within a file, so a
 * name with a rotation number or date is enough. */
static bool precedes(const struct head *h, const struct head *later, size_t name_len)
{
    char first = h->path[name_len + 1];
    if (!h->valid)
        return false;
    return !later->valid || (compare_age(h, later) < 0 &&
                             (h->member == later->member || (first >= '0' && first <= '9')));
}

void audit_source_find(const char *path, struct audit_names *out)
{
    AUTO(audit_names_fini) struct audit_names rotated = {0};
    AUTO(mem_free_at) char *own_path = mem_strdup(path);
    const struct head own = read_head(own_path);
    struct stat st = {0};
    bool exists = strcmp(path, "-") == 0 || stat(path, &st) == 0;
    bool is_empty = strcmp(path, "-") != 0 && (!exists || (S_ISREG(st.st_mode) && st.st_size == 0));
    if (own.follows || is_empty)
        audit_rotated_names(path, &rotated);
    AUTO(mem_free_at) struct head *heads = sorted_heads(&rotated);
    const struct head *later = &own;
    for (size_t i = rotated.n; i-- > 0;) {
        bool wanted = !later->valid || later->follows;
        if (wanted && precedes(&heads[i], later, strlen(path)))
            later = &heads[i];
        else if (!wanted || !heads[i].unreadable) /* the reader reports an unreadable file */
            heads[i].path = NULL;
    }
    size_t before = out->n;
    for (size_t i = 0; i < rotated.n; i++)
        if (heads[i].path)
            audit_names_add(out, heads[i].path);
    if (exists || out->n == before)
        audit_names_add(out, path);
}

void audit_source_sort(struct audit_names *names)
{
    AUTO(mem_free_at) struct head *heads = sorted_heads(names);
    for (size_t i = 0; i < names->n; i++)
        names->v[i] = heads[i].path;
}
