/* Which lines of which files apply to a host. What they mean is in client_keywords.c. */
#include "sshconf/client.h"

#include "base/text.h"
#include "ssh/pattern.h"
#include "sshconf/client_draft.h"

#include <pwd.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define SYSTEM_FOLDER "/etc/ssh"

struct reading {
    struct client_draft *draft;
    struct sshconf_files *files;
    const char *folder; /* where Include looks */
    unsigned depth;
    unsigned files_read;
    bool wants_final; /* a line has asked for a second pass */
    bool is_final;
};

/* ---- The destination ---- */

/* Names get into ProxyCommand, where the shell must find nothing to obey (CVE-2023-51385). */
static bool is_harmless(const char *name, const char *forbidden)
{
    size_t n = strlen(name);
    return n > 0 && n < SSH_PLACE_NAME_MAX && name[0] != '-' && name[n - 1] != '\\' &&
           !strpbrk(name, "'`\";&<>|(){}") && !strpbrk(name, forbidden) && !strstr(name, " -") &&
           !text_hidden(slice_str(name));
}

static void percent_decode(char *text)
{
    for (const char *from = text; (*text = *from++); text++) {
        int high = *text == '%' ? hex_digit((uint8_t)from[0]) : -1;
        if (high > 0 && hex_digit((uint8_t)from[1]) >= 0) {
            *text = (char)(high * 16 + hex_digit((uint8_t)from[1]));
            from += 2;
        }
    }
}

static enum rc set_word(struct client_draft *d, const char *keyword, const char *word,
                        struct err *err)
{
    return client_draft_set(d, &(struct sshconf_setting){keyword, word, &word, 1}, true, err);
}

static enum rc take_destination(struct client_draft *d, const char *destination, struct err *err)
{
    bool is_url = strncmp(destination, "ssh://", 6) == 0;
    char *user = client_draft_printf(d, "%s", destination + (is_url ? 6 : 0));
    char *at = strrchr(user, '@');
    char *host = at ? at + 1 : user;
    char *slash = strchr(host, '/');
    enum rc rc = RC_OK;
    if (is_url && slash && !slash[1])
        *slash = '\0';
    char *colon = strrchr(host, ':');
    if (colon && (colon == strchr(host, ':') || colon[-1] == ']')) {
        *colon = '\0';
        rc = set_word(d, "port", colon + 1, err);
    }
    if (host[0] == '[' && host[strlen(host) - 1] == ']') {
        host[strlen(host) - 1] = '\0';
        host++;
    }
    if (!is_harmless(host, " $\\,/[]"))
        return err_set(err, RC_INVALID,
                       "hostname contains invalid characters: \"%s\"; write [USER@]HOST or "
                       "ssh://[USER@]HOST[:PORT]",
                       destination);
    d->host.alias = host;
    if (!at || rc != RC_OK)
        return rc;
    *at = '\0';
    if (is_url)
        percent_decode(user);
    return set_word(d, "user", user, err);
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
    return RC_OK;
}

/* ---- Host and Match ---- */

static bool host_applies(const struct reading *r, const struct sshconf_setting *s)
{
    const char *name = r->is_final ? client_draft_hostname(r->draft) : r->draft->host.alias;
    bool applies = false;
    for (size_t i = 0; i < s->n; i++) {
        bool negated = s->words[i][0] == '!';
        if (!ssh_pattern_matches(slice_str(s->words[i] + negated), slice_str(name), false))
            continue;
        if (negated)
            return false;
        applies = true;
    }
    return applies;
}

static bool is(const char *word, const char *names)
{
    return ssh_patterns_match(slice_str(names), slice_str(word), true) == SSH_MATCH_YES;
}

/* What a criterion compares its patterns with; NULL: nothing that we know. */
static const char *subject_of(const struct client_draft *d, const char *criterion)
{
    if (is(criterion, "host"))
        return client_draft_hostname(d);
    if (is(criterion, "originalhost"))
        return d->host.alias;
    if (is(criterion, "user") && d->host.user)
        return d->host.user;
    if (is(criterion, "user,localuser"))
        return d->local_user;
    if (is(criterion, "tagged"))
        return d->tag ? d->tag : "";
    return is(criterion, "version") ? "moat" : NULL;
}

