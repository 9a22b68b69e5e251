/* Collects the known and revoked keys of a host from known_hosts, KnownHostsCommand and
 * RevokedHostKeys, and derives from them the order in which host key algorithms are offered. */
#include "core/base/base64.h"
#include "core/base/mem.h"
#include "ssh/client/hostkey_inner.h"
#include "ssh/config/files.h"
#include "ssh/config/utf16.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/krl.h"
#include "ssh/proto/pattern.h"
#include "ssh/proto/wire.h"

#include <stdlib.h>
#include <sys/stat.h>

#define REPORTS_MAX 10u /* maximum number of bad lines reported per login */

/* Set the names under which CheckHostIP looks up the server's address. As in ssh, the check does
 * not apply to loopback addresses, or to a host given by its address. */
static void name_address(struct hostkey_verifier *t)
{
    const char *peer = t->opt.peer;
    const char *colon = peer ? strrchr(peer, ':') : NULL;
    if (!t->opt.host->check_host_ip || !colon)
        return;
    int bracket = *peer == '[';
    char *address = mem_printf("%.*s", (int)(colon - peer) - 2 * bracket, peer + bracket);
    if (strncmp(address, "127.", 4) != 0 && strcmp(address, "::1") != 0 &&
        strcmp(address, t->opt.host->hostname) != 0) {
        t->names[HOSTKEY_ADDRESS] = known_hosts_name(address, t->opt.host->port);
        t->names[HOSTKEY_BARE_ADDRESS] = t->names[HOSTKEY_BARE] ? mem_strdup(address) : NULL;
    }
    free(address);
}

static void name_host(struct hostkey_verifier *t)
{
    const struct sshconf_host *host = t->opt.host;
    char *bare = known_hosts_name(host->host_key_alias ? host->host_key_alias : host->hostname, 22);
    bool is_exact = host->host_key_alias || host->port == 22;
    t->names[is_exact ? HOSTKEY_EXACT : HOSTKEY_BARE] = bare;
    t->names[is_exact ? HOSTKEY_MISTAKE : HOSTKEY_EXACT] = mem_printf("[%s]:%u", bare, host->port);
    name_address(t);
}

/* Read one known_hosts file. As in ssh, a file that cannot be opened is skipped. A file that ssh
 * could read but moat cannot is an error, because a changed host key would otherwise look like a
 * new one. */
static void read_known(struct hostkey_verifier *t, const char *path)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct err err = {0};
    struct stat st;
    enum rc rc = sshconf_files_read(&files, path, NULL, &text, &err);
    struct slice kept = arena_copy(&t->arena, buf_slice(&text));
    for (size_t i = 0; rc == RC_OK && i < HOSTKEY_NAMES; i++)
        if (t->names[i])
            known_hosts_collect(&t->known[i], t->names[i], path, kept);
    if (rc == RC_LIMIT || rc == RC_NO_FDS ||
        (rc == RC_INVALID && stat(path, &st) == 0 && S_ISFIFO(st.st_mode)))
        err_set(&t->broken, rc, "%s", err.text);
    else if (rc != RC_OK && rc != RC_NOT_FOUND)
        buf_printf(&t->hints, "Note: %s.\n", err.text);
}

static struct slice read_revoked(struct hostkey_verifier *t, const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct err err = {0};
    if (sshconf_files_read(&files, path, NULL, &text, &err) != RC_OK ||
        ssh_krl_check(buf_slice(&text), (struct slice){0}, &err) != RC_OK)
        err_set(&t->broken, err.rc, "Error checking host key in revoked keys file %s: %s", path,
                err.text);
    return arena_copy(&t->arena, buf_slice(&text));
}

/* Expand a KnownHostsCommand token that describes the host key. Before the server has sent its key,
 * these tokens expand to "NONE". */
