#include "ssh/hub/audit.h"

#include "core/base/mem.h"
#include "core/env/log_limit.h"
#include "core/os/chain_log.h"
#include "core/os/lock.h"
#include "core/text/json_write.h"
#include "core/text/time_text.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* An event has at most five long strings, and JSON escaping can expand one byte to six. */
_Static_assert(5 * 6 * AUDIT_TEXT_MAX + 1024 <= AUDIT_LINE_MAX, "a line holds every event");

static const struct kind {
    const char *name;
    bool has_totals;
    /* Rate limit: after a burst of AUDIT_BURST events, one event is logged per every_ms. 0 means no
     * limit. */
    uint64_t every_ms;
} kinds[] = {
    [AUDIT_LOGIN] = {"login"},
    [AUDIT_LOGOUT] = {"logout", true},
    [AUDIT_LISTEN] = {"listen"},
    [AUDIT_UNLISTEN] = {"unlisten", true},
    [AUDIT_FORWARD] = {"forward"},
    [AUDIT_CLOSE] = {"close", true},
    [AUDIT_ALLOW] = {"allow"},
    [AUDIT_RELEASE] = {"release"},
    [AUDIT_INVITE] = {"invite"},
    [AUDIT_ENROL] = {"enrol"},
    [AUDIT_REVOKE] = {"revoke"},
    [AUDIT_TRANSFER] = {"transfer"},
    [AUDIT_DENIED] = {"denied", .every_ms = AUDIT_DENIED_MS},
    [AUDIT_LOGIN_DENIED] = {"login-denied", .every_ms = AUDIT_LOGIN_DENIED_MS},
};

struct audit {
    struct env *env;
    char *path;
    int fd;
    char hash[CHAIN_LOG_HASH_LEN + 1];            /* hash of the last line */
    struct buf rest;                              /* unwritten remainder of the last line */
    struct log_bucket buckets[AUDIT_BUCKETS + 1]; /* rate limiters; the last is for denied logins */
    /* Three counters that the next log line reports: events dropped by the rate limit, events lost
     * to write errors, and bytes of an incomplete line that was removed at startup. */
    uint64_t omitted, lost, torn_bytes;
    bool failing;
};

static enum rc unusable(const struct audit *a, struct err *err)
{
    return err_set(err, rc_of_errno(errno), "cannot use the audit log %s: %s", a->path,
                   strerrordesc_np(errno));
}

/* Lock the log, remove an incomplete last line, and load the last line's hash to continue the hash
 * chain. Only the end of the file is read, so that damage in earlier lines cannot prevent the hub
 * from starting. */
static enum rc resume(struct audit *a, struct err *err)
{
    enum rc rc = lock_take(a->fd, a->path, LOCK_EXCLUSIVE, LOCK_NO_WAIT, err);
    if (rc == RC_LOCKED)
        return err_set(
            err, RC_LOCKED,
            "another hub is writing to %s; stop that hub, or use a different --state-dir", a->path);
    if (rc != RC_OK)
        return rc;
    off_t size = lseek(a->fd, 0, SEEK_END);
    off_t whole = chain_log_line_start(a->fd, size);
    if (whole < 0 || (whole < size && ftruncate(a->fd, whole) != 0) ||
        (whole > 0 &&
         pread(a->fd, a->hash, CHAIN_LOG_HASH_LEN, chain_log_line_start(a->fd, whole - 1)) < 0))
        return unusable(a, err);
    a->torn_bytes = (uint64_t)(size - whole);
    if (a->torn_bytes > 0)
        log_warn(a->env->log, "audit.torn_line_removed", "path", STR(a->path), "bytes",
                 U64(a->torn_bytes));
    return RC_OK;
}

static void audit_free(struct audit *a)
{
    if (a->fd >= 0)
        close(a->fd);
    buf_fini(&a->rest);
    free(a->path);
    free(a);
}

