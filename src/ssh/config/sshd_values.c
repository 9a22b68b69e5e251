/* The value types of sshd_config: a parser for each, and its output format for sshd -T. */
#include "core/base/mem.h"
#include "ssh/config/sshd.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/pattern.h"
#include "ssh/proto/sign.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define NUMBER  sizeof(struct sshconf_number)
#define STRING  sizeof(struct sshconf_string)
#define STRINGS sizeof(struct sshconf_strings)

static bool word_is(const char *word, const char *other)
{
    return strcasecmp(word, other) == 0;
}

static const char *first(const struct sshd_line *line)
{
    return line->setting.words[0];
}

/* ---- Numbers ---- */

static uint32_t *number_of(struct sshd_line *line)
{
    line->value.number.at = line->at;
    return &line->value.number.value;
}

static bool parse_choice(struct sshd_line *line)
{
    uint32_t value = 0;
    for (const char *at = line->keyword->choices; at && *at;) {
        size_t n = strcspn(at, ",|");
        if (slice_eq_fold(slice_of(at, n), slice_str(first(line)))) {
            *number_of(line) = value;
            return true;
        }
        value += at[n] == ',';
        at += n + (at[n] != '\0');
    }
    return false;
}

static bool parse_count(struct sshd_line *line)
{
    return parse_choice(line) || sshconf_count(first(line), INT32_MAX, number_of(line));
}

/* Parse "none" (stored as 0) or a positive number. A literal 0 is rejected, because in sshd it
 * would refuse every client. */
static bool parse_limit(struct sshd_line *line)
{
    if (parse_choice(line))
        return true;
    return parse_count(line) && *number_of(line) > 0;
}

static bool parse_time(struct sshd_line *line)
{
    return parse_choice(line) ||
           (sshconf_seconds(first(line), number_of(line)) && *number_of(line) <= INT32_MAX);
}

static void print_number(const struct sshd_line *line, struct buf *out)
{
    const struct sshconf_number *number = &line->value.number;
    struct slice choices = slice_str(line->keyword->choices ? line->keyword->choices : "");
    struct slice one;
    for (uint32_t i = 0; ssh_names_next(&choices, &one); i++) {
        if (i == number->value) {
            buf_printf(out, " %.*s", (int)strcspn((const char *)one.p, ",|"), (const char *)one.p);
            return;
        }
    }
    buf_printf(out, " %u", number->value);
}

static bool parse_mask(struct sshd_line *line)
{
    char *end;
    unsigned long mask = strtoul(first(line), &end, 8);
    *number_of(line) = (uint32_t)mask;
    return !*end && mask <= 0777;
}

static void print_mask(const struct sshd_line *line, struct buf *out)
{
    buf_printf(out, " 0%o", line->value.number.value);
}

static bool parse_token_flags(struct sshd_line *line)
{
    for (size_t i = 0; i < line->setting.n; i++) {
        const char *word = line->setting.words[i];
        if (word_is(word, "touch-required"))
            *number_of(line) |= SSH_TOKEN_TOUCHED;
        else if (word_is(word, "verify-required"))
            *number_of(line) |= SSH_TOKEN_VERIFIED;
        else if (!word_is(word, "none"))
            return false;
    }
    return true;
}

static void print_token_flags(const struct sshd_line *line, struct buf *out)
{
    uint32_t flags = line->value.number.value;
    buf_printf(out, "%s%s%s", flags ? "" : " none",
               flags & SSH_TOKEN_TOUCHED ? " touch-required" : "",
               flags & SSH_TOKEN_VERIFIED ? " verify-required" : "");
}

const struct sshd_type sshd_choice = {NUMBER, 1, NULL, parse_choice, print_number};
const struct sshd_type sshd_count = {NUMBER, 1, "a number", parse_count, print_number};
const struct sshd_type sshd_limit = {NUMBER, 1,
                                     "none, or a number above 0 (0 would reject every client)",
                                     parse_limit, print_number};
