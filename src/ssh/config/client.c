/* Reads the ssh_config files and finds the lines that apply to a host. The keywords are interpreted
 * in client_keywords.c. */
#include "ssh/config/client.h"

#include "core/base/text.h"
#include "core/os/account.h"
#include "ssh/config/client_draft.h"
#include "ssh/config/shell.h"
#include "ssh/proto/key.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SYSTEM_FOLDER "/etc/ssh"

struct reading {
    struct client_draft *draft;
    struct sshconf_files *files;
    const char *folder; /* base directory for relative Include paths */
    unsigned depth;
    unsigned files_read;
};

/* ---- The destination ---- */

static enum rc set_word(struct client_draft *d, const char *keyword, const char *word,
                        struct err *err)
{
    return client_draft_set(d, &(struct sshconf_setting){keyword, word, &word, 1}, true, err);
}

static enum rc take_destination(struct client_draft *d, const char *destination, struct err *err)
{
    struct client_destination to = client_destination_split(d, destination, d->query->has_port);
    char quoted[TEXT_QUOTED_MAX];
    if (!client_host_is_harmless(to.host))
        return err_set(err, RC_INVALID,
                       "hostname contains invalid characters: %s; expected [USER@]HOST or "
                       "ssh://[USER@]HOST[:PORT]",
                       text_quote(slice_str(destination), quoted));
    d->host.alias = to.host;
    if (to.port && set_word(d, "port", to.port, err) != RC_OK)
        return RC_INVALID;
    if (!to.user || d->host.user)
        return RC_OK;
    d->literal_user = to.user;
    return set_word(d, "user", to.user, err);
}

static enum rc take_command_line(struct client_draft *d, const struct sshconf_query *q,
                                 struct err *err)
{
    for (size_t i = 0; i <= q->options.n; i++) {
        struct err why = {0};
        if (i + q->options_behind == q->options.n &&
            take_destination(d, q->destination, err) != RC_OK)
            return RC_INVALID;
        if (i < q->options.n && client_draft_set_line(d, q->options.at[i], &why) != RC_OK)
            return err_set(err, why.rc, "command-line: line 0: %s", why.text);
    }
    /* Validate the user name before reading any file, because Match exec may pass the name to a
     * shell. */
    return d->host.user ? client_user_check(d->host.user, err) : RC_OK;
}

/* ---- Files ---- */

static enum rc read_file(struct reading *r, const char *path, bool enabled, struct err *err);

static bool is_pipe(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode);
}

static enum rc read_pipe(const char *path, struct buf *out, struct err *err)
{
    /* Read standard input directly: /dev/stdin cannot be opened if it is a socket or another user's
     * pipe. */
    if (strcmp(path, "/dev/stdin") == 0)
        return sshconf_read_stream(STDIN_FILENO, path, out, err);
    int fd = open(path, O_RDONLY | O_NOCTTY | O_CLOEXEC);
    if (fd < 0)
        return err_set(err, rc_of_errno(errno), "%s", strerrordesc_np(errno));
    enum rc rc = sshconf_read_stream(fd, path, out, err);
    close(fd);
    return rc;
}

enum rc sshconf_query_read_pipe(struct sshconf_query *query, struct arena *arena, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    if (!query->file || !is_pipe(query->file))
        return RC_OK;
    if (read_pipe(query->file, &text, &why) != RC_OK)
        return err_set(err, why.rc, "Can't open user config file %s: %s", query->file, why.text);
    buf_append_u8(&text, '\n'); /* keep query->piped non-empty: empty means that no pipe was read */
    query->piped = arena_copy(arena, buf_slice(&text));
    return RC_OK;
}

/* Return true if the owner and permissions of the current file must be checked. A config file can
 * run commands, so other users must not be able to write to it. Like ssh, check every file except
 * /etc/ssh/ssh_config and the file given with -F. */
static bool is_checked(const struct reading *r)
{
    return r->depth > 0 || (!r->draft->query->file && strcmp(r->folder, SYSTEM_FOLDER) != 0);
}

static enum rc load(struct reading *r, const char *path, struct buf *out, struct err *err)
{
    const struct sshconf_query *q = r->draft->query;
    const struct sshconf_owner owner = {getuid(), path}; /* parent directories are not checked */
    struct err why = {0};
    enum rc rc = RC_OK;
    if (path == q->file && q->piped.n > 0)
        buf_append_slice(out, q->piped);
    else if (!r->draft->is_dry && !is_checked(r) && is_pipe(path))
        rc = read_pipe(path, out, &why);
    else
        rc = sshconf_files_read(r->files, path, is_checked(r) ? &owner : NULL, out, &why);
    if (rc == RC_PERMISSION && is_checked(r) && access(path, R_OK) == 0)
        return err_set(err, rc, "Bad owner or permissions on %s (%s)", path, why.text);
    if (rc != RC_OK)
        return err_set(err, rc, "Can't open user config file %s: %s", path, why.text);
    return RC_OK;
}

