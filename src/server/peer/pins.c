#include "server/peer/pins.h"

#include "core/base/mem.h"
#include "server/peer/inner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ID_BYTES   17u                                       /* member ID in hex, and a space */
#define LINE_BYTES (ID_BYTES + 2u * TLS_KEY_HASH_BYTES + 1u) /* ID, key hash in hex, newline */

enum pin_file { PINS_CLIENT, PINS_SERVER, PINS_FILES };

struct pins {
    struct peers *peers;
    char *paths[PINS_FILES];
    struct buf lines[PINS_FILES]; /* the contents of each file when last read */
    uint64_t readings;            /* number of jobs that have finished */
    struct err failure;           /* the error of the last job, if any */
    bool busy;                    /* a worker owns the fields below */

    struct job job;
    char line[LINE_BYTES + 1]; /* line to write before reading the files, or "" */
    enum pin_file target;
    struct buf read[PINS_FILES];
    struct err err;
};

/* Return the offset of the line with the same member ID as `line`, or lines->n if there is none. */
static size_t offset_of(const struct buf *lines, const char *line)
{
    size_t at = 0;
    while (at < lines->n && memcmp(lines->p + at, line, ID_BYTES) != 0)
        at += LINE_BYTES;
    return at;
}

/* ---- Functions that run in a worker thread ---- */

static enum rc read_file(struct pins *s, enum pin_file which)
{
    char line[LINE_BYTES];
    struct buf *out = &s->read[which];
    struct file *file = NULL;
    size_t got = 0;
    buf_clear(out);
    enum rc rc = disk_open(s->peers->env->disk, s->paths[which], DISK_READ, &file, NULL);
    while (rc == RC_OK && (rc = file_pread(file, line, LINE_BYTES, out->n, &got)) == RC_OK &&
           got == LINE_BYTES)
        buf_append(out, line, LINE_BYTES);
    file_close(file);
    if (rc == RC_OK || rc == RC_NOT_FOUND)
        return RC_OK;
    return err_set(&s->err, rc, "cannot read the pinned member keys from %s: %s", s->paths[which],
                   rc_text(rc));
}

static enum rc write_line(struct pins *s)
{
    const char *path = s->paths[s->target];
    struct file *file = NULL;
    enum rc rc = read_file(s, s->target);
    if (rc != RC_OK)
        return rc;
    rc = disk_open(s->peers->env->disk, path, DISK_CREATE, &file, NULL);
    if (rc == RC_OK)
        rc = file_pwrite(file, s->line, LINE_BYTES, offset_of(&s->read[s->target], s->line));
    if (rc == RC_OK)
        rc = file_sync(file);
    file_close(file);
    if (rc == RC_OK)
        return RC_OK;
    return err_set(&s->err, rc, "cannot write the pinned member keys to %s: %s", path, rc_text(rc));
}

static void run(struct job *job)
{
    struct pins *s = CONTAINER_OF(job, struct pins, job);
    s->err = (struct err){0};
    if ((!s->line[0] || write_line(s) == RC_OK) && read_file(s, PINS_CLIENT) == RC_OK)
        (void)read_file(s, PINS_SERVER); /* s->err records a failure */
}

/* ---- Functions that run on the event loop ---- */

static void on_done(struct job *job)
{
    struct pins *s = CONTAINER_OF(job, struct pins, job);
    for (size_t i = 0; i < PINS_FILES && s->err.rc == RC_OK; i++) {
        buf_clear(&s->lines[i]);
        buf_append_slice(&s->lines[i], buf_slice(&s->read[i]));
    }
    s->failure = s->err;
    s->busy = false;
    s->readings++;
    peers_review(s->peers);
}

/* Start a worker job that writes `line` (if it is not empty) and then reads the pin files. No job
 * is started if one is already running. When the job ends, all waiting connections are checked
 * again. Always returns RC_AGAIN. */
static enum rc await_disk(struct pins *s, enum pin_file which, const char *line, struct err *why)
{
    if (!s->busy) {
        s->busy = true;
        s->target = which;
        snprintf(s->line, sizeof(s->line), "%s", line);
        s->job = (struct job){.run = run, .done = on_done};
        worker_submit(s->peers->env->workers, QUEUE_POOL, &s->job);
    }
    return err_set(why, RC_AGAIN,
                   "timed out waiting for %s, a file of --peer-identity=tofu: check its disk",
                   s->paths[which]);
}

static bool has_line(const struct buf *lines, const char *line)
{
    size_t at = offset_of(lines, line);
    return at < lines->n && memcmp(lines->p + at, line, LINE_BYTES) == 0;
}

