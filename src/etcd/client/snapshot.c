#include "etcd/client/snapshot.h"

#include "core/base/compare.h"
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/text/gotext.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* A snapshot is a database, whose size is a multiple of SECTOR, followed by its SHA-256 hash. */
#define SECTOR      512
#define SHA256_SIZE 32
#define CONFIRM_NS  UINT64_C(3000000000)

void client_snapshot_fini(struct client_snapshot *s)
{
    buf_fini(&s->version);
    buf_fini(&s->why);
}

/* Wait for a connection. The time limit is the longer of the request timeout and the dial timeout.
 * The download itself may take any time, but a server that is down must not block a backup job
 * forever. */
static enum rc await_connection(struct client_snapshot *s)
{
    struct calls *c = s->calls;
    uint64_t end = max_u64(blocking_deadline(c->timeout_ms ? c->timeout_ms : CALLS_TIMEOUT_MS),
                           client_dial_deadline(c->client));
    enum rc rc =
        client_connect(c->client, METHOD_SNAPSHOT, min_u64(end, s->deadline_ns), &c->status);
    s->call_failed = rc != RC_OK;
    return s->call_failed ? RC_PROTOCOL : RC_OK;
}

/* Wait briefly until the member has every acknowledged write. Returns false if the member cannot
 * confirm that, because it has no leader or lags. */
static bool await_current(struct client_snapshot *s)
{
    const struct pb_status_request ask = {0};
    const struct pb_member_list_request members = {.linearizable = true};
    const struct pb_range_request range = {.key = SLICE_LIT("\0"), .count_only = true};
    struct pb_status_response status;
    struct calls *c = s->calls;
    uint64_t now = blocking_now_ns();
    /* Spend at most a quarter of the remaining time on this check. The rest is for the download,
     * which works even without a quorum. */
    uint64_t share = s->deadline_ns > now ? (s->deadline_ns - now) / 4 : 0;
    uint64_t end = now + (share < CONFIRM_NS ? share : CONFIRM_NS);
    struct client_request r = {METHOD_STATUS, &ask, end};
    if (calls_run_until(c, &r, &c->arena, &status) != RC_OK || status.leader == 0)
        return false;
    /* Any linearizable read proves that the member is up to date. Read the member list, because the
     * user may have no permission to read keys. etcd 3.4 has no linearizable member list, so read a
     * key there. */
    r = slice_has_prefix(status.version, SLICE_LIT("3.4."))
            ? (struct client_request){METHOD_RANGE, &range, end}
            : (struct client_request){METHOD_MEMBER_LIST, &members, end};
    return calls_run_until(c, &r, &c->arena, NULL) == RC_OK;
}

/* Append head, the text of errno and tail to s->why, and return the matching error code. */
static enum rc fail_with_errno(struct client_snapshot *s, const char *head, const char *tail)
{
    int error = errno;
    buf_append_str(&s->why, head);
    go_errno(error, &s->why);
    buf_append_str(&s->why, tail);
    return rc_of_errno(error);
}

static enum rc take_chunk(struct client_snapshot *s, struct slice message, int fd)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_snapshot_response r;
    enum rc rc = wire_decode(&wire_snapshot_response, message, &arena, &r);
    if (rc != RC_OK) {
        buf_append_str(&s->why, "could not write snapshot: the server sent a malformed message");
        return rc;
    }
    if (fd_write_all(fd, r.blob) != RC_OK)
        return fail_with_errno(s, "could not write snapshot: ", "");
    s->size += r.blob.n;
    if (s->version.n == 0)
        buf_append_slice(&s->version, r.version);
    s->progress(s->arg, s->size, r.remaining_bytes);
    return RC_OK;
}

enum rc client_snapshot_receive(struct client_snapshot *s, int fd)
{
    const struct pb_snapshot_request request = {0};
    AUTO(buf_fini) struct buf message = {0};
    struct calls *c = s->calls;
    if (await_connection(s) != RC_OK)
        return RC_PROTOCOL;
    struct client_call *call = client_start(
        c->client, &(struct client_request){METHOD_SNAPSHOT, &request, s->deadline_ns}, &c->status);
    s->started = call != NULL;
    s->call_failed = !call;
    if (!call)
        return RC_PROTOCOL;
    enum rc rc = RC_OK;
    enum rc end = RC_OK;
    while (rc == RC_OK && (end = client_await(c->client, call, s->deadline_ns, &message)) == RC_OK)
        rc = take_chunk(s, buf_slice(&message), fd);
    client_status_copy(&c->status, client_call_status(call));
    if (end == RC_TIMEOUT) {
        buf_append_str(&s->why, "could not write snapshot: context deadline exceeded");
        rc = RC_TIMEOUT;
    } else if (s->skips_learner && client_status_is(&c->status, ETCD_NOT_SUPPORTED_FOR_LEARNER)) {
        (void)client_call_lost(c->client, call); /* switch to the next endpoint for the retry */
        rc = RC_AGAIN;
    } else if (rc == RC_OK && c->status.code != GRPC_OK) {
        s->call_failed = true;
        rc = RC_PROTOCOL;
    }
    client_call_free(call);
    return rc;
}

