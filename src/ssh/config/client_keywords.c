/* The table of ssh_config(5) keywords up to OpenSSH 10, and the parsers for their values. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/config/client_draft.h"
#include "ssh/proto/pattern.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define AT(field)    offsetof(struct sshconf_host, field)
#define DRAFT(field) offsetof(struct client_draft, field)

#define NO_YES "false,no,off true,yes"

const struct client_keyword client_keywords[] = {
    {"User", KIND_WORD, AT(user)},
    {"Hostname", KIND_WORD, AT(hostname)},
    {"Port", KIND_PORT, AT(port), "22"},
    {"AddKeysToAgent", KIND_ADDING, AT(add_keys_to_agent), NULL, NO_YES " ask confirm"},
    {"AddressFamily", KIND_CHOICE, AT(family), NULL, "any inet inet6"},
    {"BatchMode", KIND_FLAG, AT(batch_mode)},
    {"BindAddress", KIND_OPTIONAL_WORD, AT(bind_address)},
    {"BindInterface", KIND_OPTIONAL_WORD, AT(bind_interface)},
    {"CanonicalDomains", KIND_NAMES, DRAFT(canonical_domains)},
    {"CanonicalizeFallbackLocal", KIND_FLAG, DRAFT(fallback_local)},
    {"CanonicalizeHostname", KIND_CHOICE, DRAFT(canonicalize), NULL, NO_YES " always"},
    {"CanonicalizeMaxDots", KIND_NUMBER, DRAFT(max_dots)},
    {"CanonicalizePermittedCNAMEs", KIND_NAMES, DRAFT(permitted_cnames)},
    {"CASignatureAlgorithms", KIND_ALGORITHMS, AT(ca_algorithms), .purpose = SSH_FOR_USERS},
    {"CertificateFile", KIND_FILE_MORE, AT(certificate_files)},
    {"CheckHostIP", KIND_FLAG, AT(check_host_ip)},
    {"Ciphers", KIND_ALGORITHMS, AT(offer.ciphers), .purpose = SSH_FOR_CIPHER},
    {"ClearAllForwardings", KIND_FLAG, DRAFT(clear_forwards)},
    {"ConnectionAttempts", KIND_NUMBER, AT(attempts)},
    {"ConnectTimeout", KIND_SECONDS, AT(connect_timeout_s)},
    {"DynamicForward", KIND_FORWARD},
    {"ExitOnForwardFailure", KIND_FLAG, AT(exit_on_forward_failure)},
    {"ForkAfterAuthentication", KIND_FLAG, AT(background)},
    {"GatewayPorts", KIND_FLAG, AT(gateway_ports)},
    {"GlobalKnownHostsFile", KIND_FILES, AT(global_known_hosts),
     "/etc/ssh/ssh_known_hosts /etc/ssh/ssh_known_hosts2"},
    {"HashKnownHosts", KIND_FLAG, AT(hash_known_hosts)},
    {"HostKeyAlgorithms", KIND_ALGORITHMS, AT(offer.host_keys), .purpose = SSH_FOR_HOSTS},
    {"HostKeyAlias", KIND_WORD, AT(host_key_alias)},
    {"IdentitiesOnly", KIND_FLAG, AT(identities_only)},
    {"IdentityAgent", KIND_WORD, AT(agent)},
    {"IdentityFile", KIND_FILE_MORE, AT(identity_files)},
    {"IgnoreUnknown", KIND_WORD, DRAFT(ignore_unknown)},
    {"KexAlgorithms", KIND_ALGORITHMS, AT(offer.kex), .purpose = SSH_FOR_KEX},
    {"KnownHostsCommand", KIND_COMMAND, DRAFT(known_hosts_command)},
    {"LocalForward", KIND_FORWARD},
    {"LogLevel", KIND_CHOICE, AT(log_level), "INFO",
     "QUIET,SILENT ERROR,FATAL INFO DEBUG,VERBOSE,DEBUG1,DEBUG2,DEBUG3"},
    {"MACs", KIND_ALGORITHMS, AT(offer.macs), .purpose = SSH_FOR_MAC},
    {"NoHostAuthenticationForLocalhost", KIND_FLAG, AT(trust_localhost)},
    {"PermitRemoteOpen", KIND_PERMISSIONS, AT(permit_remote_open), "any"},
    {"PreferredAuthentications", KIND_WORD, AT(preferred_authentications)},
    {"ProxyCommand", KIND_COMMAND, AT(proxy_command)},
    {"ProxyJump", KIND_JUMPS, AT(jumps)},
    {"ProxyURL", KIND_OPTIONAL_WORD, AT(proxy_url)},
    {"PubkeyAcceptedAlgorithms", KIND_ALGORITHMS, AT(user_algorithms), .purpose = SSH_FOR_USERS},
    {"PubkeyAuthentication", KIND_CHOICE, AT(pubkey_authentication), "yes",
     NO_YES " unbound host-bound"},
    {"RefuseConnection", KIND_WORD, DRAFT(refusal)},
    {"RekeyLimit", KIND_REKEY},
    {"RemoteCommand", KIND_COMMAND, AT(remote_command)},
    {"RemoteForward", KIND_FORWARD},
    {"RequiredRSASize", KIND_NUMBER, AT(required_rsa_size), "2048"},
    {"RevokedHostKeys", KIND_FILES, AT(revoked_host_keys)},
    {"ServerAliveCountMax", KIND_NUMBER, AT(alive_count_max), "3"},
    {"ServerAliveInterval", KIND_SECONDS, AT(alive_interval_s), "3"},
    {"SessionType", KIND_SESSION, .choices = "default none subsystem"},
    {"StdinNull", KIND_FLAG, AT(stdin_null)},
    {"StreamLocalBindMask", KIND_MASK, AT(bind_mask), "0177"},
    {"StreamLocalBindUnlink", KIND_FLAG, AT(bind_unlink)},
    {"StrictHostKeyChecking", KIND_CHOICE, AT(strict_host_key_checking), "ask",
     NO_YES " ask accept-new"},
    {"Tag", KIND_WORD, DRAFT(tag)},
    {"TCPKeepAlive", KIND_FLAG, AT(tcp_keep_alive), "yes"},
    {"UpdateHostKeys", KIND_CHOICE, AT(update_host_keys), NULL, NO_YES " ask"},
    {"UserKnownHostsFile", KIND_FILES, AT(user_known_hosts),
     "~/.ssh/known_hosts ~/.ssh/known_hosts2"},
    {"VerifyHostKeyDNS", KIND_CHOICE, AT(verify_host_key_dns), NULL, NO_YES " ask"},
    {0},
};
_Static_assert(ARRAY_LEN(client_keywords) <= CLIENT_KEYWORDS_MAX, "each has a place in the draft");

static const char *const old_names[][2] = {
    {"DSAAuthentication", "PubkeyAuthentication"},
    {"IdentityFile2", "IdentityFile"},
    {"KeepAlive", "TCPKeepAlive"},
    {"ProtocolKeepAlives", "ServerAliveInterval"},
    {"PubkeyAcceptedKeyTypes", "PubkeyAcceptedAlgorithms"},
    {"RSAMinSize", "RequiredRSASize"},
    {"SetupTimeOut", "ServerAliveInterval"},
};

bool client_word_is(const char *word, const char *patterns)
{
    return ssh_patterns_match(slice_str(patterns), slice_str(word), true) == SSH_MATCH_YES;
}

static const struct client_keyword *find_keyword(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(old_names); i++)
        if (strcasecmp(name, old_names[i][0]) == 0)
            name = old_names[i][1];
    for (const struct client_keyword *k = client_keywords; k->name; k++)
        if (strcasecmp(name, k->name) == 0)
            return k;
    return NULL;
}

static bool is_set(const struct client_draft *d, const char *name)
{
    return d->words[find_keyword(name) - client_keywords];
}

/* ---- Lists ---- */

