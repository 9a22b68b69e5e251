/* Parses the server configuration: first the command line, then the file and its includes, then the
 * defaults. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "ssh/config/sshd.h"
#include "ssh/config/usable.h"

#include <strings.h>

#define COMMAND_LINE ((struct sshconf_at){"command-line", 0})

struct reader {
    struct sshd *s;
    const struct sshconf_server_args *args;
    struct sshconf_files *files;
    struct sshd_block *block;       /* the block being parsed (the last in the list) */
    struct sshd_line **end;         /* where to link that block's next line */
    const struct sshd_match *outer; /* Match conditions at the Include line of this file */
    unsigned depth;
    unsigned lines;
    bool noted[SSHD_ABSENT_MAX];
    bool turned_off[SSHD_ABSENT_MAX]; /* unsupported keywords (sshd_absent) that -o turned off */
    /* Unsupported keywords that a global line (outside any Match block) has turned off. Later
     * global lines for such a keyword are ignored, because the first value wins. */
    bool off_first[SSHD_ABSENT_MAX];
    struct sshconf_notes *faults; /* if set, collects errors so that parsing can continue */
    struct err *err;
};

static enum rc read_file(struct reader *r, const char *path, struct err *why);

/* Report an invalid line. If r->faults is set, record the error there and continue parsing, unless
 * a limit was exceeded. */
static enum rc fail(struct reader *r, struct sshconf_at at, const struct err *why)
{
    char where[SSHCONF_WHERE_MAX];
    if (!r->faults || why->rc == RC_LIMIT)
        return err_set(r->err, why->rc, "%s: %s", sshconf_where(at, where), why->text);
    sshconf_note(r->faults, SSHCONF_DEAD, at, "%s", why->text);
    return RC_OK;
}

static void begin_block(struct reader *r, const struct sshd_match *match)
{
    struct sshd_block *block = arena_zalloc(&r->s->arena, sizeof(*block));
    block->match = match;
    *(r->block ? &r->block->next : &r->s->blocks) = block;
    r->block = block;
    r->end = &block->lines;
}

/* ---- Parsing one line ---- */

static enum rc parse_value(struct sshd *s, struct sshd_line *line, struct err *why)
{
    const struct sshd_keyword *k = line->keyword;
    const struct sshconf_setting *setting = &line->setting;
    struct err cause = {0};
    bool fits = !line->at.file || k->type->words_max == 0 || setting->n <= k->type->words_max;
    line->of = s;
    line->cause = &cause;
    for (size_t i = 0; i < (k->type == &sshd_command ? 1 : setting->n); i++)
        fits = fits && *setting->words[i];
    fits = fits && k->type->parse(line);
    line->cause = NULL;
    if (fits)
        return RC_OK;
    (void)err_set(&cause, RC_INVALID, "expected %s%s", k->type->hint ? "" : "one of ",
                  k->type->hint ? k->type->hint : k->choices);
    return err_set(why, RC_INVALID, "%s %.100s: %s", k->name, setting->rest, cause.text);
}

static bool names_files(const struct sshd_keyword *k)
{
    return k->type == &sshd_path || k->type == &sshd_paths || k->type == &sshd_path_list ||
           k->type == &sshd_own_path || k->type == &sshd_own_paths;
}

/* Expand a leading ~ or ~user. As in sshd, a bare ~ is the home directory of the account that runs
 * the server, not of the user who logs in. Otherwise users could authorize their own keys. */
static enum rc expand_tilde(struct reader *r, const struct sshd_line *line, const char **word,
                            struct err *why)
{
    const struct sshd_keyword *k = line->keyword;
    AUTO(buf_fini) struct buf path = {0};
    const char *rest = *word + strcspn(*word, "/");
    AUTO(mem_free_at) char *user = mem_printf("%.*s", (int)(rest - *word - 1), *word + 1);
    if (sshconf_files_home(r->files, user, &path) != RC_OK)
        return err_set(why, RC_INVALID, "%s %.100s: No such user %s; use an absolute path", k->name,
                       *word, *user ? user : "for this process");
    if (path.n == 0 || path.p[path.n - 1] != '/')
        buf_append_u8(&path, '/');
    buf_append_str(&path, rest + strspn(rest, "/"));
    *word = arena_string(&r->s->arena, buf_slice(&path));
    if (!*user && (k->type == &sshd_own_path || k->type == &sshd_own_paths))
        sshconf_note(
            &r->s->server.notes, SSHCONF_WARNING, line->at,
            "%s expands to %.200s for all accounts, because ~ is the home directory of the user "
            "who runs the server; use %%h for the home directory of the user who logs in",
            k->name, *word);
    return RC_OK;
}