/* Read a default or included config file. A missing file is not an error. */
/* NOLINTNEXTLINE(misc-no-recursion): depth is limited to SSHCONF_CLIENT_DEPTH_MAX */
static enum rc read_found(struct reading *r, const char *path, bool enabled, struct err *err)
{
    struct stat st;
    if (r->files->replays)
        return read_file(r, path, enabled, err);
    if (stat(path, &st) != 0 || S_ISDIR(st.st_mode) || S_ISCHR(st.st_mode))
        return RC_OK;
    if (r->depth == 0 && access(path, R_OK) != 0) {
        client_draft_warn(r->draft, arena_printf(r->draft->arena, "%s is skipped: %s", path,
                                                 strerrordesc_np(errno)));
        return RC_OK;
    }
    return read_file(r, path, enabled, err);
}

/* NOLINTNEXTLINE(misc-no-recursion): depth is limited to SSHCONF_CLIENT_DEPTH_MAX */
static enum rc include(struct reading *r, const struct sshconf_setting *s, bool enabled,
                       struct err *err)
{
    AUTO(buf_fini) struct buf paths = {0};
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < s->n; i++) {
        const char *pattern = s->words[i];
        struct err why = {0};
        rc = client_draft_expand(r->draft, EXPAND_PATH | EXPAND_FOR_MATCH, &pattern, &why);
        if (rc != RC_OK && strstr(pattern, "${")) { /* as in ssh, an unset variable is not fatal */
            client_draft_warn(
                r->draft,
                arena_printf(r->draft->arena, "an Include directive is skipped: %s", why.text));
            rc = RC_OK;
            continue;
        }
        if (rc != RC_OK)
            return err_set(err, rc, "Include: %s", why.text);
        if (pattern[0] != '/')
            pattern = arena_printf(r->draft->arena, "%s/%s", r->folder, pattern);
        sshconf_files_glob(r->files, pattern, &paths);
    }
    r->depth++;
    for (size_t at = 0; rc == RC_OK && at < paths.n; at += strlen((const char *)paths.p + at) + 1)
        rc = read_found(r, (const char *)paths.p + at, enabled, err);
    r->depth--;
    return rc;
}

/* Read one config file. `enabled` is false if the file is included from a Host or Match block that
 * does not apply; its lines are then validated but not applied. */
/* NOLINTNEXTLINE(misc-no-recursion): depth is limited to SSHCONF_CLIENT_DEPTH_MAX */
static enum rc read_file(struct reading *r, const char *path, bool enabled, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    struct sshconf_lines lines;
    struct err why = {0};
    struct slice line;
    bool applies = enabled;
    if (r->depth > SSHCONF_CLIENT_DEPTH_MAX || ++r->files_read > SSHCONF_CLIENT_FILES_MAX)
        return err_set(err, RC_LIMIT,
                       "Too many recursive configuration includes: does %s include itself?", path);
    enum rc rc = load(r, path, &text, err);
    if (rc == RC_OK)
        rc = sshconf_lines_init(&lines, path, buf_slice(&text), err);
    while (rc == RC_OK && sshconf_lines_next(&lines, &line)) {
        struct sshconf_setting s;
        if (sshconf_setting_parse(line, r->draft->arena, &s, &why) != RC_OK)
            break;
        if (client_word_is(s.keyword, "host")) {
            applies = enabled && client_host_applies(r->draft, &s);
        } else if (client_word_is(s.keyword, "match")) {
            applies = enabled;
            rc = client_match_applies(r->draft, &s, &applies, &why);
        } else if (client_word_is(s.keyword, "include")) {
            rc = include(r, &s, applies, err);
        } else {
            rc = client_draft_set(r->draft, &s, applies, &why);
        }
    }
    return why.rc == RC_OK ? rc
                           : err_set(err, why.rc, "%s: line %u: %s", path, lines.at.line, why.text);
}

static enum rc read_all(struct reading *r, const char *file, struct err *err)
{
    r->folder = arena_printf(r->draft->arena, "%s/.ssh", r->draft->host.home);
    if (file)
        return client_word_is(file, "none") ? RC_OK : read_file(r, file, true, err);
    enum rc rc = read_found(r, arena_printf(r->draft->arena, "%s/config", r->folder), true, err);
    r->folder = SYSTEM_FOLDER;
    return rc == RC_OK ? read_found(r, SYSTEM_FOLDER "/ssh_config", true, err) : rc;
}

/* ---- Hosts ---- */

static void meet_user(struct client_draft *d)
{
    AUTO(os_account_fini) struct os_account own = {0};
    bool known = os_account_find_uid(getuid(), &own, NULL) == RC_OK;
    /* NOLINTBEGIN(concurrency-mt-unsafe): no thread modifies the environment */
    const char *home = getenv("HOME");
    const char *name = known ? own.name : getenv("USER");
    /* NOLINTEND(concurrency-mt-unsafe) */
    d->local_user = arena_printf(d->arena, "%s", name ? name : "nobody");
    if (!home || !*home)
        home = known ? own.home : "";
    d->host.home = arena_printf(d->arena, "%s", home);
}

/* Warn if the destination looks like HOST:PORT. ssh treats that as a plain host name, which works
 * only if a Host block maps it to a real host. */