/* Return an array with room for one more element. The capacity is not stored: the array is full
 * when n is a power of two. */
static void *grown(void *array, size_t n, size_t size, struct arena *arena)
{
    if (n == 0)
        return arena_alloc(arena, size);
    return n & (n - 1) ? array : memcpy(arena_alloc(arena, 2 * n * size), array, n * size);
}

void sshconf_texts_add(struct sshconf_texts *t, struct arena *arena, const char *text)
{
    t->at = grown(t->at, t->n, sizeof(*t->at), arena);
    t->at[t->n++] = arena_string(arena, slice_str(text));
}

static enum rc too_many(struct err *err)
{
    return err_set(err, RC_LIMIT, "too many values for this option: the limit is %u per host",
                   SSHCONF_CLIENT_LIST_MAX);
}

static enum rc add_once(struct sshconf_texts *t, struct arena *arena, const char *text,
                        struct err *err)
{
    for (size_t i = 0; i < t->n; i++)
        if (strcmp(t->at[i], text) == 0)
            return RC_OK;
    if (t->n == SSHCONF_CLIENT_LIST_MAX)
        return too_many(err);
    sshconf_texts_add(t, arena, text);
    return RC_OK;
}

void client_draft_note(struct client_draft *d, const char *sentence)
{
    (void)add_once(&d->host.notes, d->arena, sentence, NULL);
}