static enum rc take_keyword(struct reader *r, const struct sshd_keyword *k,
                            const struct sshconf_setting *setting, struct sshconf_at at,
                            struct err *why)
{
    bool global = sshd_match_is_all(r->block->match);
    if (!global && !sshd_keyword_is_rule(k))
        return err_set(why, RC_INVALID,
                       "Directive '%s' is not allowed within a Match block: move it above the "
                       "first Match",
                       k->name);
    struct sshd_line *line = arena_zalloc(&r->s->arena, sizeof(*line));
    line->keyword = k;
    line->at = at;
    line->setting = *setting;
    for (size_t i = 0; names_files(k) && i < setting->n; i++)
        if (*setting->words[i] == '~' && expand_tilde(r, line, &setting->words[i], why) != RC_OK)
            return why->rc;
    if (parse_value(r->s, line, why) != RC_OK)
        return why->rc;
    if (strcmp(k->name, "DenyGroups") == 0 && !r->s->for_sshd)
        for (size_t i = 0; i < setting->n; i++)
            if (sshd_check_group(slice_str(setting->words[i]), why) != RC_OK)
                return why->rc;
    if (k->type == &sshd_ports && r->args->n_ports > 0 && at.line > 0)
        return RC_OK;
    if (strcmp(k->name, "Banner") == 0 && line->value.string.value)
        r->s->server.has_banner = true;
    *r->end = line;
    r->end = &line->next;
    return RC_OK;
}

static void store_absent(struct reader *r, struct sshconf_directive directive)
{
    struct sshd_absent_line *line = arena_alloc(&r->s->arena, sizeof(*line));
    *line = (struct sshd_absent_line){r->block->absent_lines, directive};
    r->block->absent_lines = line;
}

static enum rc take_absent(struct reader *r, const struct sshd_absent *a, const char *value,
                           struct sshconf_at at, struct err *why)
{
    size_t i = (size_t)(a - sshd_absent);
    if (r->s->for_sshd || (a->off && strcasecmp(value, a->off) == 0)) {
        r->turned_off[i] = r->turned_off[i] || at.line == 0;
        r->off_first[i] = r->off_first[i] || !r->block->match;
        return RC_OK;
    }
    if (a->stops && !r->turned_off[i] && (r->block->match || !r->off_first[i]))
        return err_set(why, RC_INVALID,
                       "%s %.100s is not supported: %s; remove the line, or start with -o %s=%s",
                       a->name, value, a->reason, a->name, a->off);
    if (!r->noted[i])
        sshconf_note(&r->s->server.notes, SSHCONF_NOTE, at, "%s is ignored: %s", a->name,
                     a->reason);
    r->noted[i] = true;
    return RC_OK;
}

static enum rc take_match(struct reader *r, const struct sshconf_setting *setting, struct err *why)
{
    const struct sshd_match *match;
    enum rc rc = sshd_match_parse(setting, r->outer, &r->s->arena, &match, why);
    begin_block(r, match);
    if (rc == RC_OK && !r->s->for_sshd)
        rc = sshd_match_check_groups(match, why);
    if (rc == RC_OK && strcasestr(setting->rest, "fe80:") && !strpbrk(setting->rest, "%*"))
        (void)err_set(why, RC_INVALID,
                      "a link-local address without a zone never matches; use fe80::1%%eth0, or "
                      "fe80::* for all link-local addresses");
    return rc;
}

static bool is_directory(struct reader *r, const char *path)
{
    AUTO(buf_fini) struct buf found = {0};
    AUTO(mem_free_at) char *itself = mem_printf("%s/.", path);
    /* Use glob to test whether "path/." exists. Skip a path with wildcard characters, because glob
     * could match a different path. */
    if (!strpbrk(path, "*?[\\"))
        sshconf_files_glob(r->files, itself, &found);
    return found.n > 0;
}

