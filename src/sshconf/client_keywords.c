/* The keywords of ssh_config(5), up to OpenSSH 10: what each takes, and where that goes. */
#include "base/mem.h"
#include "base/must.h"
#include "ssh/algorithms.h"
#include "ssh/pattern.h"
#include "sshconf/client_draft.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define SECONDS_MAX (UINT32_MAX / 1000) /* they are counted in milliseconds later */

enum kind {
    FLAG,
    CHOICE,
    SESSION,
    PORT,
    NUMBER,
    MASK,
    SECONDS,
    WORD,
    ALGORITHMS,
    FILE_MORE,
    /* These take several words. */
    COMMAND,
    FILES,
    PERMISSIONS,
    REKEY,
    ADDING,
    FORWARD,
};

#define AT(field)    offsetof(struct sshconf_host, field)
#define DRAFT(field) offsetof(struct client_draft, field)

/* Choices stand in the order of their enum; the spellings of each have commas between. */
#define NO_YES "false,no,off true,yes"

static const struct keyword {
    const char *name;
    enum kind kind;
    size_t at;
    const char *initial;
    const char *choices;
    enum ssh_purpose purpose;
} keywords[] = {
    {"User", WORD, AT(user)},
    {"Hostname", WORD, AT(hostname)},
    {"Port", PORT, AT(port), "22"},
    {"AddKeysToAgent", ADDING, AT(add_keys_to_agent), NULL, NO_YES " ask confirm"},
    {"AddressFamily", CHOICE, AT(family), NULL, "any inet inet6"},
    {"BatchMode", FLAG, AT(batch_mode)},
    {"BindAddress", WORD, AT(bind_address)},
    {"CASignatureAlgorithms", ALGORITHMS, AT(ca_algorithms), .purpose = SSH_FOR_USERS},
    {"CertificateFile", FILE_MORE, AT(certificate_files)},
    {"Ciphers", ALGORITHMS, AT(offer.ciphers), .purpose = SSH_FOR_CIPHER},
    {"ClearAllForwardings", FLAG, DRAFT(clear_forwards)},
    {"ConnectionAttempts", NUMBER, AT(attempts)},
    {"ConnectTimeout", SECONDS, AT(connect_timeout_s)},
    {"DynamicForward", FORWARD},
    {"ExitOnForwardFailure", FLAG, AT(exit_on_forward_failure)},
    {"ForkAfterAuthentication", FLAG, AT(background)},
    {"GatewayPorts", FLAG, AT(gateway_ports)},
    {"GlobalKnownHostsFile", FILES, AT(global_known_hosts),
     "/etc/ssh/ssh_known_hosts /etc/ssh/ssh_known_hosts2"},
    {"HashKnownHosts", FLAG, AT(hash_known_hosts)},
    {"HostKeyAlgorithms", ALGORITHMS, AT(offer.host_keys), .purpose = SSH_FOR_HOSTS},
    {"HostKeyAlias", WORD, AT(host_key_alias)},
    {"IdentitiesOnly", FLAG, AT(identities_only)},
    {"IdentityAgent", WORD, AT(agent), "SSH_AUTH_SOCK"},
    {"IdentityFile", FILE_MORE, AT(identity_files)},
    {"IgnoreUnknown", WORD, DRAFT(ignore_unknown)},
    {"KexAlgorithms", ALGORITHMS, AT(offer.kex), .purpose = SSH_FOR_KEX},
    {"LocalForward", FORWARD},
    {"LogLevel", CHOICE, AT(log_level), "INFO",
     "QUIET,SILENT ERROR,FATAL INFO DEBUG,VERBOSE,DEBUG1,DEBUG2,DEBUG3"},
    {"MACs", ALGORITHMS, AT(offer.macs), .purpose = SSH_FOR_MAC},
    {"NoHostAuthenticationForLocalhost", FLAG, AT(trust_localhost)},
    {"PermitRemoteOpen", PERMISSIONS, AT(permit_remote_open), "any"},
    {"ProxyCommand", COMMAND, AT(proxy_command)},
    {"ProxyJump", WORD, AT(jumps)},
    {"ProxyURL", WORD, AT(proxy_url)},
    {"PubkeyAcceptedAlgorithms", ALGORITHMS, AT(user_algorithms), .purpose = SSH_FOR_USERS},
    {"PubkeyAuthentication", FLAG, AT(pubkey_authentication), "yes", NO_YES ",unbound,host-bound"},
    {"RefuseConnection", WORD, DRAFT(refusal)},
    {"RekeyLimit", REKEY},
    {"RemoteCommand", COMMAND, AT(remote_command)},
    {"RemoteForward", FORWARD},
    {"RequiredRSASize", NUMBER, AT(required_rsa_size), "3072"},
    {"RevokedHostKeys", WORD, AT(revoked_host_keys)},
    {"ServerAliveCountMax", NUMBER, AT(alive_count_max), "3"},
    {"ServerAliveInterval", SECONDS, AT(alive_interval_s), "3"},
    {"SessionType", SESSION, .choices = "default none subsystem"},
    {"StdinNull", FLAG, AT(stdin_null)},
    {"StreamLocalBindMask", MASK, AT(bind_mask), "0177"},
    {"StreamLocalBindUnlink", FLAG, AT(bind_unlink)},
    {"StrictHostKeyChecking", CHOICE, AT(strict_host_key_checking), "ask",
     NO_YES " ask accept-new"},
    {"Tag", WORD, DRAFT(tag)},
    {"UpdateHostKeys", CHOICE, AT(update_host_keys), NULL, NO_YES " ask"},
    {"UserKnownHostsFile", FILES, AT(user_known_hosts), "~/.ssh/known_hosts ~/.ssh/known_hosts2"},
    {"VerifyHostKeyDNS", CHOICE, AT(verify_host_key_dns), NULL, NO_YES " ask"},
};
_Static_assert(ARRAY_LEN(keywords) <= 64, "each has a bit in `settled`");