void client_draft_warn(struct client_draft *d, const char *sentence)
{
    (void)add_once(&d->host.warnings, d->arena, sentence, NULL);
}

/* ---- Values ---- */

static enum rc wants(const struct client_keyword *k, const char *word, const char *what,
                     struct err *err)
{
    return err_set(err, RC_INVALID, "unsupported option \"%s\": %s expects %s", word, k->name,
                   what);
}

struct slice client_keyword_choice(const struct client_keyword *k, unsigned number)
{
    const char *at = k->choices ? k->choices : "no,false yes,true";
    for (; number > 0; number--) {
        at += strcspn(at, " ");
        at += *at == ' ';
    }
    return slice_of(at, strcspn(at, " "));
}

static enum rc take_choice(struct client_draft *d, const struct client_keyword *k, const char *word,
                           struct err *err)
{
    void *field = (char *)d + k->at;
    unsigned i = 0;
    while (ssh_patterns_match(client_keyword_choice(k, i), slice_str(word), true) != SSH_MATCH_YES)
        if (client_keyword_choice(k, ++i).n == 0)
            return wants(
                k, word,
                k->choices ? arena_printf(d->arena, "one of: %s", k->choices) : "yes or no", err);
    if (k->kind == KIND_FLAG) {
        *(bool *)field = i == 1;
    } else if (k->kind != KIND_SESSION) {
        *(unsigned *)field = i;
    } else {
        d->host.no_session = i == 1;
        d->host.subsystem = i == 2;
    }
    return RC_OK;
}

static bool parse_number(const char *word, int base, uint32_t max, uint32_t *out)
{
    char *end;
    word += *word == '+';
    unsigned long number = strtoul(word, &end, base);
    if (!isdigit((unsigned char)*word) || *end || number > max)
        return false;
    *out = (uint32_t)number;
    return true;
}

static bool parse_seconds(const char *word, uint32_t *out)
{
    return client_word_is(word, "none") || (sshconf_seconds(word, out) && *out <= INT32_MAX);
}

/* Parse RekeyLimit. The size and the time are independent settings: a later line may set the time
 * if the first line did not. */