static void append_token(const struct hostkey_verifier *t, char letter, struct buf *out)
{
    if (letter == '%')
        buf_append_u8(out, '%');
    else if (t->blob.n == 0)
        buf_append_str(out, "NONE");
    else if (letter == 'f')
        buf_append_str(out, t->fingerprint);
    else if (letter == 'K')
        base64_encode(t->blob, out);
    else
        buf_append_slice(out, ssh_rd_string(&(struct rd){.in = t->blob}));
}

static const char *expand_word(struct hostkey_verifier *t, const char *word, const char *reason,
                               const char *name)
{
    AUTO(buf_fini) struct buf out = {0};
    for (const char *c = word; *c; c++) {
        if (*c != '%' || !c[1])
            buf_append_u8(&out, (uint8_t)*c);
        else if (*++c == 'H' || *c == 'I')
            buf_append_str(&out, *c == 'H' ? name : reason);
        else
            append_token(t, *c, &out);
    }
    buf_append_u8(&out, '\0');
    return (const char *)arena_copy(&t->arena, buf_slice(&out)).p;
}

static void on_command_done(void *arg, struct slice output, const struct err *err)
{
    struct hostkey_verifier *t = arg;
    t->command = NULL;
    if (err->rc != RC_OK)
        err_set(&t->broken, err->rc, "KnownHostsCommand failed: %s", err->text);
    else
        known_hosts_collect(&t->known[t->asked], t->names[t->asked], "KnownHostsCommand",
                            arena_copy(&t->arena, output));
    t->then(t);
}

/* As in ssh, a KnownHostsCommand that is not installed is skipped, and one that fails is fatal. */
static void start_command(struct hostkey_verifier *t, const char *reason)
{
    const struct sshconf_texts *words = &t->opt.host->known_hosts_command;
    struct err err = {0};
    struct stat st;
    if (words->n == 0 || t->broken.rc != RC_OK)
        return;
    if (words->at[0][0] != '/' || stat(words->at[0], &st) != 0) {
        user_notify(
            &t->user, strcmp(reason, "HOSTNAME") == 0,
            "Warning: ignoring KnownHostsCommand: %s is not the absolute path of a program.",
            words->at[0]);
        return;
    }
    const char **argv = arena_zalloc(&t->arena, (words->n + 1) * sizeof(*argv));
    argv[0] = words->at[0];
    for (size_t i = 1; i < words->n; i++)
        argv[i] = expand_word(t, words->at[i], reason, t->names[t->asked]);
    const struct io_capture_options opt = {argv, HOSTKEY_COMMAND_S * 1000, SSHCONF_FILE_MAX,
                                           on_command_done, t};
    t->command = io_capture_start(t->opt.loop, &opt, &err);
    if (!t->command)
        err_set(&t->broken, err.rc, "KnownHostsCommand failed: %s", err.text);
}

/* Run KnownHostsCommand. `then` is called when the command has ended, or immediately if it does not
 * run. */
static void ask_command(struct hostkey_verifier *t, const char *reason, enum hostkey_name name,
                        void (*then)(struct hostkey_verifier *t))
{
    t->asked = name;
    t->then = then;
    start_command(t, reason);
    if (!t->command)
        then(t);
}

void hostkey_advise_on_utf16(const struct hostkey_verifier *t, const char *only, struct buf *out)
{
    const struct known_hosts *exact = &t->known[HOSTKEY_EXACT];
    const char *last = "";
    for (size_t i = 0; exact->at && i < exact->n; i++) {
        const char *file = exact->at[i].at.file;
        if (!exact->at[i].is_utf16 || (only && strcmp(file, only) != 0) ||
            strcmp(file, last) == 0 || strcmp(file, "KnownHostsCommand") == 0)
            continue;
        AUTO(mem_free_at) char *command = sshconf_utf16_command(file);
        buf_printf(out,
                   "%s contains UTF-16 text, so a line appended to it is not recognized. Convert "
                   "the file:\n"
                   "%s\n",
                   file, command);
        last = file;
    }
}