static const char *const old_names[][2] = {
    {"DSAAuthentication", "PubkeyAuthentication"},
    {"IdentityFile2", "IdentityFile"},
    {"ProtocolKeepAlives", "ServerAliveInterval"},
    {"PubkeyAcceptedKeyTypes", "PubkeyAcceptedAlgorithms"},
    {"SetupTimeOut", "ConnectTimeout"},
};

/* What moat has not. Whoever switches one of these on would miss it, and so is told … */
static const char missed[] =
    "BindInterface,CanonicalizeHostname,ChannelTimeout,CheckHostIP,ForwardAgent,"
    "ForwardX11,KnownHostsCommand,LocalCommand,PKCS11Provider,ProxyUseFdpass,RequestTTY,SetEnv,"
    "SmartcardDevice,Tunnel";
/* … and these make no difference to a tunnel, or to today's OpenSSH. */
static const char idle[] =
    "AFSTokenPassing,CanonicalDomains,CanonicalizeFallbackLocal,CanonicalizeMaxDots,"
    "CanonicalizePermittedCNAMEs,ChallengeResponseAuthentication,Cipher,Compression,"
    "CompressionLevel,ControlMaster,ControlPath,ControlPersist,EnableEscapeCommandline,"
    "EnableSSHKeysign,EscapeChar,FallBackToRsh,FingerprintHash,ForwardX11Timeout,"
    "ForwardX11Trusted,GlobalKnownHostsFile2,GSSAPIAuthentication,GSSAPIClientIdentity,"
    "GSSAPIDelegateCredentials,GSSAPIKexAlgorithms,GSSAPIKeyExchange,GSSAPIRenewalForcesRekey,"
    "GSSAPIServerIdentity,GSSAPITrustDns,HostbasedAcceptedAlgorithms,HostbasedAuthentication,"
    "HostbasedKeyTypes,IPQoS,KbdInteractiveAuthentication,KbdInteractiveDevices,KeepAlive,"
    "KerberosAuthentication,KerberosTGTPassing,LogVerbose,NumberOfPasswordPrompts,"
    "ObscureKeystrokeTiming,PasswordAuthentication,PermitLocalCommand,PreferredAuthentications,"
    "Protocol,RhostsAuthentication,RhostsRSAAuthentication,RSAAuthentication,SecurityKeyProvider,"
    "SendEnv,SkeyAuthentication,SyslogFacility,TCPKeepAlive,TISAuthentication,TunnelDevice,"
    "UseBlacklistedKeys,UsePrivilegedPort,UserKnownHostsFile2,UseRoaming,UseRsh,VersionAddendum,"
    "VisualHostKey,WarnWeakCrypto,XAuthLocation";

static bool is_among(const char *list, const char *word)
{
    return ssh_patterns_match(slice_str(list), slice_str(word), true) == SSH_MATCH_YES;
}

static const struct keyword *find(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(old_names); i++)
        if (strcasecmp(name, old_names[i][0]) == 0)
            name = old_names[i][1];
    for (size_t i = 0; i < ARRAY_LEN(keywords); i++)
        if (strcasecmp(name, keywords[i].name) == 0)
            return &keywords[i];
    return NULL;
}