static void hint_at_port(struct client_draft *d)
{
    const char *alias = d->host.alias;
    struct client_destination to = client_destination_split(d, alias, true);
    if (to.port && strstr(d->host.hostname, alias))
        client_draft_warn(
            d, arena_printf(
                   d->arena,
                   "\"%s\" is treated as a host name; to specify a port, use ssh://%s or -p %s",
                   alias, alias, to.port));
}

static enum rc resolve_one(const struct sshconf_query *q, struct client_draft *d, struct err *err)
{
    /* Defaults that are applied after the first pass over the files, so that the second pass (Match
     * final) cannot change these settings. */
    static const char *const fixed[] = {"Hostname %h", "CanonicalizeHostname no",
                                        "CanonicalizeMaxDots 1", "CanonicalizeFallbackLocal yes"};
    AUTO(sshconf_files_fini) struct sshconf_files disk = {0};
    struct reading r = {d, q->files ? q->files : &disk};
    struct sshconf_host *h = &d->host;
    meet_user(d);
    d->query = q;
    d->is_dry = q->is_dry || r.files->replays;
    d->literal_user = q->user;
    h->unsaved_key = arena_zalloc(d->arena, SSH_FINGERPRINT_MAX);
    enum rc rc = take_command_line(d, q, err);
    d->in_file = true;
    if (rc == RC_OK)
        rc = read_all(&r, q->file, err);
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(fixed); i++)
        rc = client_draft_set_line(d, fixed[i], err);
    if (rc == RC_OK)
        rc = client_draft_canonicalize(d, err);
    if (rc == RC_OK && d->wants_final)
        rc = read_all(&r, q->file, err);
    if (rc != RC_OK)
        return rc;
    if (d->refusal)
        return err_set(err, RC_PERMISSION, "RefuseConnection: %s", d->refusal);
    client_draft_set_defaults(d);
    hint_at_port(d);
    if (d->clear_forwards)
        h->n_forwards = 0;
    if (h->proxy_command)
        h->proxy_url = NULL;
    rc = client_draft_report_ignored(d, err);
    return rc == RC_OK ? client_draft_expand_all(d, err) : rc;
}

/* Build the query for the last jump host in d's ProxyJump list. As in ssh, command-line options do
 * not apply to a jump host. The jump host inherits only BatchMode, ProxyURL and "ControlPath
 * none". */
static struct sshconf_query query_for_jump(struct client_draft *d,
                                           const struct sshconf_query *first)
{
    struct sshconf_host *h = &d->host;
    const char *comma = strrchr(h->jumps, ',');
    struct sshconf_query q = {comma ? comma + 1 : h->jumps, .file = first->file,
                              .files = first->files,        .has_port = true,
                              .is_dry = first->is_dry,      .piped = first->piped};
    sshconf_texts_add(&q.options, d->arena, "ClearAllForwardings yes");
    if (comma)
        sshconf_texts_add(
            &q.options, d->arena,
            arena_printf(d->arena, "ProxyJump %.*s", (int)(comma - h->jumps), h->jumps));
    /* ssh reaches a jump host with -W, which implies SessionType none. Set it too, because a Match
     * line can test it. */
    sshconf_texts_add(&q.options, d->arena, "SessionType none");
    if (client_draft_shares_nothing(d))
        sshconf_texts_add(&q.options, d->arena, "ControlPath none");
    if (h->batch_mode)
        sshconf_texts_add(&q.options, d->arena, "BatchMode yes");
    if (h->proxy_url)
        sshconf_texts_add(&q.options, d->arena,
                          arena_printf(d->arena, "ProxyURL \"%s\"", h->proxy_url));
    h->proxy_url = NULL;
    return q;
}

enum rc sshconf_host_resolve(const struct sshconf_query *query, struct arena *arena,
                             struct sshconf_host **out, struct err *err)
{
    struct client_draft *way = arena_zalloc(arena, (SSHCONF_JUMPS_MAX + 1) * sizeof(*way));
    struct sshconf_query q = *query;
    for (struct client_draft *d = way;; d++) {
        d->arena = arena;
        struct err why = {0};
        enum rc rc = resolve_one(&q, d, &why);
        d->query = NULL;
        if (rc != RC_OK)
            return err_set(err, rc, "%s%s", why.text, d == way ? "" : " (for a jump host)");
        d->host.log_level = way->host.log_level;
        /* A jump host without its own ConnectTimeout uses the destination's, because in ssh that
         * timeout also covers the jump hosts. */
        if (d->host.connect_timeout_s == 0)
            d->host.connect_timeout_s = way->host.connect_timeout_s;
        if (!d->host.jumps)
            break;
        if (d == way + SSHCONF_JUMPS_MAX)
            return err_set(err, RC_LIMIT,
                           "jumphost loop via %s, or more than %u jump hosts; set \"ProxyJump "
                           "none\" for the first jump host",
                           d->host.alias, SSHCONF_JUMPS_MAX);
        q = query_for_jump(d, query);
        d->host.jump = &d[1].host;
    }
    *out = &way->host;
    return RC_OK;
}