enum rc audit_open(struct env *env, const char *path, struct audit **out, struct err *err)
{
    struct audit *a = mem_alloc(sizeof(*a));
    *a = (struct audit){.env = env, .path = mem_strdup(path)};
    a->fd = open(path, O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    enum rc rc = a->fd < 0 ? unusable(a, err) : resume(a, err);
    if (rc == RC_OK)
        *out = a;
    else
        audit_free(a);
    return rc;
}

static size_t bucket_of(const struct audit_event *e)
{
    size_t sum = 0;
    /* e->key is a fingerprint, so the sum of its bytes is a good enough hash. */
    for (const char *c = e->key; c && *c; c++)
        sum += (uint8_t)*c;
    return e->kind == AUDIT_LOGIN_DENIED ? AUDIT_BUCKETS : sum % AUDIT_BUCKETS;
}

static bool within_rate_limit(struct audit *a, const struct audit_event *e)
{
    uint64_t every_ms = kinds[e->kind].every_ms;
    if (every_ms == 0)
        return true;
    uint64_t now_ms = env_now_ns(a->env) / NS_PER_MS;
    if (!log_bucket_take(&a->buckets[bucket_of(e)], now_ms, every_ms, AUDIT_BURST))
        return false;
    struct statvfs disk;
    return e->kind != AUDIT_LOGIN_DENIED || fstatvfs(a->fd, &disk) != 0 ||
           disk.f_bavail >= disk.f_blocks / 10 || disk.f_bavail * disk.f_frsize >= AUDIT_RESERVE;
}

static bool flush(struct audit *a)
{
    while (a->rest.n > 0) {
        ssize_t n = write(a->fd, a->rest.p, a->rest.n);
        if (n <= 0) {
            if (!a->failing)
                log_error(a->env->log, "audit.cannot_write", "path", STR(a->path), "error",
                          STR(strerrordesc_np(errno)));
            a->failing = true;
            return false;
        }
        buf_consume(&a->rest, (size_t)n);
    }
    if (a->failing)
        log_warn(a->env->log, "audit.writes_again", "path", STR(a->path), "lost", U64(a->lost));
    a->failing = false;
    return true;
}

static void add_text(struct json_writer *json, const char *name, const char *text)
{
    if (!text || !text[0])
        return;
    JSON_PUT(json, name, BYTES(slice_of(text, strnlen(text, AUDIT_TEXT_MAX))));
}

static void add_count(struct json_writer *json, const char *name, uint64_t count)
{
    if (count > 0)
        JSON_PUT(json, name, U64(count));
}

static void describe(const struct audit *a, const struct kind *kind, const struct audit_event *e,
                     struct json_writer *json)
{
    char date[TIME_TEXT_MAX];
    uint64_t ms = a->env->clock->wall_ns(a->env->clock) / NS_PER_MS;
    time_text((int64_t)(ms / 1000), "%FT%T", date, sizeof(date));
    JSON_PUT_RAW(json, "time", "\"%s.%03" PRIu64 "Z\"", date, ms % 1000);
    add_text(json, "event", kind->name);
    add_count(json, "session", e->session);
    add_text(json, "from", e->from);
    add_text(json, "account", e->account);
    add_text(json, "key", e->key);
    add_text(json, "comment", e->comment);
    add_text(json, "place", e->addr);
    add_text(json, "reason", e->reason);
    if (kind->has_totals)
        JSON_PUT(json, "bytes_in", U64(e->bytes_in), "bytes_out", U64(e->bytes_out), "duration_ms",
                 U64(e->duration_ms));
    add_count(json, "omitted", a->omitted);
    add_count(json, "lost", a->lost);
    add_count(json, "torn_bytes", a->torn_bytes);
}

static void append(struct audit *a, const struct kind *kind, const struct audit_event *e)
{
    AUTO(buf_fini) struct buf json = {0};
    /* the file is new, or logrotate has truncated it */
    bool is_first = lseek(a->fd, 0, SEEK_END) == 0;
    if (is_first && a->rest.n > 0) {
        buf_clear(&a->rest);
        a->lost++;
    }
    if (a->rest.n > 0 && !flush(a)) {
        a->lost++;
        return;
    }
    struct json_writer w = json_begin(&json, JSON_PROTO);
    describe(a, kind, e, &w);
    if (is_first) {
        add_text(&w, "follows", a->hash);
        a->hash[0] = '\0';
    }
    json_finish(&w);
    chain_log_format_line(a->hash, buf_slice(&json), &a->rest);
    /* The new log line reports the three counters, so reset them. But keep them if the write failed
     * and the file is still empty: the next call then discards the unwritten line, and must report
     * the counts again. */
    if (flush(a) || lseek(a->fd, 0, SEEK_END) > 0)
        a->omitted = a->lost = a->torn_bytes = 0;
}

void audit_write(struct audit *a, const struct audit_event *e)
{
    if (a && within_rate_limit(a, e))
        append(a, &kinds[e->kind], e);
    else if (a)
        a->omitted++;
}

void audit_close(struct audit *a)
{
    if (!a)
        return;
    if (a->omitted > 0 || a->lost > 0 || a->torn_bytes > 0 || a->rest.n > 0)
        append(a, &(struct kind){"stop"}, &(struct audit_event){0});
    fdatasync(a->fd);
    if (a->hash[0])
        log_info(a->env->log, "audit.closed", "path", STR(a->path), "last_hash", STR(a->hash));
    audit_free(a);
}
