/* Warnings about lines of sshd_config that are valid, but have no effect or are harmful. */
#include "ssh/config/authorized_keys.h"
#include "ssh/config/sshd.h"
#include "ssh/config/usable.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/key.h"
#include "ssh/proto/pattern.h"

#define WARN(s, at, ...) sshconf_note(&(s)->server.notes, SSHCONF_WARNING, at, __VA_ARGS__)

static bool sets(const struct sshd_line *line, const char *keyword)
{
    return strcmp(line->keyword->name, keyword) == 0;
}

static bool allows_forwarding(const struct sshd_line *line)
{
    if (line->keyword->type == &sshd_permits)
        return line->value.permits.entries[0].kind != SSHCONF_PERMIT_NONE;
    return (sets(line, "AllowTcpForwarding") || sets(line, "AllowStreamLocalForwarding") ||
            sets(line, "GatewayPorts")) &&
           line->value.number.value != 0;
}

static void review_forwarding(struct sshd *s, const struct sshd_line *line,
                              const struct sshconf_rules *rules)
{
    char where[SSHCONF_WHERE_MAX];
    const struct sshd_keyword *k = line->keyword;
    bool paths = k->use == SSHCONF_FOR_PATHS;
    bool opens = sets(line, "PermitOpen") || sets(line, "PermitStreamLocalOpen");
    const struct sshconf_number *allowed =
        paths ? &rules->allow_stream_local_forwarding : &rules->allow_tcp_forwarding;
    if (rules->disable_forwarding.value)
        WARN(s, line->at,
             "%s %.100s has no effect: DisableForwarding yes (%s) overrides it; remove "
             "DisableForwarding",
             k->name, line->setting.rest, sshconf_where(rules->disable_forwarding.at, where));
    else if (k->type == &sshd_permits &&
             !(allowed->value & (opens ? SSHCONF_ALLOW_LOCAL : SSHCONF_ALLOW_REMOTE)))
        WARN(s, line->at, "%s has no effect: Allow%sForwarding (%s) allows no %s forwarding",
             k->name, paths ? "StreamLocal" : "Tcp", sshconf_where(allowed->at, where),
             opens ? "local" : "remote");
    else if (sets(line, "GatewayPorts") && line->value.number.value == SSHCONF_GATEWAY_YES)
        WARN(s, line->at,
             "GatewayPorts yes exposes every remote forward to the whole network, even if the "
             "client requests localhost; use clientspecified or no");
}

static void review_names(struct sshd *s, const struct sshd_line *line)
{
    for (size_t i = 0; i < line->setting.n; i++) {
        const char *word = line->setting.words[i];
        if (*word == '!' || word[strcspn(word, ",@")] == ',')
            WARN(s, line->at,
                 "\"%.100s\" never matches: %s expects space-separated names, without !", word,
                 line->keyword->name);
    }
}

static void review_algorithms(struct sshd *s, const struct sshd_line *line)
{
    AUTO(buf_fini) struct buf missing = {0};
    const char *word = line->setting.words[0];
    struct slice list = slice_str(word + strspn(word, "+^"));
    for (struct slice one; *word != '-' && ssh_names_next(&list, &one);)
        if (!memchr(one.p, '*', one.n) && !ssh_algorithm_find(line->keyword->use, one))
            buf_printf(&missing, " %.*s", (int)one.n, (const char *)one.p);
    if (missing.n > 0)
        sshconf_note(&s->server.notes, *word == '+' ? SSHCONF_WARNING : SSHCONF_NOTE, line->at,
                     "%s: the hub does not support%.*s", line->keyword->name, (int)missing.n,
                     (const char *)missing.p);
}

static void review_for_hub(struct sshd *s, const struct sshd_line *line)
{
    struct slice text;
    if (line->keyword->type == &sshd_algorithms)
        review_algorithms(s, line);
    if (sets(line, "ForceCommand") && line->value.string.value &&
        !sshconf_command_echoes(line->value.string.value, &text))
        WARN(
            s, line->at,
            "ForceCommand is not run: the hub supports only the form echo 'TEXT', and prints TEXT");
    if (sets(line, "PubkeyAuthentication") && !line->value.number.value)
        WARN(s, line->at,
             "PubkeyAuthentication no prevents all logins: the hub supports only public key "
             "authentication");
    if (sets(line, "AuthenticationMethods") && !sshconf_one_key_suffices(&line->value.strings))
        WARN(
            s, line->at,
            "AuthenticationMethods prevents all logins: the hub supports only a single public key");
    if (sets(line, "RequiredRSASize") && line->value.number.value < PKI_RSA_BITS_MIN)
        WARN(s, line->at, "RequiredRSASize: the hub always rejects RSA keys shorter than %u bits",
             PKI_RSA_BITS_MIN);
}