static enum rc match_applies(struct reading *r, const struct sshconf_setting *s,
                             struct sshconf_at at, bool *applies, struct err *err)
{
    struct client_draft *d = r->draft;
    const char *untested = NULL;
    for (size_t i = 0; i < s->n; i++) {
        bool negated = s->words[i][0] == '!';
        char *rest = client_draft_printf(d, "%s", s->words[i] + negated);
        const char *name = strsep(&rest, "=");
        if (is(name, "all,canonical,final")) {
            r->wants_final |= is(name, "final") && !negated;
            *applies &= (is(name, "all") || r->is_final) != negated;
            continue;
        }
        const char *subject = subject_of(d, name);
        if (!subject && !is(name, "exec,localnetwork,command,sessiontype"))
            return err_set(err, RC_INVALID,
                           "Unsupported Match attribute %s: write host, originalhost, user, "
                           "localuser, tagged, final or all",
                           name);
        if (!rest && ++i == s->n)
            return err_set(err, RC_INVALID, "Missing Match criteria for %s", name);
        struct slice patterns = slice_str(rest ? rest : s->words[i]);
        if (subject)
            *applies &= (ssh_patterns_match(patterns, slice_str(subject), is(name, "*host")) ==
                         SSH_MATCH_YES) != negated;
        else
            untested = name;
    }
    if (untested && *applies)
        client_draft_note(d,
                          client_draft_printf(d,
                                              "%s: line %u: Match %s is off in moat, so this block "
                                              "is passed over; choose it by host, user or tagged",
                                              at.file, at.line, untested));
    *applies &= !untested;
    return RC_OK;
}

/* ---- Files ---- */

static enum rc read_file(struct reading *r, const char *path, bool enabled, struct err *err);

/* A file that nobody has asked for by name need not exist. But it can run commands, so others must
 * not have written it. A group with the user's own number has no others in it. */
/* NOLINTNEXTLINE(misc-no-recursion): to SSHCONF_CLIENT_DEPTH_MAX */
static enum rc read_found(struct reading *r, const char *path, bool enabled, struct err *err)
{
    struct stat st;
    if (r->files->replays)
        return read_file(r, path, enabled, err);
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode))
        return RC_OK;
    bool is_open = (st.st_uid != 0 && st.st_uid != getuid()) || st.st_mode & S_IWOTH ||
                   (st.st_mode & S_IWGRP && st.st_gid != st.st_uid);
    if (is_open && strcmp(r->folder, SYSTEM_FOLDER) != 0)
        return err_set(err, RC_PERMISSION,
                       "Bad owner or permissions on %s: make it yours, and chmod go-w it", path);
    return read_file(r, path, enabled, err);
}

/* NOLINTNEXTLINE(misc-no-recursion): to SSHCONF_CLIENT_DEPTH_MAX */
static enum rc include(struct reading *r, const struct sshconf_setting *s, bool enabled,
                       struct err *err)
{
    AUTO(buf_fini) struct buf paths = {0};
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < s->n; i++) {
        const char *pattern = s->words[i];
        rc = client_draft_expand(r->draft, true, &pattern, err);
        if (pattern[0] != '/')
            pattern = client_draft_printf(r->draft, "%s/%s", r->folder, pattern);
        sshconf_files_glob(r->files, pattern, &paths);
    }
    r->depth++;
    for (size_t at = 0; rc == RC_OK && at < paths.n; at += strlen((const char *)paths.p + at) + 1)
        rc = read_found(r, (const char *)paths.p + at, enabled, err);
    r->depth--;
    return rc;
}