const struct sshd_type sshd_time = {NUMBER, 1, "a time, such as 90 or 1h30m", parse_time,
                                    print_number};
const struct sshd_type sshd_mask = {NUMBER, 1, "an octal mask, such as 0177", parse_mask,
                                    print_mask};
const struct sshd_type sshd_token_flags = {NUMBER, 0, "none, touch-required or verify-required",
                                           parse_token_flags, print_token_flags};

/* ---- Strings ---- */

static bool set_string(struct sshd_line *line, const char *text)
{
    line->value.string = (struct sshconf_string){word_is(text, "none") ? NULL : text, line->at};
    return true;
}

static bool parse_path(struct sshd_line *line)
{
    return set_string(line, first(line));
}

static bool has_known_tokens(const char *path)
{
    for (const char *at = path; (at = strchr(at, '%')); at += 2)
        if (!at[1] || !strchr("%huU", at[1]))
            return false;
    return true;
}

static bool parse_own_path(struct sshd_line *line)
{
    return has_known_tokens(first(line)) && set_string(line, first(line));
}

static bool parse_command(struct sshd_line *line)
{
    return set_string(line, line->setting.rest);
}

static bool parse_networks(struct sshd_line *line)
{
    return !ssh_patterns_have_bad_network(slice_str(first(line))) && set_string(line, first(line));
}

static bool parse_algorithms(struct sshd_line *line)
{
    enum ssh_purpose purpose = line->keyword->use;
    const char *names = first(line) + strspn(first(line), "+^");
    if (*first(line) != '-' && (*names == '!' || strstr(names, ",!"))) {
        (void)err_set(line->cause, RC_INVALID,
                      "! is not supported in this list; use -NAME,NAME to remove algorithms");
        return false;
    }
    AUTO(mem_free_at) char *left = ssh_algorithms_select(purpose, first(line));
    AUTO(mem_free_at) char *all = ssh_algorithms_select(purpose, NULL);
    /* An empty list of MACs is allowed, because most ciphers need no MAC. */
    if (*left || line->of->for_sshd || purpose == SSH_FOR_MAC)
        return set_string(line, arena_string(&line->of->arena, slice_str(left)));
    (void)err_set(line->cause, RC_INVALID,
                  "the list selects no supported algorithm; the hub supports: %s", all);
    return false;
}

static void print_string(const struct sshd_line *line, struct buf *out)
{
    const struct sshconf_string *string = &line->value.string;
    buf_printf(out, " %s", string->value ? string->value : "none");
}

const struct sshd_type sshd_path = {STRING, 1, "one path, or none", parse_path, print_string};
const struct sshd_type sshd_own_path = {
    STRING, 1, "one path, using only the tokens %h, %u, %U and %%", parse_own_path, print_string};
const struct sshd_type sshd_command = {STRING, 0, "a command", parse_command, print_string};
const struct sshd_type sshd_networks = {
    STRING, 1, "a comma-separated list without spaces, such as 192.0.2.0/24,::1", parse_networks,
    print_string};
const struct sshd_type sshd_algorithms = {STRING, 1, "a comma-separated list without spaces",
                                          parse_algorithms, print_string};

/* ---- Lists of strings ---- */

static bool set_strings(struct sshd_line *line, bool (*good)(const char *word))
{
    line->value.strings = (struct sshconf_strings){line->setting.words, line->setting.n, line->at};
    for (size_t i = 0; good && i < line->setting.n; i++)
        if (!good(line->setting.words[i]))
            return false;
    return true;
}

static bool set_none(struct sshd_line *line)
{
    line->value.strings.at = line->at;
    return line->setting.n == 1 && word_is(first(line), "none");
}

static bool parse_paths(struct sshd_line *line)
{
    return set_strings(line, NULL);
}

static bool is_not_none(const char *word)
{
    return !word_is(word, "none");
}

static bool parse_path_list(struct sshd_line *line)
{
    return set_none(line) || set_strings(line, is_not_none);
}