static enum rc take_rekey(struct client_draft *d, const struct client_keyword *k,
                          const struct sshconf_setting *s, struct err *err)
{
    uint64_t bytes = 0;
    uint32_t seconds = 0;
    if ((!client_word_is(s->words[0], "default") && !sshconf_bytes(s->words[0], &bytes)) ||
        (s->n > 1 && !parse_seconds(s->words[1], &seconds)))
        return wants(k, s->rest, "a size and an optional time, such as 1G 1h", err);
    if (!is_set(d, k->name))
        d->host.rekey_bytes = bytes;
    if (s->n > 1 && !client_word_is(s->words[1], "none") && !d->has_rekey_time) {
        d->host.rekey_s = seconds;
        d->has_rekey_time = true;
    }
    return RC_OK;
}

/* Parse ProxyJump. A space after a comma is allowed, because ssh passes the list through a
 * shell. */
static enum rc take_jumps(struct client_draft *d, const struct client_keyword *k,
                          const struct sshconf_setting *s, struct err *err)
{
    AUTO(buf_fini) struct buf jumps = {0};
    for (size_t i = 0; i < s->n; i++) {
        if (i > 0 && (jumps.n == 0 || jumps.p[jumps.n - 1] != ','))
            return wants(k, s->rest, "comma-separated hosts", err);
        buf_append(&jumps, s->words[i], strcspn(s->words[i], "#"));
        if (strchr(s->words[i], '#'))
            break;
    }
    if (jumps.n == 0)
        return wants(k, s->rest, "a host", err);
    if (!slice_eq_fold(buf_slice(&jumps), SLICE_LIT("none")))
        d->host.jumps = arena_printf(d->arena, "%.*s", (int)jumps.n, (const char *)jumps.p);
    return RC_OK;
}

/* Parse AddKeysToAgent, whose value is a choice (such as yes or confirm), a key lifetime, or
 * both. */
static enum rc take_adding(struct client_draft *d, const struct client_keyword *k,
                           const struct sshconf_setting *s, struct err *err)
{
    bool timed = sshconf_seconds(s->words[s->n - 1], &d->host.agent_lifetime_s);
    if (s->n > 1 && !timed)
        return wants(k, s->words[1], "a time such as 30 or 2m", err);
    return take_choice(d, k, timed && s->n == 1 ? "yes" : s->words[0], err);
}

static enum rc take_algorithms(struct client_draft *d, const struct client_keyword *k,
                               const char *word, const char **out, struct err *err)
{
    bool is_for_ca = k->at == AT(ca_algorithms);
    if (*word != '-' && strchr(word, '!'))
        return wants(k, word,
                     "a list without \"!\"; to remove algorithms, begin the list with \"-\"", err);
    AUTO(mem_free_at) char *left = ssh_algorithms_select(k->purpose, word);
    AUTO(mem_free_at) char *all = ssh_algorithms_select(k->purpose, NULL);
    /* Two lists may be empty. MACs may, because AEAD ciphers need no MAC. CASignatureAlgorithms
     * may, because plain host keys have no CA signature. */
    if (!*left && k->purpose != SSH_FOR_MAC && !is_for_ca)
        return err_set(err, RC_INVALID, "%s %s selects no supported algorithm; moat supports: %s",
                       k->name, word, all);
    *out = "";
    for (struct slice one, list = slice_str(left); ssh_names_next(&list, &one);)
        if (!is_for_ca || !ssh_pattern_matches(SLICE_LIT("*-cert-*"), one, false))
            *out = arena_printf(d->arena, "%s%s%.*s", *out, **out ? "," : "", (int)one.n,
                                (const char *)one.p);
    if (k->purpose == SSH_FOR_HOSTS)
        d->host.host_keys_in_order = *word != '+' && *word != '-';
    return RC_OK;
}

