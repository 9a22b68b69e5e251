#include "ssh/config/known_hosts.h"

#include "core/base/base64.h"
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "ssh/config/files.h"
#include "ssh/config/utf16.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/pattern.h"
#include "ssh/proto/wire.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define HASHED       "|1|" /* prefix of a hashed name: |1|base64(salt)|base64(HMAC-SHA1) */
#define HASH_LEN     20
#define HASH_LETTERS 28
#define NOT_TEXT     "the line contains NUL bytes or CR-only line endings; retype it"
#define LOCK_STEP_MS 5u

/* ---- Names ---- */

char *known_hosts_name(const char *host, uint16_t port)
{
    char *name = port == 22 ? mem_strdup(host) : mem_printf("[%s]:%u", host, port);
    for (char *c = name; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return name;
}

static void write_hashed(struct slice name, struct slice salt, struct buf *out)
{
    uint8_t hash[HASH_LEN];
    bool ok = HMAC(EVP_sha1(), salt.p, (int)salt.n, name.p, name.n, hash, NULL);
    must(ok);
    buf_append_str(out, HASHED);
    base64_encode(salt, out);
    buf_append_u8(out, '|');
    base64_encode(slice_of(hash, sizeof(hash)), out);
}

static bool names_match(struct slice names, struct slice name)
{
    AUTO(buf_fini) struct buf salt = {0};
    AUTO(buf_fini) struct buf ours = {0};
    if (!slice_has_prefix(names, SLICE_LIT(HASHED)))
        return ssh_patterns_match(names, name, true) == SSH_MATCH_YES;
    struct slice rest = slice_skip(names, strlen(HASHED));
    if (rest.n < HASH_LETTERS || base64_decode(slice_of(rest.p, HASH_LETTERS), &salt) != RC_OK)
        return false;
    write_hashed(name, buf_slice(&salt), &ours);
    return slice_eq(names, buf_slice(&ours));
}

/* ---- Reading ---- */

static struct slice take_word(struct slice *rest)
{
    struct slice word = {rest->p, 0};
    while (word.n < rest->n && !isblank(word.p[word.n]))
        word.n++;
    *rest = slice_skip(*rest, word.n);
    while (rest->n > 0 && isblank(*rest->p))
        *rest = slice_skip(*rest, 1);
    return word;
}

/* Return true if the blob is well-formed: a valid certificate, or a key type name followed by at
 * least one field, with no field truncated. */
static bool is_whole(struct slice blob)
{
    struct rd r = {.in = blob};
    unsigned strings = 0;
    if (ssh_is_cert(blob))
        return ssh_cert_parse(blob, &(struct ssh_cert){0}, NULL) == RC_OK;
    for (; r.in.n > 0 && !r.failed; strings++)
        (void)ssh_rd_string(&r);
    return !r.failed && strings > 1;
}

/* Return true if `type` is the blob's key type. Like ssh, also accept the name of a signature
 * algorithm for that key type. */
static bool is_named(struct slice blob, struct slice type)
{
    const char *algorithm = ssh_algorithm_find(SSH_FOR_USERS, type);
    return slice_eq(ssh_rd_string(&(struct rd){.in = blob}), type) ||
           (algorithm && ssh_algorithm_fits(algorithm, blob));
}

/* Return false for an RSA key whose numbers have redundant leading zeros. ssh accepts such a key,
 * but moat compares keys byte by byte and would miss a match. */
static bool is_comparable(const struct ssh_key *key)
{
    struct rd r = {.in = key->fields};
    for (int i = 0; key->type->kind == PKI_RSA && i < 2; i++) {
        struct slice number = ssh_rd_string(&r);
        if (number.n > 1 && number.p[0] == 0 && number.p[1] < 0x80)
            return false;
    }
    return true;
}

/* Parse the key on a line. Set h->kind and either h->key or h->flaw. A line that grants trust is
 * parsed as strictly as in ssh; an @revoked line is parsed leniently. */
static void read_key(struct slice text, struct arena *arena, struct known_host *h)
{
    AUTO(buf_fini) struct buf decoded = {0};
    AUTO(buf_fini) struct buf encoded = {0};
    struct slice type = take_word(&text);
    struct slice letters = take_word(&text);
    bool revokes = h->kind == KNOWN_HOST_REVOKED;
    if (base64_decode(letters, &decoded) != RC_OK)
        buf_clear(&decoded);
    struct slice blob = arena_copy(arena, buf_slice(&decoded));
    base64_encode(blob, &encoded);
    bool is_exact = is_named(blob, type) && slice_eq(letters, buf_slice(&encoded));
    /* An @revoked line with a certificate revokes the certified key, regardless of the CA and the
     * signature. */
    if (revokes ? ssh_key_claimed(blob, &h->key, NULL) == RC_OK && is_comparable(&h->key)
                : is_exact && ssh_key_parse(blob, &h->key, NULL) == RC_OK)
        return;
    bool is_supported = ssh_key_type_find(type, false) || (revokes && ssh_is_cert(blob));
    h->is_bad = !is_exact || is_supported ||
                !(is_whole(blob) || ssh_pattern_matches(SLICE_LIT("ssh-dss-cert-*"), type, false));
    if (h->is_bad)
        h->flaw = "the key is malformed or truncated";
    else if (slice_has_prefix(type, SLICE_LIT("ssh-dss")))
        h->flaw = "ssh-dss (DSA) keys are too weak and are not supported";
    else
        h->flaw = "the line contains a certificate or a key of an unknown type";
    if (h->is_bad)
        h->kind = revokes ? KNOWN_HOST_BAD_REVOCATION : KNOWN_HOST_SKIPPED;
    else
        h->kind = h->kind == KNOWN_HOST_KEY ? KNOWN_HOST_UNUSABLE : KNOWN_HOST_SKIPPED;
}

static void skip(struct known_host *h, enum known_host_kind kind, const char *flaw)
{
    *h = (struct known_host){kind, h->at, h->names, h->key, flaw, .is_bad = true};
}

/* A cheap syntax check for the lines of other hosts. Every key blob starts with the 32-bit length
 * of a short type name, which is "AAAA" in base64. */
static bool looks_like_key(struct slice text)
{
    (void)take_word(&text);
    return slice_has_prefix(text, SLICE_LIT("AAAA"));
}

/* Parse one line into *h. Return false if the line is empty, is a comment, or is for other
 * hosts. */
static bool read_line(struct slice line, const char *name, struct arena *arena,
                      struct known_host *h)
{
    struct slice rest = text_trim_blanks(line);
    if (rest.n == 0 || *rest.p == '#')
        return false;
    struct slice marker = *rest.p == '@' ? take_word(&rest) : (struct slice){0};
    h->names = take_word(&rest);
    bool matches = !name || names_match(h->names, slice_str(name));
    bool is_authority = slice_eq(marker, SLICE_LIT("@cert-authority"));
    bool revokes = slice_eq(marker, SLICE_LIT("@revoked"));
    h->kind = revokes ? KNOWN_HOST_REVOKED : is_authority ? KNOWN_HOST_AUTHORITY : KNOWN_HOST_KEY;
    if (marker.n > 0 && !revokes && !is_authority)
        skip(h, KNOWN_HOST_SKIPPED, "the line's marker is neither @revoked nor @cert-authority");
    else if (!matches && !looks_like_key(rest))
        skip(h, KNOWN_HOST_SKIPPED, "the line must have a host, a key type and a key");
    else if (!matches)
        return false;
    else if (is_authority && marker.p && h->names.n > 0 && marker.p[marker.n] == '\t' &&
             memchr(marker.p, ' ', (size_t)(line.p + line.n - marker.p)))
        skip(h, KNOWN_HOST_SKIPPED, "ssh needs a space after @cert-authority, not a tab");
    else
        read_key(rest, arena, h);
    return true;
}

static void add(struct known_hosts *k, const struct known_host *h)
{
    if ((k->n & (k->n - 1)) == 0) /* grow the array when n is 0 or a power of two */
        k->at = mem_realloc(k->at, (k->n ? 2 * k->n : 1) * sizeof(*h));
    k->at[k->n++] = *h;
}

/* Parse text that has NUL bytes, or CRs without an LF: a whole line, or the rest of a line from its
 * first NUL byte. The keys in that text are never trusted. The text is still parsed, with the NUL
 * bytes removed, because ignoring it could make a known host look new or lose a revocation. `utf16`
 * is the error text to use if the line is UTF-16, and NULL if it is not. */
static void read_non_text(struct known_hosts *k, const char *name, struct slice line,
                          struct sshconf_at at, const char *utf16)
{
    AUTO(buf_fini) struct buf piece = {0};
    const char *flaw = utf16 ? utf16 : NOT_TEXT;
    bool is_empty = true;
    bool is_reported = false;
    for (size_t i = 0; i <= line.n; i++) {
        uint8_t c = i < line.n ? line.p[i] : '\r';
        if (c != '\r' && c != '\0' && c < 0xfe)
            buf_append_u8(&piece, c);
        if (c != '\r' || piece.n == 0)
            continue;
        struct known_host h = {.at = at};
        bool counts = read_line(arena_copy(&k->arena, buf_slice(&piece)), name, &k->arena, &h);
        buf_clear(&piece);
        is_empty = false;
        if (!counts || h.kind == KNOWN_HOST_SKIPPED || h.kind == KNOWN_HOST_AUTHORITY)
            continue;
        if (h.kind == KNOWN_HOST_KEY || h.kind == KNOWN_HOST_UNUSABLE)
            skip(&h, KNOWN_HOST_UNUSABLE, flaw);
        h.is_utf16 = utf16;
        is_reported |= h.is_bad;
        add(k, &h);
    }
    if (!is_empty && !is_reported)
        add(k, &(struct known_host){KNOWN_HOST_SKIPPED, at, .flaw = flaw, .is_bad = true,
                                    .is_utf16 = utf16});
}

void known_hosts_collect(struct known_hosts *k, const char *name, const char *file,
                         struct slice text)
{
    for (struct sshconf_at at = {file, 1}; text.n > 0; at.line++) {
        struct slice line = slice_take_until(&text, '\n');
        struct known_host h = {.at = at};
        /* As in ssh, a NUL byte ends the text of a line. If no space comes before the NUL, assume
         * that the line is UTF-16. In UTF-16 text, the first NUL comes after at most one
         * character. */
        struct slice head = slice_of(line.p, strnlen((const char *)line.p, line.n));
        struct slice tail = slice_skip(line, head.n);
        while (head.n > 0 && head.p[head.n - 1] == '\r')
            head.n--;
        if (memchr(head.p, '\r', head.n) || (tail.n > 0 && !memchr(head.p, ' ', head.n))) {
            const char *utf16 = sshconf_follows_utf16(line) ? SSHCONF_UTF16_LEFTOVER
                                                            : "the line is encoded as UTF-16";
            read_non_text(k, name, line, at, tail.n > 0 ? utf16 : NULL);
            continue;
        }
        if (read_line(head, name, &k->arena, &h))
            add(k, &h);
        read_non_text(k, name, tail, at, NULL);
    }
}

void known_hosts_fini(struct known_hosts *k)
{
    free(k->at);
    arena_fini(&k->arena);
    *k = (struct known_hosts){0};
}

static bool line_matches(const struct known_host *h, enum known_host_kind kind,
                         const struct ssh_key *key)
{
    return h->kind == kind && (!key || ssh_key_same(&h->key, key));
}

const struct known_host *known_hosts_find(const struct known_hosts *k, enum known_host_kind kind,
                                          const struct ssh_key *key)
{
    for (size_t i = 0; i < k->n; i++)
        if (line_matches(&k->at[i], kind, key))
            return &k->at[i];
    return NULL;
}

bool known_host_has_patterns(const struct known_host *h)
{
    for (size_t i = 0; i < h->names.n; i++)
        if (strchr("*?!", h->names.p[i]))
            return true;
    return false;
}

/* ---- Modifying a known_hosts file ---- */

struct change {
    int fd; /* locked, and open for appending */
    struct buf text;
    struct known_hosts known;
};

static void change_fini(struct change *c)
{
    if (c->fd >= 0)
        close(c->fd);
    buf_fini(&c->text);
    known_hosts_fini(&c->known);
}

static enum rc unwritable(const char *path, struct err *err)
{
    return err_set(err, rc_of_errno(errno), "cannot write %s: %s", path, strerrordesc_np(errno));
}

/* Lock the file without waiting. Also return RC_LOCKED if the previous lock holder has replaced the
 * file, so that the caller opens it again. */
static enum rc lock(int fd, const char *path, struct err *err)
{
    struct stat held;
    struct stat named;
    enum rc rc = lock_take(fd, path, LOCK_EXCLUSIVE, LOCK_NO_WAIT, err);
    if (rc == RC_OK &&
        (fstat(fd, &held) != 0 || stat(path, &named) != 0 || held.st_ino != named.st_ino))
        return RC_LOCKED;
    return rc;
}

static enum rc change_begin(struct change *c, const char *path, const char *name, struct err *err)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    for (unsigned waited_ms = 0; waited_ms < KNOWN_HOSTS_LOCK_MS; waited_ms += LOCK_STEP_MS) {
        int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0644);
        if (fd < 0)
            return unwritable(path, err);
        enum rc rc = lock(fd, path, err);
        if (rc == RC_OK) {
            c->fd = fd;
            rc = sshconf_files_read(&files, path, NULL, &c->text, err);
            known_hosts_collect(&c->known, name, path, buf_slice(&c->text));
            return rc;
        }
        close(fd);
        if (rc != RC_LOCKED)
            return rc;
        usleep(LOCK_STEP_MS * 1000);
    }
    return err_set(err, RC_LOCKED, "cannot write %s: the file is locked by another process", path);
}