/* enabled false: it is included by a block that does not apply, and is only checked. */
/* NOLINTNEXTLINE(misc-no-recursion): to SSHCONF_CLIENT_DEPTH_MAX */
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
    if (sshconf_files_read(r->files, path, NULL, &text, &why) != RC_OK)
        return err_set(err, why.rc, "Can't open user config file %s: %s", path, why.text);
    enum rc rc = sshconf_lines_init(&lines, path, buf_slice(&text), err);
    while (rc == RC_OK && sshconf_lines_next(&lines, &line)) {
        struct sshconf_setting s;
        if (sshconf_setting_parse(line, r->draft->arena, &s, &why) != RC_OK)
            break;
        if (is(s.keyword, "host")) {
            applies = enabled && host_applies(r, &s);
        } else if (is(s.keyword, "match")) {
            applies = enabled;
            rc = match_applies(r, &s, lines.at, &applies, &why);
        } else if (is(s.keyword, "include")) {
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
    r->folder = client_draft_printf(r->draft, "%s/.ssh", r->draft->host.home);
    if (file)
        return is(file, "none") ? RC_OK : read_file(r, file, true, err);
    enum rc rc = read_found(r, client_draft_printf(r->draft, "%s/config", r->folder), true, err);
    r->folder = SYSTEM_FOLDER;
    return rc == RC_OK ? read_found(r, SYSTEM_FOLDER "/ssh_config", true, err) : rc;
}

/* ---- Hosts ---- */

static void meet_user(struct client_draft *d)
{
    /* NOLINTBEGIN(concurrency-mt-unsafe): at the start */
    const struct passwd *account = getpwuid(getuid());
    const char *home = getenv("HOME");
    const char *name = account ? account->pw_name : getenv("USER");
    /* NOLINTEND(concurrency-mt-unsafe) */
    d->local_user = client_draft_printf(d, "%s", name ? name : "nobody");
    d->host.home = client_draft_printf(d, "%s",
                                       home && *home ? home
                                       : account     ? account->pw_dir
                                                     : "");
}

static enum rc resolve_one(const struct sshconf_query *q, struct client_draft *d, struct err *err)
{
    AUTO(sshconf_files_fini) struct sshconf_files disk = {0};
    struct reading r = {d, q->files ? q->files : &disk};
    struct sshconf_host *h = &d->host;
    meet_user(d);
    enum rc rc = take_command_line(d, q, err);
    if (rc == RC_OK)
        rc = read_all(&r, q->file, err);
    r.is_final = true;
    if (rc == RC_OK) /* the second pass cannot change it */
        rc = set_word(d, "hostname", "%h", err);
    if (rc == RC_OK && r.wants_final)
        rc = read_all(&r, q->file, err);
    if (rc != RC_OK)
        return rc;
    if (d->refusal)
        return err_set(err, RC_PERMISSION, "RefuseConnection: %s", d->refusal);
    client_draft_set_defaults(d);
    h->user = h->user ? h->user : d->local_user;
    if (!is_harmless(h->user, ""))
        return err_set(err, RC_INVALID, "remote username contains invalid characters: \"%s\"",
                       h->user);
    if (d->clear_forwards)
        h->n_forwards = 0;
    if (h->proxy_command)
        h->proxy_url = NULL;
    return client_draft_expand_all(d, err);
}

/* As with ssh, the options of the command line are not a jump host's. It inherits only how we talk
 * with the user, and the way out of this network. */
static struct sshconf_query query_for_jump(struct client_draft *d,
                                           const struct sshconf_query *first)
{
    struct sshconf_host *h = &d->host;
    const char *comma = strrchr(h->jumps, ',');
    struct sshconf_query q = {comma ? comma + 1 : h->jumps, .file = first->file,
                              .files = first->files};
    sshconf_texts_add(&q.options, d->arena, "ClearAllForwardings yes");
    if (comma)
        sshconf_texts_add(
            &q.options, d->arena,
            client_draft_printf(d, "ProxyJump %.*s", (int)(comma - h->jumps), h->jumps));
    if (h->batch_mode)
        sshconf_texts_add(&q.options, d->arena, "BatchMode yes");
    if (h->proxy_url)
        sshconf_texts_add(&q.options, d->arena,
                          client_draft_printf(d, "ProxyURL \"%s\"", h->proxy_url));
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
        enum rc rc = resolve_one(&q, d, err);
        if (rc != RC_OK)
            return rc;
        d->host.log_level = way->host.log_level;
        if (d->host.connect_timeout_s == 0) /* ssh's runs while its jumps are made, too */
            d->host.connect_timeout_s = way->host.connect_timeout_s;
        if (!d->host.jumps)
            break;
        if (d == way + SSHCONF_JUMPS_MAX)
            return err_set(err, RC_LIMIT,
                           "jumphost loop via %s, or more than %u jumps: give the first host on "
                           "the way \"ProxyJump none\"",
                           d->host.alias, SSHCONF_JUMPS_MAX);
        q = query_for_jump(d, query);
        d->host.jump = &d[1].host;
    }
    *out = &way->host;
    return RC_OK;
}