static void report_bad_lines(const struct hostkey_verifier *t)
{
    const struct known_hosts *exact = &t->known[HOSTKEY_EXACT];
    unsigned n = 0;
    for (const struct known_host *h = exact->at; h && h < exact->at + exact->n; h++)
        if (h->is_bad && h->kind != KNOWN_HOST_BAD_REVOCATION && n++ < REPORTS_MAX)
            user_notify(&t->user, true, "Warning: %s:%u is skipped: %s.", h->at.file, h->at.line,
                        h->flaw);
    if (n > REPORTS_MAX)
        user_notify(&t->user, true, "Warning: %u more lines of known_hosts are skipped.",
                    n - REPORTS_MAX);
    AUTO(buf_fini) struct buf advice = {0};
    hostkey_advise_on_utf16(t, NULL, &advice);
    if (advice.n > 0)
        user_notify(&t->user, true, "%.*s", (int)advice.n, (const char *)advice.p);
}

static void hint_at_idle_lines(struct hostkey_verifier *t)
{
    const struct known_hosts *exact = &t->known[HOSTKEY_EXACT];
    const struct known_hosts *mistaken = &t->known[HOSTKEY_MISTAKE];
    for (size_t i = 0; i < exact->n; i++)
        if (exact->at[i].flaw && !exact->at[i].is_bad)
            buf_printf(&t->hints, "%s:%u is skipped: %s.\n", exact->at[i].at.file,
                       exact->at[i].at.line, exact->at[i].flaw);
    for (size_t i = 0; i < mistaken->n; i++) {
        const struct known_host *h = &mistaken->at[i];
        if (!h->flaw && !known_host_has_patterns(h))
            buf_printf(&t->hints,
                       "%s:%u lists %s, which never matches: %s must be written without brackets "
                       "and port. Change it to %s.\n",
                       h->at.file, h->at.line, t->names[HOSTKEY_MISTAKE],
                       t->opt.host->host_key_alias ? "a HostKeyAlias" : "a host on port 22",
                       t->names[HOSTKEY_EXACT]);
    }
}

static bool is_certified(const char *algorithm)
{
    return strcmp(algorithm, ssh_algorithm_plain(algorithm)) != 0;
}

/* Report whether this algorithm makes the server present a key of this type, possibly inside a
 * certificate. */
static bool brings(const char *algorithm, const struct ssh_key_type *type)
{
    AUTO(buf_fini) struct buf blob = {0};
    ssh_key_blob(&(struct ssh_key){.type = type}, &blob);
    return ssh_algorithm_fits(ssh_algorithm_plain(algorithm), buf_slice(&blob));
}

/* Rank a host key algorithm; lower is better. known_hosts may list a host under several forms of
 * its name (enum hostkey_name). Return the first form under which known_hosts has a key or CA for
 * this algorithm. That enum value is the rank. */
static enum hostkey_name rank(const struct hostkey_verifier *t, const char *algorithm)
{
    enum hostkey_name otherwise = HOSTKEY_NAMES;
    bool certified = is_certified(algorithm);
    if (t->opt.host->pinned_host_key)
        return !certified && (!t->pin.type || brings(algorithm, t->pin.type)) ? HOSTKEY_EXACT
                                                                              : HOSTKEY_NAMES;
    if (t->opt.host->host_keys_in_order)
        return HOSTKEY_EXACT;
    for (enum hostkey_name name = HOSTKEY_EXACT; name <= HOSTKEY_BARE; name++)
        for (size_t i = 0; i < t->known[name].n; i++) {
            const struct known_host *h = &t->known[name].at[i];
            if (h->kind == KNOWN_HOST_AUTHORITY && certified)
                return name;
            if (h->kind != KNOWN_HOST_KEY || !brings(algorithm, h->key.type))
                continue;
            if (!hostkey_revocation(t, &h->key) && !hostkey_is_too_short(t, &h->key))
                return name;
            /* The known key is revoked or too short. Still rank its algorithm ahead of algorithms
             * that have no known key. The server then presents this key, and the login error names
             * the real problem. */
            otherwise = HOSTKEY_MISTAKE;
        }
    return otherwise;
}