static void review_line(struct sshd *s, const struct sshd_line *line,
                        const struct sshconf_rules *rules)
{
    if (allows_forwarding(line))
        review_forwarding(s, line, rules);
    if (line->keyword->type == &sshd_permits)
        sshconf_permits_review(&line->value.permits, line->keyword->use, &s->server.notes);
    if (line->keyword->type == &sshd_names)
        review_names(s, line);
    if (sets(line, "StreamLocalBindMask") && !(line->value.number.value & 2))
        WARN(s, line->at,
             "StreamLocalBindMask allows every local user to connect to the sockets; use 0177");
    if (sets(line, "LoginGraceTime") && line->value.number.value == 0)
        WARN(s, line->at,
             "LoginGraceTime 0 allows unauthenticated clients to keep connections open "
             "indefinitely");
    if (!s->for_sshd)
        review_for_hub(s, line);
}

/* Return true if the path expands to the same file for every account. */
static bool is_shared(const char *path)
{
    for (const char *at = path; (at = strchr(at, '%')) && at[1]; at += 2)
        if (at[1] != '%')
            return false;
    return path[0] == '/' || (path[0] == '~' && path[1] != '/');
}

static bool allows_one_user(const struct sshconf_strings *allowed)
{
    size_t n = allowed->n > 0 ? strcspn(allowed->values[0], "@") : 0;
    for (size_t i = 0; i < allowed->n; i++) {
        const char *word = allowed->values[i];
        if (strcspn(word, "@") != n || strcspn(word, "*?") < n ||
            strncmp(word, allowed->values[0], n) != 0)
            return false;
    }
    return allowed->n > 0;
}

static void review_key_files(struct sshd *s, const struct sshd_block *block,
                             const struct sshd_line *line, const struct sshconf_rules *rules)
{
    const struct sshconf_connection anybody = {.user = "any user"};
    if (allows_one_user(&rules->allow_users) ||
        (block->match && sshd_match_fit(block->match, &anybody) == SSHD_FITS_NOT))
        return;
    for (size_t i = 0; i < line->value.strings.n; i++)
        if (is_shared(line->value.strings.values[i]))
            WARN(s, line->at,
                 "AuthorizedKeysFile %.300s has no %%u or %%h, so its keys can log in to every "
                 "account; add %%u to the path, or allow only one account with AllowUsers",
                 line->value.strings.values[i]);
}

static void review_repeat(struct sshd *s, const struct sshd_line *line,
                          const struct sshd_line *first)
{
    char where[SSHCONF_WHERE_MAX];
    /* line 0 means a -o option, which is meant to override the file */
    bool on_purpose = first->at.line == 0;
    if (!on_purpose && strcmp(first->setting.rest, line->setting.rest) != 0)
        WARN(s, line->at, "%s has no effect: only the first value is used, which is set at %s",
             line->keyword->name, sshconf_where(first->at, where));
}

static void review_block(struct sshd *s, const struct sshd_block *block,
                         const struct sshd_line *firsts[SSHD_KEYWORDS_MAX])
{
    AUTO(arena_fini) struct arena arena = {0};
    struct sshd within = *s;
    if (block->match)
        sshd_apply(block, (bool[SSHD_KEYWORDS_MAX]){0}, &arena, &within);
    for (const struct sshd_line *line = block->lines; line && line->at.file; line = line->next) {
        const struct sshd_line **first = &firsts[line->keyword - sshd_keywords];
        if (*first && !line->keyword->type->adds) {
            review_repeat(s, line, *first);
        } else {
            *first = line;
            review_line(s, line, &within.server.rules);
            if (sets(line, "AuthorizedKeysFile"))
                review_key_files(s, block, line, &within.server.rules);
        }
    }
}

void sshd_review(struct sshd *s)
{
    const struct sshd_line *global[SSHD_KEYWORDS_MAX] = {0};
    for (const struct sshd_block *b = s->blocks; b; b = b->next) {
        const struct sshd_line *own[SSHD_KEYWORDS_MAX] = {0};
        review_block(s, b, b->match ? own : global);
    }
    struct sshconf_at at;
    struct err why = {0};
    if (!s->for_sshd && sshconf_check_access(&s->server, &at, &why) != RC_OK)
        sshconf_note(&s->server.notes, SSHCONF_DEAD, at, "%s", why.text);
}