/* NOLINTBEGIN(misc-no-recursion): depth is limited to SSHCONF_SERVER_DEPTH_MAX */
static enum rc take_include(struct reader *r, const struct sshconf_setting *setting,
                            struct err *why)
{
    AUTO(buf_fini) struct buf paths = {0};
    const struct sshd_match *outer = r->outer;
    struct sshd_block *part = r->block;
    enum rc rc = RC_OK;
    if (r->depth == SSHCONF_SERVER_DEPTH_MAX)
        return err_set(why, RC_LIMIT, "Too many recursive configuration includes");
    for (size_t i = 0; i < setting->n; i++) {
        const char *word = setting->words[i];
        AUTO(mem_free_at) char *pattern = mem_printf("%s%s", *word == '/' ? "" : "/etc/ssh/", word);
        size_t before = paths.n;
        sshconf_files_glob(r->files, pattern, &paths);
        if (paths.n == before && !strpbrk(pattern, "*?["))
            (void)err_set(why, RC_NOT_FOUND, "Include has no effect: no file matches %s", pattern);
    }
    r->outer = r->block->match;
    r->depth++;
    for (size_t at = 0; rc == RC_OK && at < paths.n; at += strlen((char *)paths.p + at) + 1) {
        struct err cause = {0};
        r->lines++;
        rc = read_file(r, (char *)paths.p + at, &cause);
        if (rc != RC_OK && is_directory(r, (char *)paths.p + at))
            rc = RC_OK; /* sshd treats a directory as an empty file */
        if (rc != RC_OK)
            *why = cause;
        begin_block(r, r->outer); /* a Match block ends at the end of its file */
        while (part->rest)
            part = part->rest;
        part->rest = r->block;
        r->block->is_rest = true;
    }
    r->depth--;
    r->outer = outer;
    return rc;
}

/* Parse and store one line. Even on success, `why` may contain a warning. */
static enum rc take_setting(struct reader *r, struct slice text, struct sshconf_at at,
                            struct err *why)
{
    struct sshconf_setting setting;
    if (++r->lines > SSHCONF_SERVER_LINES_MAX && at.file)
        return err_set(why, RC_LIMIT, "the configuration has more than %u settings",
                       SSHCONF_SERVER_LINES_MAX);
    if (sshconf_setting_parse(text, &r->s->arena, &setting, why) != RC_OK)
        return why->rc;
    const struct sshd_keyword *k = sshd_keyword_find(setting.keyword);
    if (k)
        return take_keyword(r, k, &setting, at, why);
    const struct sshd_absent *absent = sshd_absent_find(setting.keyword);
    if (absent && r->s->for_sshd)
        store_absent(r, (struct sshconf_directive){absent->name, setting, at});
    if (absent)
        return take_absent(r, absent, setting.words[0], at, why);
    bool is_match = strcmp(setting.keyword, "match") == 0;
    if (!is_match && strcmp(setting.keyword, "include") != 0)
        return err_set(why, RC_INVALID, "Bad configuration option: %.*s",
                       (int)strnlen(setting.keyword, 60), (const char *)text_trim_blanks(text).p);
    if (at.line == 0)
        return err_set(why, RC_INVALID, "%s directive not supported as a command-line option",
                       is_match ? "Match" : "Include");
    return is_match ? take_match(r, &setting, why) : take_include(r, &setting, why);
}

static enum rc take_line(struct reader *r, struct slice text, struct sshconf_at at)
{
    struct err why = {0};
    if (take_setting(r, text, at, &why) != RC_OK)
        return fail(r, at, &why);
    if (*why.text)
        sshconf_note(&r->s->server.notes, SSHCONF_WARNING, at, "%s", why.text);
    return RC_OK;
}

/* ---- Files, command line and defaults ---- */

static enum rc read_file(struct reader *r, const char *path, struct err *why)
{
    AUTO(buf_fini) struct buf text = {0};
    struct sshconf_lines lines;
    const char *name = arena_string(&r->s->arena, slice_str(path));
    enum rc rc = sshconf_files_read(r->files, path, NULL, &text, why);
    if (rc == RC_OK)
        rc = sshconf_lines_init(&lines, name, buf_slice(&text), why);
    for (struct slice line; rc == RC_OK && sshconf_lines_next(&lines, &line);)
        rc = take_line(r, line, lines.at);
    return why->rc = rc;
}
/* NOLINTEND(misc-no-recursion) */