static enum rc cannot_open(struct client_snapshot *s, const char *path)
{
    /* On a read-only file system, suggest standard output. A container often has no writable
     * directory, and no program to copy a file out. */
    const char *tail = errno == EROFS ? "); choose another directory, or give the name - and "
                                        "redirect standard output"
                                      : ")";
    AUTO(mem_free_at) char *head = mem_printf("could not open %s (open %s: ", path, path);
    return fail_with_errno(s, head, tail);
}

static enum rc receive_whole(struct client_snapshot *s, int fd)
{
    enum rc rc = await_connection(s);
    if (rc != RC_OK)
        return rc;
    s->is_current = await_current(s);
    rc = client_snapshot_receive(s, fd);
    if (rc == RC_OK && s->size % SECTOR != SHA256_SIZE) {
        buf_printf(&s->why, "sha256 checksum not found [bytes: %llu]", (unsigned long long)s->size);
        rc = RC_CORRUPT;
    }
    /* Ignore EINVAL, which fsync returns for a pipe or a device. */
    if (rc == RC_OK && fsync(fd) < 0 && errno != EINVAL)
        rc = fail_with_errno(s, "could not fsync snapshot: ", "");
    return rc;
}

bool client_snapshot_is_stdout(const char *path)
{
    static const char *const names[] = {"-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(path, names[i]) == 0)
            return true;
    return false;
}

static bool is_stream(const struct stat *st)
{
    return S_ISFIFO(st->st_mode) || S_ISCHR(st->st_mode);
}

/* Accept a pipe or a device only if it belongs to this user or to root. In a shared directory such
 * as /tmp, another user could create a pipe at the target path to obtain the snapshot. */
static enum rc check_stream(struct client_snapshot *s, const char *path, const struct stat *st)
{
    if (is_stream(st) && (st->st_uid == geteuid() || st->st_uid == 0))
        return RC_OK;
    buf_printf(&s->why,
               "%s is a pipe or a device of another user, who could read the snapshot: choose "
               "another file name, or give the name - and redirect standard output",
               path);
    return RC_PERMISSION;
}

static enum rc save_in_place(struct client_snapshot *s, const char *path, struct stat *st)
{
    /* check first, because open() blocks until a pipe has a reader */
    enum rc rc = check_stream(s, path, st);
    if (rc != RC_OK)
        return rc;
    int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOCTTY);
    if (fd < 0)
        return cannot_open(s, path);
    rc = fstat(fd, st) == 0 ? check_stream(s, path, st) : cannot_open(s, path);
    if (rc == RC_OK)
        rc = receive_whole(s, fd);
    close(fd);
    return rc;
}

enum rc client_snapshot_save(struct client_snapshot *s, const char *path)
{
    struct stat st;
    if (client_snapshot_is_stdout(path))
        return receive_whole(s, STDOUT_FILENO);
    /* Write to a pipe or a device directly. The usual rename of a temporary file would replace it
     * with a regular file, even if it is /dev/null. */
    if (stat(path, &st) == 0 && is_stream(&st))
        return save_in_place(s, path, &st);
    AUTO(mem_free_at) char *part = mem_printf("%s.part", path);
    int fd = atomic_file_begin(AT_FDCWD, part);
    if (fd < 0)
        return cannot_open(s, part);
    enum rc rc = receive_whole(s, fd);
    if (close(fd) < 0 && rc == RC_OK)
        rc = fail_with_errno(s, "could not close file descriptor: ", "");
    if (rc == RC_OK && !atomic_file_commit(AT_FDCWD, part, path)) {
        AUTO(mem_free_at)
        char *head =
            mem_printf("could not rename %s to %s (rename %s %s: ", part, path, part, path);
        rc = fail_with_errno(s, head, ")");
    }
    if (rc != RC_OK)
        unlink(part);
    return rc;
}