static bool parse_own_paths(struct sshd_line *line)
{
    if (!set_strings(line, has_known_tokens))
        return false;
    struct sshconf_strings *paths = &line->value.strings;
    paths->n = 0;
    for (size_t i = 0; i < line->setting.n; i++) /* sshd ignores "none" at any position */
        if (!word_is(line->setting.words[i], "none"))
            line->setting.words[paths->n++] = line->setting.words[i];
    return true;
}

static bool is_name(const char *word)
{
    const char *at = strrchr(word, '@');
    return !at || !ssh_patterns_have_bad_network(slice_str(at + 1));
}

static bool parse_names(struct sshd_line *line)
{
    return set_strings(line, is_name);
}

static bool is_methods(const char *word)
{
    struct slice known =
        SLICE_LIT("publickey,password,keyboard-interactive,keyboard-interactive:*,hostbased,"
                  "gssapi-with-mic,gssapi-keyex,none");
    for (struct slice one, list = slice_str(word); ssh_names_next(&list, &one);)
        if (ssh_patterns_match(known, one, false) != SSH_MATCH_YES)
            return false;
    return true;
}

static bool parse_methods(struct sshd_line *line)
{
    bool any = line->setting.n == 1 && strcmp(first(line), "any") == 0;
    return set_strings(line, any ? NULL : is_methods);
}

static bool is_timeout(const char *word)
{
    uint32_t seconds;
    const char *sign = strchr(word, '=');
    return sign && sign != word && sshconf_seconds(sign + 1, &seconds) && seconds <= INT32_MAX;
}

static bool parse_timeouts(struct sshd_line *line)
{
    return set_none(line) || set_strings(line, is_timeout);
}

static bool parse_ports(struct sshd_line *line)
{
    uint16_t port;
    return sshconf_tcp_port(first(line), &port) && set_strings(line, NULL);
}

bool sshd_address_parse(const char *word, struct arena *arena, struct sshconf_listen *out)
{
    struct slice host = slice_str(word);
    const char *port = NULL;
    bool bare_ipv6 = *word != '[' && strchr(word, ':') != strrchr(word, ':');
    if (strchr(word, '/') || (!bare_ipv6 && !sshconf_host_split(word, &host, &port)))
        return false;
    out->host = arena_string(arena, host);
    return host.n > 0 && (!port || sshconf_tcp_port(port, &out->port));
}

static bool parse_addresses(struct sshd_line *line)
{
    struct sshconf_listen listen;
    return sshd_address_parse(first(line), &line->of->arena, &listen) && set_strings(line, NULL);
}

static void print_strings(const struct sshd_line *line, struct buf *out)
{
    const struct sshconf_strings *list = &line->value.strings;
    for (size_t i = 0; i < list->n; i++)
        buf_printf(out, " %s", list->values[i]);
    if (list->n == 0)
        buf_append_str(out, " none");
}

const struct sshd_type sshd_paths = {STRINGS, 1, "one path", parse_paths, print_strings, true};
const struct sshd_type sshd_path_list = {STRINGS, 0, "one or more paths, or the single word none",
                                         parse_path_list, print_strings};
const struct sshd_type sshd_own_paths = {
    STRINGS, 0, "paths, using only the tokens %h, %u, %U and %%", parse_own_paths, print_strings};
const struct sshd_type sshd_names = {
    STRINGS, 0, "patterns, such as alice or *@192.0.2.0/24", parse_names, print_strings, true};
const struct sshd_type sshd_methods = {STRINGS, 0, "\"any\" or \"publickey\"", parse_methods,
                                       print_strings};
const struct sshd_type sshd_timeouts = {STRINGS, 0, "none, or TYPE=TIME, such as direct-tcpip=5m",
                                        parse_timeouts, print_strings};
const struct sshd_type sshd_ports = {STRINGS,       1,   "one port from 1 to 65535", parse_ports,
                                     print_strings, true};