/* ProxyCommand and ProxyJump are one setting: the first of either wins. */
static uint64_t bit_of(const struct keyword *k)
{
    return 1ull << ((k->at == AT(jumps) ? find("ProxyCommand") : k) - keywords);
}

/* ---- Lists ---- */

/* Room for one more. An array is full when its length is a power of two. */
static void *grown(void *array, size_t n, size_t size, struct arena *arena)
{
    if (n == 0)
        return arena_alloc(arena, size);
    return n & (n - 1) ? array : memcpy(arena_alloc(arena, 2 * n * size), array, n * size);
}

void sshconf_texts_add(struct sshconf_texts *t, struct arena *arena, const char *text)
{
    t->at = grown(t->at, t->n, sizeof(*t->at), arena);
    t->at[t->n++] = (const char *)arena_copy(arena, slice_of(text, strlen(text) + 1)).p;
}

static enum rc too_many(struct err *err)
{
    return err_set(err, RC_LIMIT, "a host can have %u of these at most", SSHCONF_CLIENT_LIST_MAX);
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

/* ---- Values ---- */

static enum rc wants(const struct keyword *k, const char *word, const char *what, struct err *err)
{
    return err_set(err, RC_INVALID, "unsupported option \"%s\": %s takes %s", word, k->name, what);
}

/* The spellings of the choice with this number; empty: there is none. */
static struct slice choice_at(const struct keyword *k, unsigned number)
{
    const char *at = k->choices ? k->choices : "no,false yes,true";
    for (; number > 0; number--) {
        at += strcspn(at, " ");
        at += *at == ' ';
    }
    return slice_of(at, strcspn(at, " "));
}

static enum rc take_choice(struct client_draft *d, const struct keyword *k, const char *word,
                           struct err *err)
{
    void *field = (char *)d + k->at;
    unsigned i = 0;
    while (ssh_patterns_match(choice_at(k, i), slice_str(word), true) != SSH_MATCH_YES)
        if (choice_at(k, ++i).n == 0)
            return wants(
                k, word,
                k->choices ? client_draft_printf(d, "one of: %s", k->choices) : "yes or no", err);
    if (k->kind == FLAG) {
        *(bool *)field = i == 1;
    } else if (k->kind != SESSION) {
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
    unsigned long number = strtoul(word, &end, base);
    if (!isdigit((unsigned char)*word) || *end || number > max)
        return false;
    *out = (uint32_t)number;
    return true;
}

static bool parse_seconds(const char *word, uint32_t *out)
{
    return is_among("none", word) || (sshconf_seconds(word, out) && *out <= SECONDS_MAX);
}

/* A choice, a time, or both. */
static enum rc take_adding(struct client_draft *d, const struct keyword *k,
                           const struct sshconf_setting *s, struct err *err)
{
    bool timed = sshconf_seconds(s->words[s->n - 1], &d->host.agent_lifetime_s);
    if (s->n > 1 && !timed)
        return wants(k, s->words[1], "a time like 30 or 2m", err);
    return take_choice(d, k, timed && s->n == 1 ? "yes" : s->words[0], err);
}

static enum rc take_algorithms(struct client_draft *d, const struct keyword *k, const char *word,
                               const char **out, struct err *err)
{
    AUTO(mem_free_at) char *left = ssh_algorithms_select(k->purpose, word);
    AUTO(mem_free_at) char *all = ssh_algorithms_select(k->purpose, NULL);
    if (!*left && k->purpose != SSH_FOR_MAC) /* our best ciphers need no MAC */
        return err_set(err, RC_INVALID, "%s %s leaves none that moat has: %s", k->name, word, all);
    *out = client_draft_printf(d, "%s", left);
    return RC_OK;
}

static enum rc take_list(struct client_draft *d, const struct keyword *k,
                         const struct sshconf_setting *s, struct sshconf_texts *out,
                         struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < s->n; i++) {
        if (k->kind == PERMISSIONS)
            rc = sshconf_forward_check_permission(s->words[i], err);
        if (rc == RC_OK && (k->kind == PERMISSIONS || !is_among("none", s->words[i])))
            rc = add_once(out, d->arena, s->words[i], err);
    }
    return rc;
}

static enum rc take_forward(struct client_draft *d, char letter, const struct sshconf_setting *s,
                            struct err *err)
{
    struct sshconf_host *h = &d->host;
    struct sshconf_forward f;
    const char *text =
        s->n > 1 ? client_draft_printf(d, "%s:%s", s->words[0], s->words[1]) : s->words[0];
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

static enum rc take(struct client_draft *d, const struct keyword *k,
                    const struct sshconf_setting *s, struct err *err)
{
    void *field = (char *)d + k->at;
    const char *word = k->kind == COMMAND ? s->rest : s->words[0];
    switch (k->kind) {
    case FLAG:
    case CHOICE:
    case SESSION:
        return take_choice(d, k, word, err);
    case PORT:
        if (sshconf_forward_port(slice_str(word), field) && d->host.port > 0)
            return RC_OK;
        return err_set(err, RC_INVALID, "Bad port '%s': write a number from 1 to 65535", word);
    case NUMBER:
        return parse_number(word, 10, INT32_MAX, field) ? RC_OK : wants(k, word, "a number", err);
    case MASK:
        return parse_number(word, 8, 0777, field) ? RC_OK : wants(k, word, "a mask like 0177", err);
    case SECONDS:
        return parse_seconds(word, field) ? RC_OK : wants(k, word, "a time like 30 or 2m", err);
    case WORD:
    case COMMAND:
        if (k->at == AT(user) || k->at == AT(hostname) || !is_among("none", word))
            *(const char **)field = word;
        return *word ? RC_OK : wants(k, word, "a value", err);
    case ALGORITHMS:
        return take_algorithms(d, k, word, field, err);
    case REKEY:
        if ((is_among("default", word) || sshconf_bytes(word, &d->host.rekey_bytes)) &&
            (s->n == 1 || parse_seconds(s->words[1], &d->host.rekey_s)))
            return RC_OK;
        return wants(k, s->rest, "bytes and maybe a time, like 1G 1h", err);
    case ADDING:
        return take_adding(d, k, s, err);
    case FORWARD:
        return take_forward(d, k->name[0], s, err);
    case FILE_MORE:
    case FILES:
    case PERMISSIONS:
        break;
    }
    return take_list(d, k, s, field, err);
}

/* ---- Settings ---- */

/* The letters between what two words begin with alike, and end with alike. */
static size_t difference(const char *a, const char *b)
{
    for (; *a && strncasecmp(a, b, 1) == 0; b++)
        a++;
    size_t n = strlen(a);
    size_t m = strlen(b);
    for (; n > 0 && m > 0 && strncasecmp(a + n - 1, b + m - 1, 1) == 0; m--)
        n--;
    return n > m ? n : m;
}

static enum rc refuse_unknown(const char *name, struct err *err)
{
    const char *meant = keywords[0].name;
    for (size_t i = 1; i < ARRAY_LEN(keywords); i++)
        if (difference(name, keywords[i].name) < difference(name, meant))
            meant = keywords[i].name;
    if (difference(name, meant) <= (strlen(name) + 2) / 3)
        return err_set(err, RC_INVALID, "Bad configuration option: %s (did you mean %s?)", name,
                       meant);
    return err_set(
        err, RC_INVALID,
        "Bad configuration option: %s (to pass it over, write \"IgnoreUnknown %s\" before it)",
        name, name);
}

static enum rc pass_over(struct client_draft *d, const struct sshconf_setting *s, bool applies,
                         struct err *err)
{
    if (is_among(idle, s->keyword) ||
        (d->ignore_unknown && is_among(d->ignore_unknown, s->keyword)))
        return RC_OK;
    if (!is_among(missed, s->keyword))
        return refuse_unknown(s->keyword, err);
    if (applies && !is_among("no,false,none,auto", s->words[0]))
        client_draft_note(d, client_draft_printf(d, "%s has no effect in moat", s->keyword));
    return RC_OK;
}

enum rc client_draft_set(struct client_draft *d, const struct sshconf_setting *s, bool applies,
                         struct err *err)
{
    const struct keyword *k = find(s->keyword);
    if (!k)
        return pass_over(d, s, applies, err);
    applies = applies && (!(d->settled & bit_of(k)) || k->kind == FILE_MORE || k->kind == FORWARD);
    if (applies)
        d->settled |= bit_of(k);
    if (s->n > (k->kind < COMMAND ? 1 : k->kind >= REKEY ? 2 : SIZE_MAX))
        return err_set(
            err, RC_INVALID,
            "keyword %s extra arguments at end of line: put a value with blanks in quotes",
            s->keyword);
    if (applies)
        return take(d, k, s, err);
    /* Another host may well need algorithms that only OpenSSH has. */
    return k->kind == ALGORITHMS ? RC_OK
                                 : take(&(struct client_draft){.arena = d->arena}, k, s, err);
}

enum rc client_draft_set_line(struct client_draft *d, const char *line, struct err *err)
{
    struct sshconf_setting s;
    enum rc rc = sshconf_setting_parse(slice_str(line), d->arena, &s, err);
    return rc == RC_OK ? client_draft_set(d, &s, true, err) : rc;
}

static void set_default(struct client_draft *d, const char *name, const char *value)
{
    must(client_draft_set_line(d, client_draft_printf(d, "%s %s", name, value), NULL) == RC_OK);
}

void client_draft_set_defaults(struct client_draft *d)
{
    static const char *const identities[] = {"~/.ssh/id_rsa", "~/.ssh/id_ecdsa",
                                             "~/.ssh/id_ed25519"};
    d->host.default_identities = !(d->settled & bit_of(find("IdentityFile")));
    for (size_t i = 0; d->host.default_identities && i < ARRAY_LEN(identities); i++)
        set_default(d, "IdentityFile", identities[i]);
    if (!(d->settled & bit_of(find("UserKnownHostsFile"))) &&
        d->host.verify_host_key_dns == SSHCONF_NO)
        set_default(d, "UpdateHostKeys", "yes");
    for (size_t i = 0; i < ARRAY_LEN(keywords); i++)
        if (keywords[i].initial)
            set_default(d, keywords[i].name, keywords[i].initial);
}

/* ---- Printing ---- */

static void begin_line(const struct keyword *k, struct buf *out)
{
    buf_append_u8(out, '\n');
    for (const char *c = k->name; *c; c++)
        buf_append_u8(out, (uint8_t)tolower((unsigned char)*c));
}

static void print_place(const struct ssh_place *p, struct buf *out)
{
    if (p->is_path)
        buf_printf(out, " %s", p->name);
    else if (*p->name)
        buf_printf(out, " [%s]:%u", p->name, p->port);
    else
        buf_printf(out, " %u", p->port);
}

static void print_forwards(const struct sshconf_host *h, const struct keyword *k, struct buf *out)
{
    for (size_t i = 0; i < h->n_forwards; i++) {
        const struct sshconf_forward *f = &h->forwards[i];
        if (k->name[0] != (f->remote ? 'R' : f->socks ? 'D' : 'L'))
            continue;
        begin_line(k, out);
        print_place(&f->listen, out);
        if (!f->socks)
            print_place(&f->target, out);
    }
}

static void print_list(const struct sshconf_texts *t, const struct keyword *k, struct buf *out)
{
    for (size_t i = 0; i < t->n; i++) {
        if (i == 0 || k->kind == FILE_MORE)
            begin_line(k, out);
        buf_printf(out, " %s", t->at[i]);
    }
}

static void print_choice(const struct keyword *k, unsigned number, struct buf *out)
{
    const char *spellings = (const char *)choice_at(k, number).p;
    buf_printf(out, " %.*s", (int)strcspn(spellings, ", "), spellings);
}

static void print_value(const struct sshconf_host *h, const struct keyword *k, const void *field,
                        struct buf *out)
{
    bool is_text = k->kind == WORD || k->kind == COMMAND || k->kind == ALGORITHMS;
    if (is_text && !*(const char *const *)field)
        return;
    begin_line(k, out);
    if (is_text)
        buf_printf(out, " %s", *(const char *const *)field);
    else if (k->kind == FLAG)
        print_choice(k, *(const bool *)field, out);
    else if (k->kind == CHOICE || k->kind == ADDING)
        print_choice(k, *(const unsigned *)field, out);
    else if (k->kind == SESSION)
        print_choice(k, h->subsystem ? 2 : h->no_session, out);
    else if (k->kind == REKEY)
        buf_printf(out, " %" PRIu64 " %u", h->rekey_bytes, h->rekey_s);
    else if (k->kind == PORT)
        buf_printf(out, " %u", h->port);
    else
        buf_printf(out, k->kind == MASK ? " 0%o" : " %u", *(const uint32_t *)field);
}

void sshconf_host_print(const struct sshconf_host *host, struct buf *out)
{
    buf_printf(out, "host %s", host->alias);
    for (const struct keyword *k = keywords; k < keywords + ARRAY_LEN(keywords); k++) {
        if (k->at >= sizeof(*host))
            continue;
        const void *field = (const char *)host + k->at;
        if (k->kind == FORWARD)
            print_forwards(host, k, out);
        else if (k->kind == FILE_MORE || k->kind == FILES || k->kind == PERMISSIONS)
            print_list(field, k, out);
        else
            print_value(host, k, field, out);
    }
    buf_append_u8(out, '\n');
}