static enum rc read_main_file(struct reader *r)
{
    struct err why = {0};
    const char *path = r->args->file;
    if (path && strcasecmp(path, "none") == 0)
        return RC_OK;
    enum rc rc = read_file(r, path ? path : SSHCONF_SERVER_FILE, &why);
    if (rc == RC_OK || (rc == RC_NOT_FOUND && !path && *why.text))
        return RC_OK;
    return err_set(r->err, rc, "%s", why.text);
}

/* Apply the values of -p or -h. Each value is a single word, even if it contains spaces or
 * quotes. */
static enum rc take_switches(struct reader *r, const char *keyword, const char *const *values,
                             size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct err why = {0};
        const char **word = arena_alloc(&r->s->arena, sizeof(*word));
        *word = arena_string(&r->s->arena, slice_str(values[i]));
        struct sshconf_setting setting = {keyword, *word, word, 1};
        if (take_keyword(r, sshd_keyword_find(keyword), &setting, COMMAND_LINE, &why) != RC_OK)
            return fail(r, COMMAND_LINE, &why);
    }
    return RC_OK;
}

static enum rc take_command_line(struct reader *r)
{
    const struct sshconf_server_args *args = r->args;
    begin_block(r, NULL);
    enum rc rc = take_switches(r, "Port", args->ports, args->n_ports);
    if (rc == RC_OK)
        rc = take_switches(r, "HostKey", args->host_keys, args->n_host_keys);
    for (size_t i = 0; rc == RC_OK && i < args->n_options; i++)
        rc = take_line(r, slice_str(args->options[i]), COMMAND_LINE);
    return rc;
}

static void take_defaults(struct reader *r)
{
    begin_block(r, NULL);
    for (const struct sshd_keyword *k = sshd_keywords; k->name; k++) {
        if (!k->fallback)
            continue;
        AUTO(mem_free_at) char *text = mem_printf("%s %s", k->name, k->fallback);
        enum rc rc = take_line(r, slice_str(text), (struct sshconf_at){0});
        must(rc == RC_OK);
    }
}

/* ---- Settings derived from the whole configuration ---- */

static void add_listen(struct sshd *s, struct sshconf_listen listen)
{
    struct sshconf_server *server = &s->server;
    for (size_t i = 0; i < server->n_listens; i++)
        if (server->listens[i].port == listen.port &&
            strcmp(server->listens[i].host, listen.host) == 0)
            return;
    struct sshconf_listen *all =
        sshconf_grow(&s->arena, server->listens, server->n_listens, sizeof(listen));
    all[server->n_listens++] = listen;
    server->listens = all;
}

static enum rc add_address(struct sshd *s, const char *word, struct sshconf_at at, struct err *why)
{
    struct sshconf_listen listen = {.at = at};
    uint8_t bytes[16];
    (void)sshd_address_parse(word, &s->arena, &listen);
    size_t size = ip_parse(listen.host, bytes);
    uint32_t family = s->server.address_family.value;
    if ((size == 4 && family == SSHCONF_IP_6) || (size == 16 && family == SSHCONF_IP_4))
        return at.file ? err_set(why, RC_INVALID, "AddressFamily excludes ListenAddress %s", word)
                       : RC_OK;
    if (s->server.n_listens + s->ports.n > SSHCONF_SERVER_LISTENS_MAX)
        return err_set(why, RC_LIMIT, "there are more than %u addresses and ports to listen on",
                       SSHCONF_SERVER_LISTENS_MAX);
    bool has_port = listen.port != 0;
    for (size_t i = 0; i < s->ports.n; i++)
        if (has_port || sshconf_tcp_port(s->ports.values[i], &listen.port))
            add_listen(s, listen);
    return RC_OK;
}