static char *order_algorithms(const struct hostkey_verifier *t)
{
    AUTO(mem_free_at)
    char *all = ssh_algorithms_select(SSH_FOR_HOSTS, t->opt.host->offer.host_keys);
    struct buf out = {0};
    for (enum hostkey_name name = HOSTKEY_EXACT; name <= HOSTKEY_NAMES; name++)
        for (struct slice one, list = slice_str(all); ssh_names_next(&list, &one);) {
            const char *algorithm = ssh_algorithm_find(SSH_FOR_HOSTS, one);
            if (algorithm && rank(t, algorithm) == name)
                buf_printf(&out, "%s%s", out.n > 0 ? "," : "", algorithm);
        }
    buf_append_u8(&out, '\0');
    return (char *)out.p;
}

void hostkey_read_known(struct hostkey_verifier *t)
{
    const struct sshconf_host *host = t->opt.host;
    name_host(t);
    t->revoked = arena_zalloc(&t->arena, (host->revoked_host_keys.n + 1) * sizeof(*t->revoked));
    for (size_t i = 0; i < host->revoked_host_keys.n; i++)
        t->revoked[i] = read_revoked(t, host->revoked_host_keys.at[i]);
    for (size_t i = 0; i < host->user_known_hosts.n; i++)
        read_known(t, host->user_known_hosts.at[i]);
    for (size_t i = 0; i < host->global_known_hosts.n; i++)
        read_known(t, host->global_known_hosts.at[i]);
    t->from_files = t->known[HOSTKEY_EXACT].n;
}

/* KnownHostsCommand has run once before the key exchange. As in ssh, that output only determines
 * the order of host key algorithms, and is then discarded. */
static void finish_order(struct hostkey_verifier *t)
{
    t->algorithms = order_algorithms(t);
    t->known[HOSTKEY_EXACT].n = t->from_files;
    t->opt.ordered(t->opt.arg, t->algorithms);
}

void hostkey_order(struct hostkey_verifier *t)
{
    if (t->opt.host->host_keys_in_order)
        finish_order(t);
    else
        ask_command(t, "ORDER", HOSTKEY_EXACT, finish_order);
}

static void finish_known(struct hostkey_verifier *t)
{
    report_bad_lines(t);
    hint_at_idle_lines(t);
    for (size_t i = 0; i < HOSTKEY_NAMES; i++) {
        const struct known_host *h =
            known_hosts_find(&t->known[i], KNOWN_HOST_BAD_REVOCATION, NULL);
        if (h && i != HOSTKEY_MISTAKE)
            err_set(&t->broken, RC_MALFORMED,
                    "%s:%u revokes a key of %s, but %s. Fix or remove that line.", h->at.file,
                    h->at.line, t->names[i], h->flaw);
    }
    hostkey_decide(t);
}

static void ask_for_address(struct hostkey_verifier *t)
{
    if (t->names[HOSTKEY_ADDRESS] && !t->ca.type)
        ask_command(t, "ADDRESS", HOSTKEY_ADDRESS, finish_known);
    else
        finish_known(t);
}

void hostkey_complete_known(struct hostkey_verifier *t)
{
    ask_command(t, "HOSTNAME", HOSTKEY_EXACT, ask_for_address);
}

const char *hostkey_revoking_file(const struct hostkey_verifier *t, struct slice blob)
{
    const struct sshconf_texts *files = &t->opt.host->revoked_host_keys;
    for (size_t i = 0; i < files->n; i++)
        if (ssh_krl_search(t->revoked[i], blob, NULL) != RC_OK)
            return files->at[i];
    return NULL;
}

bool hostkey_allows_plain_key(const struct hostkey_verifier *t)
{
    for (struct slice one, list = slice_str(t->algorithms); ssh_names_next(&list, &one);) {
        const char *algorithm = ssh_algorithm_find(SSH_FOR_HOSTS, one);
        if (algorithm && !is_certified(algorithm) && brings(algorithm, t->key.type))
            return true;
    }
    return false;
}
