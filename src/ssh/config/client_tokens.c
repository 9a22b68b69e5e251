/* Expands %-tokens and ${NAME} in settings (ssh_config(5), TOKENS and ENVIRONMENT VARIABLES). */
#include "core/base/must.h"
#include "core/crypto/digest.h"
#include "core/os/account.h"
#include "ssh/config/client_draft.h"

#include <ctype.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define EXPANDED_MAX (128u << 10) /* bytes; Linux's limit for one exec argument */

char *client_draft_lower(const struct client_draft *d, const char *text)
{
    char *copy = arena_printf(d->arena, "%s", text);
    for (char *c = copy; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return copy;
}

const char *client_draft_hostname(const struct client_draft *d)
{
    if (d->is_final)
        return d->host.hostname;
    AUTO(buf_fini) struct buf name = {0};
    for (const char *c = d->host.hostname ? d->host.hostname : "%h";
         *c && name.n < ADDRESS_NAME_MAX; c++) {
        bool is_token = c[0] == '%' && (c[1] == 'h' || c[1] == '%');
        c += is_token;
        if (is_token && *c == 'h')
            buf_append_str(&name, d->host.alias);
        else
            buf_append(&name, c, 1);
    }
    bool bracket = name.n > 2 && name.p[0] == '[' && name.p[name.n - 1] == ']';
    return arena_printf(d->arena, "%.*s", (int)name.n - 2 * bracket,
                        (const char *)name.p + bracket);
}

static const char *local_host(const struct client_draft *d, const char *ends)
{
    char name[HOST_NAME_MAX + 1] = "";
    (void)gethostname(name, sizeof(name) - 1);
    return arena_printf(d->arena, "%.*s", (int)strcspn(name, ends), name);
}

static const char *last_jump(const struct client_draft *d)
{
    const char *jumps = d->host.jumps ? d->host.jumps : "";
    const char *comma = strrchr(jumps, ',');
    return client_destination_split(d, comma ? comma + 1 : jumps, true).host;
}

static const char *connection_hash(const struct client_draft *d)
{
    const struct sshconf_host *h = &d->host;
    uint8_t hash[DIGEST_SHA1_LEN];
    const char *hex = "";
    digest_sha1(slice_str(arena_printf(d->arena, "%s%s%u%s%s", local_host(d, ""),
                                       client_draft_hostname(d), h->port ? h->port : 22,
                                       h->user ? h->user : d->local_user, last_jump(d))),
                hash);
    for (size_t i = 0; i < sizeof(hash); i++)
        hex = arena_printf(d->arena, "%s%02x", hex, hash[i]);
    return hex;
}

static const char *token(const struct client_draft *d, unsigned how, char letter)
{
    const struct sshconf_host *h = &d->host;
    switch (letter) {
    case '%':
        return "%";
    case 'C':
        return connection_hash(d);
    case 'd':
        return h->home;
    case 'h':
        return client_draft_hostname(d);
    case 'i':
        return arena_printf(d->arena, "%u", getuid());
    case 'j':
        return last_jump(d);
    case 'k':
        if (h->host_key_alias)
            return h->host_key_alias;
        return how & EXPAND_FOR_MATCH ? client_draft_hostname(d) : h->alias;
    case 'L':
        return local_host(d, ".");
    case 'l':
        return local_host(d, "");
    case 'n':
        return h->alias;
    case 'p':
        return arena_printf(d->arena, "%u", h->port ? h->port : 22);
    case 'r':
        return h->user ? h->user : d->local_user;
    case 'u':
        return d->local_user;
    default:
        return NULL;
    }
}

static const char *variable(const char *name)
{
    return getenv(name); /* NOLINT(concurrency-mt-unsafe): the environment is never modified */
}

static const char *home_of(const struct client_draft *d, const char *user)
{
    if (!*user)
        return d->host.home;
    AUTO(os_account_fini) struct os_account a = {0};
    return os_account_find(user, &a, NULL) == RC_OK ? arena_string(d->arena, slice_str(a.home))
                                                    : NULL;
}

static void append_value(const char *value, unsigned how, struct buf *out)
{
    for (; *value; value++)
        if (*value == '%' && how & EXPAND_FOR_KEY)
            buf_append_str(out, "%%");
        else
            buf_append_u8(out, (uint8_t)*value);
}

enum rc client_draft_expand(const struct client_draft *d, unsigned how, const char **text,
                            struct err *err)
{
    AUTO(buf_fini) struct buf out = {0};
    if (!*text)
        return RC_OK;
    for (const char *c = *text; *c;) {
        const char *value = (char[]){*c, '\0'};
        const char *fault = "is not a supported token; use %% for a percent sign";
        int n = 1;
        if (how & EXPAND_FOR_KEY && *c == '%' && c[1] && strchr("fHIKt", c[1])) {
            buf_append(&out, c, 2);
            c += 2;
            continue;
        }
        if (how & EXPAND_TOKENS && *c == '%') {
            n = 2;
            value = token(d, how, c[1]);
        } else if (how & EXPAND_TILDE && c == *text && *c == '~') {
            n = (int)strcspn(c, "/");
            value = home_of(d, arena_printf(d->arena, "%.*s", n - 1, c + 1));
            fault = "is not the home directory of a known user";
        } else if (how & EXPAND_VARIABLES && c[0] == '$' && c[1] == '{' && strchr(c, '}')) {
            n = (int)strcspn(c, "}") + 1;
            value = variable(arena_printf(d->arena, "%.*s", n - 3, c + 2));
            fault = "is not set in the environment";
        }
        if (!value)
            return err_set(err, RC_INVALID, "in \"%s\", %.*s %s", *text, n, c, fault);
        append_value(value, how, &out);
        if (out.n > EXPANDED_MAX)
            return err_set(err, RC_LIMIT, "\"%.40s…\" is too long", *text);
        c += n;
    }
    buf_append_u8(&out, 0);
    *text = (const char *)arena_copy(d->arena, buf_slice(&out)).p;
    return RC_OK;
}

static enum rc expand_address(const struct client_draft *d, struct address *p, struct err *err)
{
    const char *path = p->name;
    if (!p->is_path)
        return RC_OK;
    enum rc rc = client_draft_expand(d, EXPAND_TOKENS | EXPAND_TILDE, &path, err);
    if (rc == RC_OK && !address_set(slice_str(path), 0, true, p))
        return err_set(err, RC_INVALID, "%s is not a valid socket path", path);
    return rc;
}

/* Return the agent's socket path, or NULL for no agent. IdentityAgent is either a path or the name
 * of an environment variable that holds the path. */
static const char *agent_socket(const struct client_draft *d, const char *agent)
{
    if (agent && strcmp(agent, "none") == 0)
        return NULL;
    if (agent && strcmp(agent, "SSH_AUTH_SOCK") != 0 && agent[0] != '$')
        return agent;
    agent = variable(agent ? agent + (agent[0] == '$') : "SSH_AUTH_SOCK");
    return agent && *agent ? arena_printf(d->arena, "%s", agent) : NULL;
}

/* Expand tokens in the User setting. The name is validated only if expansion changed it: as in ssh,
 * a literal name in the user's own config file is trusted. */
static enum rc expand_user(struct client_draft *d, struct err *err)
{
    const char *written = d->host.user;
    if (!written || (d->literal_user && strcmp(written, d->literal_user) == 0)) {
        d->host.user = written ? written : d->local_user;
        return RC_OK;
    }
    enum rc rc = client_draft_expand(d, EXPAND_TOKENS | EXPAND_VARIABLES, &d->host.user, err);
    return rc != RC_OK || strcmp(written, d->host.user) == 0 ? rc
                                                             : client_user_check(d->host.user, err);
}

/* Expand each entry into a new array. The old array stays unchanged, because client_draft.written
 * may still refer to it. */
static enum rc expand_list(const struct client_draft *d, unsigned how, struct sshconf_texts *list,
                           struct err *err)
{
    const struct sshconf_texts written = *list;
    *list = (struct sshconf_texts){0};
    for (size_t i = 0; i < written.n; i++) {
        const char *text = written.at[i];
        if (client_draft_expand(d, how, &text, err) != RC_OK)
            return RC_INVALID;
        if (how == EXPAND_TILDE || !client_word_is(written.at[i], "none"))
            sshconf_texts_add(list, d->arena, text);
    }
    return RC_OK;
}

/* KnownHostsCommand runs without a shell, so split it into words first and then expand the tokens
 * in each argument. */
static enum rc expand_known_hosts_command(struct client_draft *d, struct err *err)
{
    struct sshconf_setting s = {0};
    if (!d->known_hosts_command)
        return RC_OK;
    const char *line = arena_printf(d->arena, "KnownHostsCommand %s", d->known_hosts_command);
    enum rc rc = sshconf_setting_parse(slice_str(line), d->arena, &s, err);
    for (size_t i = 0; rc == RC_OK && i < s.n; i++) {
        if (i > 0)
            rc = client_draft_expand(d, EXPAND_TOKENS | EXPAND_VARIABLES | EXPAND_FOR_KEY,
                                     &s.words[i], err);
        sshconf_texts_add(&d->host.known_hosts_command, d->arena, s.words[i]);
    }
    return rc;
}

/* Expand the settings that `ssh -G` prints in expanded form. */
static enum rc expand_printed(struct client_draft *d, struct err *err)
{
    struct sshconf_host *h = &d->host;
    if (expand_user(d, err) != RC_OK ||
        client_draft_expand(d, EXPAND_PATH, &h->agent, err) != RC_OK ||
        client_draft_expand(d, EXPAND_TOKENS, &h->remote_command, err) != RC_OK ||
        expand_list(d, EXPAND_PATH, &h->user_known_hosts, err) != RC_OK ||
        expand_list(d, EXPAND_PATH, &h->revoked_host_keys, err) != RC_OK)
        return RC_INVALID;
    for (size_t i = 0; i < h->n_forwards; i++)
        if (expand_address(d, &h->forwards[i].listen, err) != RC_OK ||
            expand_address(d, &h->forwards[i].target, err) != RC_OK)
            return RC_INVALID;
    return RC_OK;
}

enum rc client_draft_expand_all(struct client_draft *d, struct err *err)
{
    struct sshconf_host *h = &d->host;
    if (h->host_key_alias)
        h->host_key_alias = client_draft_lower(d, h->host_key_alias);
    if (expand_printed(d, err) != RC_OK)
        return RC_INVALID;
    d->written = memcpy(arena_alloc(d->arena, sizeof(*h)), h, sizeof(*h));
    h->agent = agent_socket(d, h->agent);
    if (expand_list(d, EXPAND_PATH, &h->identity_files, err) != RC_OK ||
        expand_list(d, EXPAND_PATH, &h->certificate_files, err) != RC_OK ||
        expand_list(d, EXPAND_TILDE, &h->global_known_hosts, err) != RC_OK ||
        expand_known_hosts_command(d, err) != RC_OK ||
        client_draft_expand(d, EXPAND_TOKENS, &h->proxy_command, err) != RC_OK)
        return RC_INVALID;
    d->identities = h->identity_files.at;
    return client_draft_expand(d, EXPAND_TOKENS, &h->jumps, err);
}