static enum rc take_list(struct client_draft *d, const struct client_keyword *k,
                         const struct sshconf_setting *s, struct sshconf_texts *out,
                         struct err *err)
{
    if (k->kind == KIND_FILE_MORE)
        return add_once(out, d->arena, s->words[0], err);
    if (s->n > SSHCONF_CLIENT_LIST_MAX)
        return too_many(err);
    for (size_t i = 0; i < s->n; i++) {
        const char *word = s->words[i];
        if (k->kind == KIND_PERMISSIONS && sshconf_forward_check_permission(word, err) != RC_OK)
            return RC_INVALID;
        if (s->n > 1 && client_word_is(word, k->kind == KIND_PERMISSIONS ? "none,any" : "none"))
            return err_set(err, RC_INVALID, "keyword %s \"%s\" argument must appear alone.",
                           s->keyword, word);
        if (k->kind == KIND_NAMES) {
            size_t n = strlen(word);
            n -= k->at == DRAFT(canonical_domains) && n > 0 && word[n - 1] == '.';
            word = client_draft_lower(d, arena_printf(d->arena, "%.*s", (int)n, word));
        }
        if (k->kind == KIND_PERMISSIONS || !client_word_is(word, "none"))
            sshconf_texts_add(out, d->arena, word);
    }
    return RC_OK;
}

static enum rc take_forward(struct client_draft *d, char letter, const struct sshconf_setting *s,
                            struct err *err)
{
    struct sshconf_host *h = &d->host;
    struct sshconf_forward f;
    const char *text = s->n > 1 && *s->words[1]
                           ? arena_printf(d->arena, "%s:%s", s->words[0], s->words[1])
                           : s->words[0];
    enum rc rc = sshconf_forward_parse(letter, text, &f, err);
    if (rc != RC_OK)
        return rc;
    for (size_t i = 0; i < h->n_forwards; i++)
        if (sshconf_forward_eq(&h->forwards[i], &f))
            return RC_OK;
    if (h->n_forwards == SSHCONF_CLIENT_LIST_MAX)
        return too_many(err);
    h->forwards = grown(h->forwards, h->n_forwards, sizeof(f), d->arena);
    h->forwards[h->n_forwards++] = f;
    return RC_OK;
}

static enum rc take_value(struct client_draft *d, const struct client_keyword *k,
                          const struct sshconf_setting *s, struct err *err)
{
    void *field = (char *)d + k->at;
    const char *word = k->kind == KIND_COMMAND ? s->rest : s->words[0];
    switch (k->kind) {
    case KIND_FLAG:
    case KIND_CHOICE:
    case KIND_SESSION:
        return take_choice(d, k, word, err);
    case KIND_PORT:
        if (sshconf_forward_port(slice_str(word), field) && d->host.port > 0)
            return RC_OK;
        return err_set(err, RC_INVALID, "Bad port '%s': expected a number from 1 to 65535", word);
    case KIND_NUMBER:
        return parse_number(word, 10, INT32_MAX, field) ? RC_OK : wants(k, word, "a number", err);
    case KIND_MASK:
        return parse_number(word, 8, 0777, field)
                   ? RC_OK
                   : wants(k, word, "an octal mask such as 0177", err);
    case KIND_SECONDS:
        return parse_seconds(word, field) ? RC_OK : wants(k, word, "a time such as 30 or 2m", err);
    case KIND_WORD:
    case KIND_OPTIONAL_WORD:
    case KIND_COMMAND:
        word += k->kind == KIND_COMMAND ? strspn(word, " \t=") : 0;
        if (k->kind == KIND_WORD || !client_word_is(word, "none"))
            *(const char **)field = word;
        return *word ? RC_OK : wants(k, word, "a value", err);
    case KIND_ALGORITHMS:
        return take_algorithms(d, k, word, field, err);
    case KIND_REKEY:
        return take_rekey(d, k, s, err);
    case KIND_JUMPS:
        return take_jumps(d, k, s, err);
    case KIND_ADDING:
        return take_adding(d, k, s, err);
    case KIND_FORWARD:
        return take_forward(d, k->name[0], s, err);
    case KIND_FILE_MORE:
    case KIND_FILES:
    case KIND_NAMES:
    case KIND_PERMISSIONS:
        break;
    }
    return take_list(d, k, s, field, err);
}

