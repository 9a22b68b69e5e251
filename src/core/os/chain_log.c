#include "core/os/chain_log.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/crypto/digest.h"
#include "core/os/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static enum rc failed(const struct chain_log *r, const char *what, struct err *err)
{
    int error = errno;
    char why[128];
    return err_set(err, rc_of_errno(error), "%s %s: %s", what, r->path,
                   strerror_r(error, why, sizeof(why)));
}

/* Uses arithmetic instead of a lookup table, so that the compiler can vectorize the conversion. */
static char hex_char(uint8_t nibble)
{
    return (char)(nibble + (nibble < 10 ? '0' : 'a' - 10));
}

/* Finish a line's hash, and make d ready for the next line. */
static void finish_hash(struct digest *d, char out[CHAIN_LOG_HASH_LEN + 1])
{
    uint8_t hash[DIGEST_SHA256_LEN];
    uint8_t nibbles[CHAIN_LOG_HASH_LEN];
    digest_restart(d, hash);
    for (size_t i = 0; i < sizeof(hash); i++) {
        nibbles[2 * i] = hash[i] >> 4;
        nibbles[2 * i + 1] = hash[i] & 15;
    }
    for (size_t i = 0; i < sizeof(nibbles); i++)
        out[i] = hex_char(nibbles[i]);
    out[CHAIN_LOG_HASH_LEN] = '\0';
}

static enum rc read_all(const struct chain_log *r, int fd, struct buf *out, struct err *err)
{
    struct stat st;
    if (fstat(fd, &st) != 0)
        return failed(r, "read", err);
    if (!S_ISREG(st.st_mode))
        return err_set(err, RC_INVALID, "read %s: not a regular file", r->path);
    if (st.st_size > CHAIN_LOG_BYTES_MAX)
        return err_set(err, RC_LIMIT,
                       "read %s: the file is larger than %u MiB: restore it from a backup", r->path,
                       CHAIN_LOG_BYTES_MAX >> 20);
    buf_reserve(out, (size_t)st.st_size);
    while (out->n < (size_t)st.st_size) {
        ssize_t n = pread(fd, out->p + out->n, (size_t)st.st_size - out->n, (off_t)out->n);
        if (n == 0)
            break;
        if (n < 0 && errno != EINTR)
            return failed(r, "read", err);
        out->n += n > 0 ? (size_t)n : 0;
    }
    return RC_OK;
}

static enum rc take_line(struct chain_log *r, struct slice line, chain_log_line_fn *pass, void *arg,
                         struct err *err)
{
    struct slice json;
    r->lines++;
    r->bytes += (off_t)line.n + 1;
    if (!chain_log_verify_line(r->hash, line, &json))
        return err_set(err, RC_CORRUPT,
                       "%s:%zu: this line or an earlier one was modified or is corrupt: restore "
                       "the file from a backup",
                       r->path, r->lines);
    struct err why = {0};
    enum rc rc = pass(arg, json, &why);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "%s:%zu: %s", r->path, r->lines, why.text);
}

static enum rc take_lines(struct chain_log *r, struct slice text, chain_log_line_fn *pass,
                          void *arg, struct err *err)
{
    enum rc rc = RC_OK;
    for (const uint8_t *end; rc == RC_OK && text.n > 0 && (end = memchr(text.p, '\n', text.n));) {
        rc = take_line(r, slice_of(text.p, (size_t)(end - text.p)), pass, arg, err);
        text = slice_skip(text, (size_t)(end - text.p) + 1);
    }
    return rc;
}

/* Truncate any partial line left by a failed or interrupted append, which would corrupt the next
 * line. */
static enum rc trim(const struct chain_log *r, struct err *err)
{
    return ftruncate(r->fd, r->bytes) == 0 ? RC_OK : failed(r, "repair", err);
}

enum rc chain_log_open(struct chain_log *r, const char *path, enum chain_log_mode mode,
                       chain_log_line_fn *line, void *arg, struct err *err)
{
    static const int flags[] = {O_RDONLY, O_RDWR | O_APPEND, O_RDWR | O_APPEND | O_CREAT};
    AUTO(buf_fini) struct buf text = {0};
    int fd = open(path, flags[mode] | O_CLOEXEC, 0600);
    *r = (struct chain_log){.path = mem_strdup(path), .fd = -1};
    if (fd < 0)
        return failed(r, "open", err);
    enum rc rc = RC_OK;
    if (mode != CHAIN_LOG_READ) {
        r->fd = fd;
        rc = lock_take(fd, path, LOCK_EXCLUSIVE, CHAIN_LOG_WAIT_MS, err);
    }
    if (rc == RC_OK)
        rc = read_all(r, fd, &text, err);
    if (rc == RC_OK)
        rc = take_lines(r, buf_slice(&text), line, arg, err);
    if (mode == CHAIN_LOG_READ)
        close(fd);
    return rc;
}