static enum rc resolve_listens(struct reader *r, const struct sshd_line *line)
{
    struct err why = {0};
    for (; line; line = line->next) {
        if (line->keyword->type != &sshd_addresses || (!line->at.file && r->s->server.n_listens))
            continue;
        for (size_t i = 0; i < line->setting.n; i++)
            if (add_address(r->s, line->setting.words[i], line->at, &why) != RC_OK)
                return fail(r, line->at, &why);
    }
    return RC_OK;
}

static void resolve_penalties(struct sshd *s)
{
    struct sshconf_penalties p = {.enabled = true,
                                  .crash_s = 90,
                                  .authfail_s = 5,
                                  .noauth_s = 1,
                                  .invaliduser_s = 5,
                                  .grace_exceeded_s = 10,
                                  .refuseconnection_s = 10,
                                  .min_s = 15,
                                  .max_s = 600,
                                  .max_sources4 = 65536,
                                  .max_sources6 = 65536,
                                  .at = s->penalties.at};
    bool has_overflow6 = false;
    for (size_t i = s->penalties.n; i-- > 0;) { /* in reverse, so that the first value wins */
        (void)sshd_penalty_set(&p, s->penalties.values[i]);
        has_overflow6 = has_overflow6 || strncasecmp(s->penalties.values[i], "overflow6", 9) == 0;
    }
    if (!has_overflow6)
        p.overflow6_denies = p.overflow_denies;
    s->server.per_source_penalties = p;
}

static enum rc finish_config(struct reader *r)
{
    struct sshd *s = r->s;
    bool seen[SSHD_KEYWORDS_MAX] = {0};
    enum rc rc = RC_OK;
    take_defaults(r);
    for (const struct sshd_block *b = s->blocks; b; b = b->next)
        if (sshd_match_is_all(b->match))
            sshd_apply(b, seen, &s->arena, s);
    /* Recompute the rules, because "Match All" overrides the global lines like any other Match
     * block. */
    sshconf_server_rules(&s->server, &(struct sshconf_connection){0}, &s->arena, &s->server.rules);
    s->server.offer = (struct ssh_offer){s->kex.value, s->host_key_algorithms.value,
                                         s->ciphers.value, s->macs.value};
    resolve_penalties(s);
    for (const struct sshd_block *b = s->blocks; b && rc == RC_OK; b = b->next)
        rc = resolve_listens(r, b->lines);
    const struct sshconf_strings *methods = &s->server.rules.authentication_methods;
    if (rc == RC_OK && !s->for_sshd && !sshconf_one_key_suffices(methods))
        return fail(r, methods->at,
                    &(struct err){RC_INVALID,
                                  "AuthenticationMethods cannot be satisfied: the hub supports "
                                  "only authentication with a single public key"});
    return rc;
}

static enum rc read_all(struct reader *r)
{
    struct sshd *s = r->s;
    s->server.whole = s;
    s->owners = 1;
    s->for_sshd = r->args->for_sshd;
    s->server.strict = r->args->strict || r->args->for_sshd;
    s->server.surveys = r->args->surveys;
    if (r->args->enrolled && !s->server.strict)
        s->server.enrolled = arena_string(&s->arena, slice_str(r->args->enrolled));
    sshconf_zone_load();
    enum rc rc = take_command_line(r);
    if (rc == RC_OK)
        rc = read_main_file(r);
    return rc == RC_OK ? finish_config(r) : rc;
}

enum rc sshconf_server_read(const struct sshconf_server_args *args, struct sshconf_files *files,
                            struct sshconf_server **out, struct err *err)
{
    struct sshd *s = mem_zalloc(sizeof(*s));
    struct reader r = {.s = s, .args = args, .files = files, .err = err};
    r.faults = args->for_sshd ? &s->server.notes : NULL;
    enum rc rc = read_all(&r);
    if (rc == RC_OK && !s->for_sshd)
        rc = sshconf_check_methods(&s->server, err);
    if (rc != RC_OK) {
        sshconf_server_free(&s->server);
        return rc;
    }
    sshd_review(s);
    *out = &s->server;
    return RC_OK;
}

void sshconf_server_faults(const struct sshconf_server_args *args, struct sshconf_notes *out)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct sshd *s = mem_zalloc(sizeof(*s));
    (void)read_all(&(struct reader){.s = s, .args = args, .files = &files, .faults = out});
    sshconf_server_free(&s->server);
}