static void write_line(const char *name, const struct ssh_key *key, bool hashed, struct buf *out)
{
    AUTO(buf_fini) struct buf blob = {0};
    if (hashed) {
        uint8_t salt[HASH_LEN];
        int ok = RAND_bytes(salt, sizeof(salt));
        must(ok == 1);
        write_hashed(slice_str(name), slice_of(salt, sizeof(salt)), out);
    } else {
        buf_append_str(out, name);
    }
    buf_append_u8(out, ' ');
    ssh_key_blob(key, &blob);
    ssh_line_write(buf_slice(&blob), "", out);
    buf_append_u8(out, '\n');
}

enum rc known_hosts_add(const char *path, const char *name, const struct ssh_key *key, bool hashed,
                        struct err *err)
{
    AUTO(change_fini) struct change c = {.fd = -1};
    AUTO(buf_fini) struct buf line = {0};
    AUTO(mem_free_at) char *directory = mem_strdup(path);
    (void)mkdir(dirname(directory), 0700); /* NOLINT(concurrency-mt-unsafe): safe in glibc */
    enum rc rc = change_begin(&c, path, name, err);
    if (rc != RC_OK || known_hosts_find(&c.known, KNOWN_HOST_KEY, key))
        return rc;
    if (c.text.n > 0 && c.text.p[c.text.n - 1] != '\n')
        buf_append_u8(&line, '\n');
    /* Always hash a name that is empty or has special characters. Written as plain text, such a
     * name would match the wrong hosts, or no host at all. */
    write_line(name, key, hashed || !*name || strpbrk(name, "*?!,@#| \t\r\n"), &line);
    return fd_write_all(c.fd, buf_slice(&line)) == RC_OK ? RC_OK : unwritable(path, err);
}