int chain_log_lock_shared(const char *path)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct err why = {0};
    if (fd < 0 || lock_take(fd, path, LOCK_SHARED, CHAIN_LOG_WAIT_MS, &why) == RC_OK)
        return fd;
    fprintf(stderr, "warning: reading without a lock: %s\n", why.text);
    close(fd);
    return -1;
}

enum rc chain_log_append(struct chain_log *r, struct slice json, struct err *err)
{
    char hash[CHAIN_LOG_HASH_LEN + 1];
    AUTO(buf_fini) struct buf line = {0};
    memcpy(hash, r->hash, sizeof(hash));
    chain_log_format_line(hash, json, &line);
    enum rc rc = trim(r, err);
    if (rc != RC_OK)
        return rc;
    if (fd_write_all(r->fd, buf_slice(&line)) != RC_OK || fsync(r->fd) != 0) {
        rc = failed(r, "write", err);
        /* Remove the partly written line. If that fails too, the next append removes it. */
        (void)!trim(r, NULL);
        return rc;
    }
    memcpy(r->hash, hash, sizeof(hash));
    r->bytes += (off_t)line.n;
    r->lines++;
    return RC_OK;
}

void chain_log_close(struct chain_log *r)
{
    if (r->path && r->fd >= 0)
        close(r->fd); /* also releases the lock */
    free(r->path);
    *r = (struct chain_log){.fd = -1};
}

void chain_log_format_line(char hash[CHAIN_LOG_HASH_LEN + 1], struct slice json, struct buf *out)
{
    struct digest *d = digest_begin();
    size_t start = chain_log_begin_line(out);
    buf_append_slice(out, json);
    chain_log_end_line(d, hash, start, out);
    digest_abandon(d);
}

bool chain_log_verify_line(char hash[CHAIN_LOG_HASH_LEN + 1], struct slice line, struct slice *json)
{
    struct digest *d = digest_begin();
    *json = slice_skip(line, line.n > CHAIN_LOG_HASH_LEN ? CHAIN_LOG_HASH_LEN + 1 : line.n);
    digest_add(d, slice_str(hash));
    digest_add(d, *json);
    finish_hash(d, hash);
    digest_abandon(d);
    return json->n > 0 && line.p[CHAIN_LOG_HASH_LEN] == ' ' &&
           memcmp(line.p, hash, CHAIN_LOG_HASH_LEN) == 0;
}

size_t chain_log_begin_line(struct buf *out)
{
    size_t start = out->n;
    buf_extend(out, CHAIN_LOG_HASH_LEN + 1);
    return start;
}

void chain_log_end_line(struct digest *d, char hash[CHAIN_LOG_HASH_LEN + 1], size_t start,
                        struct buf *out)
{
    /* A line's hash covers the previous line's hash and this line's JSON. Hashing one contiguous
     * buffer is faster, so temporarily copy the previous hash in front of the JSON. */
    uint8_t *line = out->p + start;
    memcpy(line + 1, hash, CHAIN_LOG_HASH_LEN);
    digest_add(d, slice_skip(buf_slice(out), start + 1 + (hash[0] ? 0 : CHAIN_LOG_HASH_LEN)));
    finish_hash(d, hash);
    memcpy(line, hash, CHAIN_LOG_HASH_LEN);
    line[CHAIN_LOG_HASH_LEN] = ' ';
    buf_append_u8(out, '\n');
}

bool chain_log_split_line(struct slice line, struct slice *hash, struct slice *json)
{
    if (line.n <= CHAIN_LOG_HASH_LEN || line.p[CHAIN_LOG_HASH_LEN] != ' ')
        return false;
    for (size_t i = 0; i < CHAIN_LOG_HASH_LEN; i++)
        if (hex_digit(line.p[i]) < 0)
            return false;
    *hash = slice_of(line.p, CHAIN_LOG_HASH_LEN);
    *json = slice_skip(line, CHAIN_LOG_HASH_LEN + 1);
    return true;
}

off_t chain_log_line_start(int fd, off_t at)
{
    char piece[4096];
    while (at > 0) {
        size_t n = at < (off_t)sizeof(piece) ? (size_t)at : sizeof(piece);
        at -= (off_t)n;
        if (pread(fd, piece, n, at) != (ssize_t)n)
            return -1;
        const char *end = memrchr(piece, '\n', n);
        if (end)
            return at + (end - piece) + 1;
    }
    return at;
}

bool chain_log_was_emptied(int fd, char first[CHAIN_LOG_HASH_LEN])
{
    char now[CHAIN_LOG_HASH_LEN] = {0};
    if (pread(fd, now, sizeof(now), 0) != (ssize_t)sizeof(now))
        now[0] = '\0';
    bool changed = first[0] && memcmp(first, now, sizeof(now)) != 0;
    memcpy(first, now, sizeof(now));
    return changed;
}

bool chain_log_was_renamed(int fd, const char *path)
{
    struct stat ours;
    struct stat named;
    return fstat(fd, &ours) == 0 && stat(path, &named) == 0 && named.st_size > 0 &&
           (ours.st_dev != named.st_dev || ours.st_ino != named.st_ino);
}
