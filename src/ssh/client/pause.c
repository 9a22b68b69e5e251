#include "ssh/client/pause.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/metric.h"
#include "core/cli/environment.h"
#include "core/text/outbound.h"
#include "net/io/address.h"
#include "ssh/client/bastion.h"

#include <pthread.h>
#include <stdio.h>
#include <strings.h>

struct history {
    char name[ADDRESS_NAME_MAX];
    struct ssh_retry retry;
    uint64_t stamp;
    enum ssh_retry_host seen;
    struct err failure;
};

/* The limits apply to a process as a whole, which is why this table is global. */
static struct {
    pthread_mutex_t lock;
    struct history hosts[BASTION_HOSTS_MAX];
    size_t n;
    unsigned sharers;
} table; /* a mutex that is all zero is unlocked */

/* Lock the table and return the host's history. In a full table, a new host replaces the one that
 * was tried longest ago. */
static struct history *lock_history(const char *name)
{
    (void)pthread_mutex_lock(&table.lock);
    struct history *h = table.hosts;
    struct history *oldest = h;
    for (; h < table.hosts + table.n && strcasecmp(h->name, name) != 0; h++)
        oldest = h->retry.begun_ns < oldest->retry.begun_ns ? h : oldest;
    if (h < table.hosts + table.n)
        return h;
    h = table.n < ARRAY_LEN(table.hosts) ? &table.hosts[table.n++] : oldest;
    *h = (struct history){0};
    snprintf(h->name, sizeof(h->name), "%s", name);
    return h;
}

static void unlock(void)
{
    (void)pthread_mutex_unlock(&table.lock);
}

bool pause_is_exempt(void)
{
    const char *value = environment_get("MOAT_SSH_EXEMPT");
    return value && strcmp(value, "1") == 0;
}

enum ssh_retry_host pause_host_kind(const struct sshconf_host *host, enum ssh_retry_host seen)
{
    bool is_direct = !host->jump && !host->proxy_command && !host->proxy_url;
    if (pause_is_exempt() ||
        (is_direct && (io_host_is_localhost(host->hostname) || io_ip_is_own(host->hostname))))
        return SSH_HOST_EXEMPT;
    return seen;
}

struct pause pause_begin(struct env *env, const struct pause_attempt *a)
{
    const uint64_t now_ns = env_now_ns(env);
    struct history *h = lock_history(a->name);
    h->retry.host = pause_host_kind(a->host, h->seen);
    h->retry.sharers = outbound_is_host(slice_str(a->name)) ? 0 : table.sharers;
    if (h->retry.failures > 0 && a->stamp != h->stamp)
        ssh_retry_wake(&h->retry, SSH_SIGN_CHANGED, now_ns);
    struct pause p = {max_u64(ssh_retry_due_ns(&h->retry, a->share), now_ns) - now_ns, h->failure};
    if (p.ns == 0) {
        h->stamp = a->stamp;
        ssh_retry_begin(&h->retry, now_ns);
    }
    unlock();
    return p;
}

void pause_end(struct env *env, const char *name, struct link_outcome outcome,
               const struct err *failure)
{
    struct history *h = lock_history(name);
    h->seen = outcome.is_greeted ? outcome.host : h->seen;
    h->failure = failure ? *failure : (struct err){0};
    ssh_retry_end(&h->retry, outcome.result, env_now_ns(env), rng_below(env->rng, UINT32_MAX));
    unlock();
}

bool pause_is_over(struct env *env, const char *name, enum ssh_retry_share share)
{
    bool is_over = ssh_retry_due_ns(&lock_history(name)->retry, share) <= env_now_ns(env);
    unlock();
    return is_over;
}

void pause_share_address(unsigned sharers)
{
    (void)pthread_mutex_lock(&table.lock);
    table.sharers = sharers;
    unlock();
}

void pause_wake(struct env *env, const char *name, enum ssh_retry_sign sign)
{
    ssh_retry_wake(&lock_history(name)->retry, sign, env_now_ns(env));
    unlock();
}

void pause_metrics(struct buf *out)
{
    bool is_first = true;
    (void)pthread_mutex_lock(&table.lock);
    for (const struct history *h = table.hosts; h < table.hosts + table.n; h++) {
        if (h->retry.result != SSH_ATTEMPT_REFUSED || strpbrk(h->name, "\"\\\n"))
            continue;
        AUTO(mem_free_at) char *label = mem_printf("host=\"%s\"", h->name);
        if (is_first)
            metric_family(out, BASTION_REFUSED_METRIC, METRIC_GAUGE,
                          "1 for an SSH host that has refused this member's last login.");
        is_first = false;
        metric_sample(out, BASTION_REFUSED_METRIC, label, 1);
    }
    unlock();
}
