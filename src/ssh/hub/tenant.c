/* Keeps track of accounts and tenants. An account holds the data that the privileged helper last
 * sent for a system user. A tenant is one key in one account, with its resource usage and
 * limits. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"

#include <stdio.h>
#include <stdlib.h>

/* Up to this many accounts stay loaded even while unused. Their files are then parsed, and their
 * warnings logged, once per change instead of at every login. */
#define ACCOUNTS_KEPT 128u

struct account *account_find(const struct hub *hub, const char *name)
{
    uint64_t hash = map_hash(&hub->accounts, slice_str(name));
    for (struct map_node *n = map_find(&hub->accounts, hash); n; n = map_find_next(n))
        if (strcmp(CONTAINER_OF(n, struct account, node)->name, name) == 0)
            return CONTAINER_OF(n, struct account, node);
    return NULL;
}

struct account *account_hold(struct hub *hub, const char *name)
{
    struct account *a = account_find(hub, name);
    if (!a) {
        a = mem_alloc(sizeof(*a));
        *a = (struct account){.hub = hub, .name = mem_strdup(name)};
        list_init(&a->clients);
        list_init(&a->endpoints);
        list_init(&a->jobs);
        ssh_share_init(&a->share, hub->env);
        a->io = io_share_new(hub->loop);
        map_add(&hub->accounts, &a->node, map_hash(&hub->accounts, slice_str(name)));
    }
    a->refs++;
    return a;
}

static void account_free(struct account *a)
{
    monitor_forget(a->hub->monitor, a->name);
    map_remove(&a->hub->accounts, &a->node);
    account_reload_done(a);
    ssh_share_fini(&a->share);
    io_share_drop(a->io);
    permit_keys_free(a->keys);
    permit_account_fini(&a->entry);
    free(a->name);
    free(a);
}

void account_drop(struct account *a)
{
    if (a && --a->refs == 0 && (!a->keys || a->hub->accounts.n > ACCOUNTS_KEPT))
        account_free(a);
}

enum job_next account_authorize_where(const struct account *a, struct slice blob)
{
    return !a->keys || permit_login_is_quick(a->keys, blob) ? JOB_RUN_HERE : JOB_RUN_ON_THREAD;
}

enum rc account_authorize(const struct account *a, struct permit_attempt attempt,
                          struct permit_login *out, struct permit_refusal *refusal)
{
    if (!a->keys)
        return err_set(&refusal->why, RC_NOT_FOUND,
                       "the hub does not accept logins to this account");
    return permit_login_authorize(a->keys, &attempt, out, refusal);
}

void tenant_limit(struct tenant *t)
{
    t->limits = permit_policy_limits(&t->account->hub->config.policy, t->account->name, t->key);
    t->rate.bytes_per_s = t->limits.bandwidth;
}

static void report_reloads(struct hub *hub)
{
    for (; hub->reloads_due > 0 && hub->stale_accounts == 0 && !hub->stopping; hub->reloads_due--) {
        hub->counts.reloads++;
        HUB_INFO(&hub->log, "Configuration reloaded.");
    }
}

void accounts_reload(struct hub *hub)
{
    hub->stale_accounts = 0;
    for (struct map_node *n = NULL; (n = map_after(&hub->accounts, n));) {
        struct account *a = CONTAINER_OF(n, struct account, node);
        a->is_stale = a->keys != NULL;
        hub->stale_accounts += a->is_stale;
    }
    hub->reloads_due++;
    report_reloads(hub);
}

void account_reload_done(struct account *a)
{
    a->hub->stale_accounts -= a->is_stale;
    a->is_stale = false;
    report_reloads(a->hub);
}

bool accounts_expect(void *hub, const struct permit_login *login, const struct address *name)
{
    const struct account *a = account_find(hub, login->account);
    return a && a->keys && permit_keys_expect(a->keys, name);
}

bool accounts_reserve(void *hub, const struct permit_login *login, const struct address *name)
{
    const struct account *a = account_find(hub, login->account);
    return a && a->keys && permit_keys_reserve(a->keys, name);
}

void accounts_close(struct hub *hub)
{
    for (struct map_node *n; (n = map_after(&hub->accounts, NULL));)
        account_free(CONTAINER_OF(n, struct account, node));
    map_fini(&hub->accounts);
    map_fini(&hub->tenants);
}

struct tenant *tenant_hold(struct hub *hub, const char *account, const char *key)
{
    uint64_t hash = map_hash(&hub->tenants, slice_str(key));
    for (struct map_node *n = map_find(&hub->tenants, hash); n; n = map_find_next(n)) {
        struct tenant *t = CONTAINER_OF(n, struct tenant, node);
        if (strcmp(t->key, key) == 0 && strcmp(t->account->name, account) == 0) {
            t->refs++;
            return t;
        }
    }
    struct tenant *t = mem_alloc(sizeof(*t));
    *t = (struct tenant){.account = account_hold(hub, account), .refs = 1};
    snprintf(t->key, sizeof(t->key), "%s", key);
    list_init(&t->spare);
    list_init(&t->credentials);
    tenant_limit(t);
    map_add(&hub->tenants, &t->node, hash);
    return t;
}

void tenant_drop(struct tenant *t)
{
    if (!t || --t->refs > 0)
        return;
    map_remove(&t->account->hub->tenants, &t->node);
    account_drop(t->account);
    free(t->comment);
    free(t->duplicate);
    free(t);
}

void tenant_set_comment(struct tenant *t, const struct permit_login *login)
{
    free(t->comment);
    t->comment = login->comment ? mem_strdup(login->comment) : NULL;
}

enum rc tenant_has_room(const struct tenant *t, enum tenant_resource resource, struct err *err)
{
    const struct {
        const char *name;
        uint32_t n, max;
    } kinds[] = {
        [TENANT_SESSION] = {"sessions", t->sessions, t->limits.sessions},
        [TENANT_CHANNEL] = {"channels", t->channels, t->limits.channels},
        [TENANT_NAME] = {"endpoints", t->names,
                         t->limits.endpoints ? t->limits.endpoints : HUB_NAMES_MAX},
    };
    if (kinds[resource].max > 0 && kinds[resource].n >= kinds[resource].max)
        return err_set(err, RC_LIMIT,
                       "the key has reached its limit of %u %s; raise \"%s:\" under \"limits:\" in "
                       "the hub's policy",
                       kinds[resource].max, kinds[resource].name, kinds[resource].name);
    if (t->sessions + t->sockets >= t->account->hub->descriptors_max * HUB_SOCKETS_PART / 100)
        return err_set(err, RC_LIMIT,
                       "the connections of this SSH key use all the file descriptors that the hub "
                       "allows one key; raise the hub's open file limit (ulimit -n, LimitNOFILE=)");
    return RC_OK;
}