/* Remove `name` from the host names on line `h`. `rest` is the part of the file that has not been
 * copied to `out` yet. Copy it up to the end of that line's host names, leaving out `name`, and
 * return the new rest. If `name` was the line's only name, drop the whole line. */
static struct slice cut_name(struct slice rest, const struct known_host *h, const char *name,
                             struct buf *out)
{
    size_t at = (size_t)(h->names.p - rest.p);
    buf_append(out, rest.p, at);
    rest = slice_skip(rest, at + h->names.n);
    size_t before = out->n;
    for (struct slice one, names = h->names; ssh_names_next(&names, &one);)
        if (!names_match(one, slice_str(name)))
            buf_printf(out, "%s%.*s", out->n > before ? "," : "", (int)one.n, (const char *)one.p);
    if (out->n > before)
        return rest;
    while (out->n > 0 && out->p[out->n - 1] != '\n')
        out->n--;
    slice_take_until(&rest, '\n');
    return rest;
}

enum rc known_hosts_remove(const char *path, const char *name, const struct ssh_key *key,
                           struct err *err)
{
    AUTO(change_fini) struct change c = {.fd = -1};
    AUTO(buf_fini) struct buf kept = {0};
    enum rc rc = change_begin(&c, path, name, err);
    struct slice rest = buf_slice(&c.text);
    for (size_t i = 0; rest.n > 0 && i < c.known.n; i++)
        if (line_matches(&c.known.at[i], KNOWN_HOST_KEY, key) &&
            !known_host_has_patterns(&c.known.at[i]))
            rest = cut_name(rest, &c.known.at[i], name, &kept);
    if (rest.n == c.text.n)
        return rc;
    buf_append_slice(&kept, rest);
    return atomic_file_write(path, buf_slice(&kept), ATOMIC_FILE_PUBLIC, err);
}