const struct sshd_type sshd_addresses = {
    STRINGS, 1, "one HOST, HOST:PORT or [IPv6]:PORT", parse_addresses, NULL, true};

/* ---- PermitOpen, PermitListen and their Unix socket variants ---- */

static enum rc add_permit(struct sshd_line *line, const char *word, struct err *err)
{
    struct sshconf_permits *list = &line->value.permits;
    enum sshconf_permit_use use = line->keyword->use;
    if (use == SSHCONF_FOR_PATHS && line->of->server.strict)
        return err_set(
            err, RC_INVALID,
            "Bad configuration option: not an OpenSSH option, so --strict-openssh rejects it");
    if (use != SSHCONF_FOR_PATHS && (*word == '/' || strncmp(word, "unix:", 5) == 0))
        return err_set(err, RC_INVALID, "list socket paths in PermitStreamLocal%s instead",
                       use == SSHCONF_TO_OPEN ? "Open" : "Listen");
    /* Reject any slash. The legacy syntax HOST/PORT is valid in authorized_keys, but not in
     * sshd_config. */
    if (use != SSHCONF_FOR_PATHS && strchr(word, '/'))
        return err_set(err, RC_INVALID, "networks are not supported; list HOST:PORT for each host");
    if (line->setting.n > 1 && (word_is(word, "none") || word_is(word, "any")))
        return err_set(err, RC_INVALID, "\"%s\" must appear alone", word);
    list->at = line->at;
    return sshconf_permits_add(list, use, word, &line->of->arena, err);
}

static bool parse_permits(struct sshd_line *line)
{
    for (size_t i = 0; i < line->setting.n; i++)
        if (add_permit(line, line->setting.words[i], line->cause) != RC_OK)
            return false;
    return true;
}

static void print_permits(const struct sshd_line *line, struct buf *out)
{
    const struct sshconf_permits *list = &line->value.permits;
    for (size_t i = 0; i < list->n; i++) {
        const struct sshconf_permit *p = &list->entries[i];
        bool port_alone = p->kind == SSHCONF_PERMIT_PORT && !strpbrk(p->text, ":/");
        buf_printf(out, " %s%s", port_alone ? "*:" : "", p->text);
    }
    if (list->n == 0)
        buf_append_str(out, " any");
}

const struct sshd_type sshd_permits = {sizeof(struct sshconf_permits), 0,
                                       "none, any, or a list of addresses", parse_permits,
                                       print_permits};

/* ---- Values with several numbers ---- */

static bool parse_rekey(struct sshd_line *line)
{
    struct sshconf_rekey *rekey = &line->value.rekey;
    const char *time = line->setting.n > 1 ? line->setting.words[1] : "none";
    return (word_is(first(line), "default") || sshconf_bytes(first(line), &rekey->bytes)) &&
           (rekey->bytes == 0 || rekey->bytes >= 16) &&
           (word_is(time, "none") || sshconf_seconds(time, &rekey->seconds));
}

static void print_rekey(const struct sshd_line *line, struct buf *out)
{
    const struct sshconf_rekey *rekey = &line->value.rekey;
    buf_printf(out, " %" PRIu64 " %u", rekey->bytes, rekey->seconds);
}

/* Parse up to three colon-separated numbers. Return how many there are, or 0 on a syntax error. */
static size_t split_numbers(const char *word, uint32_t out[3])
{
    AUTO(mem_free_at) char *copy = mem_strdup(word);
    size_t n = 0;
    for (char *rest = copy; rest; n++)
        if (n == 3 || !sshconf_count(strsep(&rest, ":"), INT32_MAX, &out[n]))
            return 0;
    return n;
}

static bool parse_startups(struct sshd_line *line)
{
    uint32_t v[3] = {0, 30, 0};
    size_t n = split_numbers(first(line), v);
    uint32_t full = n == 1 ? v[0] : v[2];
    line->value.startups = (struct sshconf_startups){v[0], v[1], full, line->at};
    return n > 0 && v[0] > 0 && v[0] <= full && v[1] > 0 && v[1] <= 100;
}