/* ---- Settings ---- */

/* Return true if keyword k can still be set; for most keywords, the first value wins. ProxyCommand
 * and ProxyJump exclude each other, except that a ProxyCommand may follow "ProxyJump none". */
static bool is_open(const struct client_draft *d, const struct client_keyword *k)
{
    if (k->kind == KIND_FILE_MORE || k->kind == KIND_FORWARD || k->kind == KIND_REKEY)
        return true;
    if (k->kind == KIND_JUMPS && is_set(d, "ProxyCommand"))
        return false;
    return !d->words[k - client_keywords] && !(k->at == AT(proxy_command) && d->host.jumps);
}

enum rc client_draft_set(struct client_draft *d, const struct sshconf_setting *s, bool applies,
                         struct err *err)
{
    const struct client_keyword *k = find_keyword(s->keyword);
    if (!k)
        return client_draft_ignore(d, s, applies, err);
    if (s->n > (k->kind < KIND_COMMAND ? 1 : k->kind >= KIND_REKEY ? 2 : SIZE_MAX))
        return err_set(
            err, RC_INVALID,
            "keyword %s extra arguments at end of line: quote a value that contains spaces",
            s->keyword);
    /* A line has no effect if its Host or Match block does not apply, or if its keyword is already
     * set. Validate such a line, but do not store its value. Skip the validation for:
     * - Algorithm lists, because a block for another host may use algorithms that only OpenSSH has.
     * - Forwards that contain ${VAR}, because the variable may not be set now. */
    if (!applies || !is_open(d, k))
        return k->kind == KIND_ALGORITHMS || (k->kind == KIND_FORWARD && strstr(s->rest, "${"))
                   ? RC_OK
                   : take_value(&(struct client_draft){.arena = d->arena}, k, s, err);
    enum rc rc = take_value(d, k, s, err);
    /* As in ssh, a time of "none" leaves the keyword unset, so a later line can still set it. */
    if (k->kind == KIND_SECONDS && client_word_is(s->words[0], "none"))
        d->probes_off |= k->at == AT(alive_interval_s);
    else
        d->words[k - client_keywords] = s->words[0];
    return rc;
}

enum rc client_draft_set_line(struct client_draft *d, const char *line, struct err *err)
{
    struct sshconf_setting s;
    enum rc rc = sshconf_setting_parse(slice_str(line), d->arena, &s, err);
    return rc == RC_OK ? client_draft_set(d, &s, true, err) : rc;
}

static void set_default(struct client_draft *d, const char *name, const char *value)
{
    must(client_draft_set_line(d, arena_printf(d->arena, "%s %s", name, value), NULL) == RC_OK);
}

void client_draft_set_defaults(struct client_draft *d)
{
    static const char *const identities[] = {"~/.ssh/id_rsa", "~/.ssh/id_ecdsa",
                                             "~/.ssh/id_ed25519"};
    d->host.default_identities = !is_set(d, "IdentityFile");
    for (size_t i = 0; d->host.default_identities && i < ARRAY_LEN(identities); i++)
        set_default(d, "IdentityFile", identities[i]);
    const struct sshconf_texts *files = &d->host.user_known_hosts;
    if ((!is_set(d, "UserKnownHostsFile") ||
         (files->n == 1 && strcmp(files->at[0], "~/.ssh/known_hosts") == 0)) &&
        d->host.verify_host_key_dns == SSHCONF_NO)
        set_default(d, "UpdateHostKeys", "yes");
    if (d->probes_off)
        set_default(d, "ServerAliveInterval", "0");
    if (d->query->is_stdio) {
        set_default(d, "ClearAllForwardings", "yes");
        set_default(d, "ExitOnForwardFailure", "yes");
    }
    for (const struct client_keyword *k = client_keywords; k->name; k++)
        if (k->initial)
            set_default(d, k->name, k->initial);
}