/* Return the ID of another member for which this key is pinned, or 0. A member that is removed and
 * added again gets a new ID but may keep its key. The pins of removed members are therefore
 * ignored, unless `member` is an unknown ID. */
static uint64_t other_owner(const struct pins *s, const struct buf *lines, uint64_t member,
                            const char *line)
{
    for (size_t at = 0; at < lines->n; at += LINE_BYTES) {
        char id[ID_BYTES] = "";
        if (memcmp(lines->p + at + ID_BYTES, line + ID_BYTES, LINE_BYTES - ID_BYTES) != 0)
            continue;
        memcpy(id, lines->p + at, ID_BYTES - 1);
        uint64_t owner = strtoull(id, NULL, 16);
        if (owner != member && (identity_is_stranger(s->peers, member) ||
                                !member_has_left(s->peers->opt.member, owner)))
            return owner;
    }
    return 0;
}

static enum rc check_conflicts(const struct pins *s, enum pin_file which, uint64_t member,
                               const char *line, struct err *why)
{
    if (offset_of(&s->lines[which], line) < s->lines[which].n)
        return err_set(
            why, RC_FOREIGN,
            "the peer's key differs from the key pinned for member %" PRIx64
            ": if that member has a new key, remove its line from %s (--peer-identity=tofu)",
            member, s->paths[which]);
    /* Only client keys must be unique. Members may share a server certificate if each has its own
     * client certificate. */
    uint64_t owner = other_owner(s, &s->lines[PINS_CLIENT], member, line);
    if (owner == 0)
        return RC_OK;
    return err_set(why, RC_FOREIGN,
                   "the peer's key is already pinned for member %016" PRIx64
                   ": give member %" PRIx64
                   " its own key, or remove the other member's line from %s (--peer-identity=tofu)",
                   owner, member, s->paths[PINS_CLIENT]);
}

static bool format_line(const struct identity_claim *claim, char out[LINE_BYTES + 1])
{
    uint8_t key[TLS_KEY_HASH_BYTES];
    if (!tls_certificate_key(claim->certificate, key))
        return false;
    int n = snprintf(out, LINE_BYTES + 1, "%016" PRIx64 " ", claim->member);
    for (size_t i = 0; i < TLS_KEY_HASH_BYTES; i++)
        n += snprintf(out + n, 3, "%02x", key[i]);
    snprintf(out + n, 2, "\n");
    return true;
}

static struct pins *pins_of(struct peers *p)
{
    if (!p->pins) {
        p->pins = mem_alloc(sizeof(*p->pins));
        *p->pins = (struct pins){
            .peers = p, .paths = {mem_strdup(p->opt.keys), mem_printf("%s-server", p->opt.keys)}};
    }
    return p->pins;
}

enum rc pins_check(struct peers *p, struct identity_claim *claim, struct err *why)
{
    struct pins *s = pins_of(p);
    enum pin_file which = claim->dialled ? PINS_SERVER : PINS_CLIENT;
    char line[LINE_BYTES + 1];
    if (!format_line(claim, line))
        return err_set(why, RC_MALFORMED, "cannot read the public key in the peer's certificate");
    if (has_line(&s->lines[which], line))
        return RC_OK;
    /* The key is not in the cached files, but the operator may have edited them. Wait until they
     * have been read again. A job that is already running does not count, because it may have read
     * them before the edit. */
    if (claim->reading == 0)
        claim->reading = s->readings + s->busy + 1;
    bool stranger = identity_is_stranger(p, claim->member);
    /* Wait until the files have been read. For a known member, also wait for any other running job.
     * For an unknown member, do not: its key is checked again for every message, and a check that
     * has to wait would close its open connection. */
    if (s->readings < claim->reading || (s->busy && !stranger))
        return await_disk(s, which, "", why);
    if (s->failure.rc != RC_OK) /* a key that cannot be read or stored is not trusted */
        return err_set(why, s->failure.rc, "%s", s->failure.text);
    /* Each member has one pin as a TLS client and one as a TLS server. If the key matches the
     * client pin, let it replace the server pin too. The operator then needs to edit only one file
     * to allow a new key. */
    if (!has_line(&s->lines[PINS_CLIENT], line) &&
        check_conflicts(s, which, claim->member, line, why) != RC_OK)
        return RC_FOREIGN;
    if (stranger) /* do not pin unknown IDs, because made-up IDs could fill the file */
        return RC_OK;
    return await_disk(s, which, line, why);
}

void pins_free(struct pins *pins)
{
    if (!pins)
        return;
    for (size_t i = 0; i < PINS_FILES; i++) {
        free(pins->paths[i]);
        buf_fini(&pins->lines[i]);
        buf_fini(&pins->read[i]);
    }
    free(pins);
}
