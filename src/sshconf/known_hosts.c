#include "sshconf/known_hosts.h"

#include "base/base64.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/must.h"
#include "pki/file.h"
#include "ssh/cert.h"
#include "ssh/pattern.h"
#include "sshconf/files.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define HASHED       "|1|" /* then a salt, '|', and the name's HMAC-SHA1, both in base64 */
#define HASH_LEN     20
#define HASH_LETTERS 28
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

/* Returns the line's flaw, or NULL. */
static const char *read_key(struct slice marker, struct slice text, struct arena *arena,
                            struct known_host *h)
{
    AUTO(buf_fini) struct buf blob = {0};
    if (slice_eq(marker, SLICE_LIT("@revoked")))
        h->kind = KNOWN_HOST_REVOKED;
    else if (slice_eq(marker, SLICE_LIT("@cert-authority")))
        h->kind = KNOWN_HOST_AUTHORITY;
    else if (marker.n > 0)
        return "its marker is neither @revoked nor @cert-authority";
    if (slice_has_prefix(text, SLICE_LIT("ssh-dss")))
        return "ssh-dss keys are too weak to be used any more";
    enum rc rc = ssh_line_read(text, &blob, NULL);
    if (rc == RC_OK) /* a certificate can be revoked, and its key is then */
        rc = (h->kind == KNOWN_HOST_REVOKED ? ssh_key_within : ssh_key_parse)(
            arena_copy(arena, buf_slice(&blob)), &h->key, NULL);
    if (rc == RC_UNSUPPORTED)
        return "it has a certificate, or a key of an unknown type";
    return rc == RC_OK ? NULL : "its key is damaged, or cut off";
}

enum rc known_hosts_collect(struct known_hosts *k, const char *name, const char *file,
                            struct slice text, struct err *err)
{
    struct sshconf_lines lines;
    enum rc rc = sshconf_lines_init(&lines, file, text, err);
    for (struct slice rest; rc == RC_OK && sshconf_lines_next(&lines, &rest);) {
        struct known_host h = {.at = lines.at};
        struct slice marker = *rest.p == '@' ? take_word(&rest) : (struct slice){0};
        h.names = take_word(&rest);
        if (name && !names_match(h.names, slice_str(name)))
            continue;
        h.flaw = read_key(marker, rest, &k->arena, &h);
        if (h.flaw)
            h.kind = KNOWN_HOST_SKIPPED;
        k->at = mem_realloc(k->at, (k->n + 1) * sizeof(h));
        k->at[k->n++] = h;
    }
    return rc;
}

void known_hosts_fini(struct known_hosts *k)
{
    free(k->at);
    arena_fini(&k->arena);
    *k = (struct known_hosts){0};
}

static bool is(const struct known_host *h, enum known_host_kind kind, const struct ssh_key *key)
{
    return h->kind == kind && (!key || ssh_key_same(&h->key, key));
}

const struct known_host *known_hosts_find(const struct known_hosts *k, enum known_host_kind kind,
                                          const struct ssh_key *key)
{
    for (size_t i = 0; i < k->n; i++)
        if (is(&k->at[i], kind, key))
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

/* ---- Changing ---- */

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

/* Who had the lock before may have put another file in this one's place. A file system without
 * locks gets none. */
static bool lock(int fd, const char *path)
{
    struct stat held;
    struct stat named;
    return (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) && fstat(fd, &held) == 0 &&
           stat(path, &named) == 0 && held.st_ino == named.st_ino;
}

static enum rc change_begin(struct change *c, const char *path, const char *name, struct err *err)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    for (unsigned waited_ms = 0; waited_ms < KNOWN_HOSTS_LOCK_MS; waited_ms += LOCK_STEP_MS) {
        int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0644);
        if (fd < 0)
            return unwritable(path, err);
        if (lock(fd, path)) {
            c->fd = fd;
            enum rc rc = sshconf_files_read(&files, path, NULL, &c->text, err);
            if (rc != RC_OK)
                return rc;
            return known_hosts_collect(&c->known, name, path, buf_slice(&c->text), err);
        }
        close(fd);
        usleep(LOCK_STEP_MS * 1000);
    }
    return err_set(err, RC_LOCKED, "cannot write %s: another process keeps it locked", path);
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
    (void)mkdir(dirname(directory), 0700); /* NOLINT(concurrency-mt-unsafe): glibc's is safe */
    enum rc rc = change_begin(&c, path, name, err);
    if (rc != RC_OK || known_hosts_find(&c.known, KNOWN_HOST_KEY, key))
        return rc;
    if (c.text.n > 0 && c.text.p[c.text.n - 1] != '\n')
        buf_append_u8(&line, '\n');
    /* Written plainly, such a name would mean other hosts, or none. */
    write_line(name, key, hashed || !*name || strpbrk(name, "*?!,@#| \t\r\n"), &line);
    return fd_write_all(c.fd, buf_slice(&line)) == RC_OK ? RC_OK : unwritable(path, err);
}

/* Append rest up to this line, and the line's other names. Returns what follows: the remainder of
 * the line, or the next one if no name is left. */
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
    const uint8_t *end = memchr(rest.p, '\n', rest.n);
    return slice_skip(rest, end ? (size_t)(end - rest.p) + 1 : rest.n);
}

enum rc known_hosts_remove(const char *path, const char *name, const struct ssh_key *key,
                           struct err *err)
{
    AUTO(change_fini) struct change c = {.fd = -1};
    AUTO(buf_fini) struct buf kept = {0};
    enum rc rc = change_begin(&c, path, name, err);
    struct slice rest = buf_slice(&c.text);
    for (size_t i = 0; rest.n > 0 && i < c.known.n; i++)
        if (is(&c.known.at[i], KNOWN_HOST_KEY, key) && !known_host_has_patterns(&c.known.at[i]))
            rest = cut_name(rest, &c.known.at[i], name, &kept);
    if (rest.n == c.text.n)
        return rc;
    buf_append_slice(&kept, rest);
    return pki_file_write(path, buf_slice(&kept), PKI_FILE_PUBLIC, err);
}
