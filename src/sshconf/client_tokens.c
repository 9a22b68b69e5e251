/* ssh_config(5), TOKENS and ENVIRONMENT VARIABLES. */
#include "base/mem.h"
#include "base/must.h"
#include "sshconf/client_draft.h"

#include <ctype.h>
#include <limits.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define EXPANDED_MAX (128u << 10) /* bytes: Linux takes no longer argument */

char *client_draft_printf(const struct client_draft *d, const char *fmt, ...)
{
    AUTO(mem_free_at) char *text = NULL;
    va_list args;
    va_start(args, fmt);
    int n = vasprintf(&text, fmt, args);
    va_end(args);
    must(n >= 0);
    return memcpy(arena_alloc(d->arena, (size_t)n + 1), text, (size_t)n + 1);
}

const char *client_draft_hostname(const struct client_draft *d)
{
    AUTO(buf_fini) struct buf name = {0};
    for (const char *c = d->host.hostname ? d->host.hostname : "%h";
         *c && name.n < SSH_PLACE_NAME_MAX; c++) {
        bool is_token = c[0] == '%' && (c[1] == 'h' || c[1] == '%');
        c += is_token;
        if (is_token && *c == 'h')
            buf_append_str(&name, d->host.alias);
        else if (*c != '[' && *c != ']')
            buf_append(&name, c, 1);
    }
    for (size_t i = 0; i < name.n && name.p[i] != '%'; i++) /* an interface keeps its case */
        name.p[i] = (uint8_t)tolower(name.p[i]);
    buf_append_u8(&name, 0);
    return (const char *)arena_copy(d->arena, buf_slice(&name)).p;
}

static const char *local_host(const struct client_draft *d, const char *ends)
{
    char name[HOST_NAME_MAX + 1] = "";
    (void)gethostname(name, sizeof(name) - 1);
    return client_draft_printf(d, "%.*s", (int)strcspn(name, ends), name);
}

static const char *token(const struct client_draft *d, char letter)
{
    const struct sshconf_host *h = &d->host;
    switch (letter) {
    case '%':
        return "%";
    case 'd':
        return h->home;
    case 'h':
        return client_draft_hostname(d);
    case 'i':
        return client_draft_printf(d, "%u", getuid());
    case 'j':
        return h->jumps ? h->jumps : "";
    case 'k':
        return h->host_key_alias ? h->host_key_alias : h->alias;
    case 'L':
        return local_host(d, ".");
    case 'l':
        return local_host(d, "");
    case 'n':
        return h->alias;
    case 'p':
        return client_draft_printf(d, "%u", h->port ? h->port : 22);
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
    return getenv(name); /* NOLINT(concurrency-mt-unsafe): nobody sets any */
}

static const char *home_of(const struct client_draft *d, const char *user)
{
    if (!*user)
        return d->host.home;
    const struct passwd *account = getpwnam(user); /* NOLINT(concurrency-mt-unsafe): at the start */
    return account ? account->pw_dir : NULL;
}

enum rc client_draft_expand(const struct client_draft *d, bool is_path, const char **text,
                            struct err *err)
{
    AUTO(buf_fini) struct buf out = {0};
    if (!*text)
        return RC_OK;
    for (const char *c = *text; *c;) {
        const char *value = (char[]){*c, '\0'};
        const char *fault = "is no token that moat knows; write %% for a percent sign";
        int n = 1;
        if (*c == '%') {
            n = 2;
            value = token(d, c[1]);
        } else if (is_path && c == *text && *c == '~') {
            n = (int)strcspn(c, "/");
            value = home_of(d, client_draft_printf(d, "%.*s", n - 1, c + 1));
            fault = "is nobody's home";
        } else if (is_path && c[0] == '$' && c[1] == '{' && strchr(c, '}')) {
            n = (int)strcspn(c, "}") + 1;
            value = variable(client_draft_printf(d, "%.*s", n - 3, c + 2));
            fault = "is not set";
        }
        if (!value)
            return err_set(err, RC_INVALID, "in \"%s\", %.*s %s", *text, n, c, fault);
        buf_append_str(&out, value);
        if (out.n > EXPANDED_MAX)
            return err_set(err, RC_LIMIT, "\"%.40s…\" is too long", *text);
        c += n;
    }
    buf_append_u8(&out, 0);
    *text = (const char *)arena_copy(d->arena, buf_slice(&out)).p;
    return RC_OK;
}

static enum rc expand_place(const struct client_draft *d, struct ssh_place *p, struct err *err)
{
    const char *path = p->name;
    if (!p->is_path)
        return RC_OK;
    enum rc rc = client_draft_expand(d, true, &path, err);
    if (rc == RC_OK && !ssh_place_set(slice_str(path), 0, true, p))
        return err_set(err, RC_INVALID, "no socket can have the path %s", path);
    return rc;
}

static enum rc expand_agent(struct client_draft *d, struct err *err)
{
    const char *agent = d->host.agent;
    if (!agent || (strcmp(agent, "SSH_AUTH_SOCK") != 0 && (agent[0] != '$' || agent[1] == '{')))
        return client_draft_expand(d, true, &d->host.agent, err);
    agent = variable(agent + (agent[0] == '$'));
    d->host.agent = agent && *agent ? client_draft_printf(d, "%s", agent) : NULL;
    return RC_OK;
}

enum rc client_draft_expand_all(struct client_draft *d, struct err *err)
{
    struct sshconf_host *h = &d->host;
    struct sshconf_texts *lists[] = {&h->identity_files, &h->certificate_files,
                                     &h->user_known_hosts, &h->global_known_hosts};
    const char **texts[] = {&h->revoked_host_keys, &h->proxy_command, &h->remote_command,
                            &h->jumps};
    enum rc rc = expand_agent(d, err);
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        for (size_t j = 0; rc == RC_OK && j < lists[i]->n; j++)
            rc = client_draft_expand(d, true, &lists[i]->at[j], err);
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(texts); i++)
        rc = client_draft_expand(d, texts[i] == &h->revoked_host_keys, texts[i], err);
    for (size_t i = 0; rc == RC_OK && i < h->n_forwards; i++) {
        rc = expand_place(d, &h->forwards[i].listen, err);
        if (rc == RC_OK)
            rc = expand_place(d, &h->forwards[i].target, err);
    }
    h->hostname = client_draft_hostname(d);
    return rc;
}