static void print_startups(const struct sshd_line *line, struct buf *out)
{
    const struct sshconf_startups *startups = &line->value.startups;
    buf_printf(out, " %u:%u:%u", startups->begin, startups->percent, startups->full);
}

static bool parse_block_size(struct sshd_line *line)
{
    uint32_t v[3] = {0, 128};
    size_t n = split_numbers(first(line), v);
    line->value.block_size = (struct sshconf_block_size){v[0], v[1], line->at};
    return (n == 1 || n == 2) && v[0] <= 32 && v[1] <= 128;
}

static void print_block_size(const struct sshd_line *line, struct buf *out)
{
    const struct sshconf_block_size *size = &line->value.block_size;
    buf_printf(out, " %u:%u", size->bits4, size->bits6);
}

const struct sshd_type sshd_rekey = {sizeof(struct sshconf_rekey), 2,
                                     "a size and an optional time, such as 512M 1h", parse_rekey,
                                     print_rekey};
const struct sshd_type sshd_startups = {sizeof(struct sshconf_startups), 1,
                                        "a number, or BEGIN:PERCENT:FULL, such as 10:30:100",
                                        parse_startups, print_startups};
const struct sshd_type sshd_block_size = {sizeof(struct sshconf_block_size), 1,
                                          "the prefix lengths for IPv4 and IPv6, such as 24:64",
                                          parse_block_size, print_block_size};

/* ---- Penalties ---- */

#define PENALTY(field) offsetof(struct sshconf_penalties, field)

static const struct {
    const char *prefix;
    size_t offset;
} penalties[] = {
    {"crash:", PENALTY(crash_s)},
    {"authfail:", PENALTY(authfail_s)},
    {"noauth:", PENALTY(noauth_s)},
    {"invaliduser:", PENALTY(invaliduser_s)},
    {"grace-exceeded:", PENALTY(grace_exceeded_s)},
    {"refuseconnection:", PENALTY(refuseconnection_s)},
    {"max:", PENALTY(max_s)},
    {"min:", PENALTY(min_s)},
    {"max-sources4:", PENALTY(max_sources4)},
    {"max-sources6:", PENALTY(max_sources6)},
};

bool sshd_penalty_set(struct sshconf_penalties *p, const char *word)
{
    p->enabled = true;
    for (size_t i = 0; i < ARRAY_LEN(penalties); i++)
        if (slice_has_prefix(slice_str(word), slice_str(penalties[i].prefix)))
            return sshconf_seconds(word + strlen(penalties[i].prefix),
                                   (void *)((char *)p + penalties[i].offset));
    if (word_is(word, "overflow:deny-all") || word_is(word, "overflow:permissive"))
        p->overflow_denies = word_is(word, "overflow:deny-all");
    else if (word_is(word, "overflow6:deny-all") || word_is(word, "overflow6:permissive"))
        p->overflow6_denies = word_is(word, "overflow6:deny-all");
    else
        return sshconf_flag(word, &p->enabled);
    return true;
}

void sshd_penalties_print(const struct sshconf_penalties *p, struct buf *out)
{
    if (!p->enabled) {
        buf_append_str(out, " no");
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(penalties); i++) {
        const uint32_t *value = (const void *)((const char *)p + penalties[i].offset);
        buf_printf(out, " %s%u", penalties[i].prefix, *value);
    }
    buf_printf(out, " overflow:%s overflow6:%s", p->overflow_denies ? "deny-all" : "permissive",
               p->overflow6_denies ? "deny-all" : "permissive");
}

static bool is_penalty(const char *word)
{
    return sshd_penalty_set(&(struct sshconf_penalties){0}, word);
}

static bool parse_penalties(struct sshd_line *line)
{
    return set_strings(line, is_penalty);
}

const struct sshd_type sshd_penalties = {
    STRINGS, 0, "yes, no, or EVENT:TIME, such as authfail:5s", parse_penalties, NULL, true};
