#include "net/dns/srv.h"

#include "core/base/mem.h"
#include "core/env/env.h"
#include "net/io/loop.h"

#include <arpa/nameser.h>
#include <resolv.h>
#include <stdlib.h>
#include <string.h>

void srv_query(const char *name, struct dns_answer *out)
{
    dns_query(name, ns_t_srv, true, out);
}

/* ---- Parsing the answer ---- */

/* Return true if the name has only the characters that Go's resolver allows in a host name. */
static bool is_host(const char *name)
{
    return strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") ==
           strlen(name);
}

static bool read_record(const ns_msg *m, const ns_rr *rr, struct srv *out)
{
    const uint8_t *at = ns_rr_rdata(*rr);
    if (ns_rr_rdlen(*rr) <= 3 * NS_INT16SZ)
        return false;
    NS_GET16(out->priority, at);
    NS_GET16(out->weight, at);
    NS_GET16(out->port, at);
    return dn_expand(ns_msg_base(*m), ns_msg_end(*m), at, out->host, SRV_HOST_MAX - 1) > 0;
}

const char *srv_read(const struct dns_answer *a, struct srv **all, size_t *n)
{
    ns_msg m;
    ns_rr rr;
    *all = NULL;
    *n = 0;
    if (a->why)
        return a->why;
    if (a->n > sizeof(a->bytes) || ns_initparse(a->bytes, (int)a->n, &m) < 0)
        return DNS_MALFORMED;
    *all = mem_calloc((size_t)ns_msg_count(m, ns_s_an) + 1, sizeof(**all));
    for (int i = 0; i < ns_msg_count(m, ns_s_an); i++) {
        struct srv *srv = &(*all)[*n];
        if (ns_parserr(&m, ns_s_an, i, &rr) < 0)
            return DNS_MALFORMED;
        if (ns_rr_type(rr) != ns_t_srv)
            continue;
        if (!read_record(&m, &rr, srv))
            return DNS_MALFORMED;
        if (!is_host(srv->host))
            return "DNS response contained records which contain invalid names";
        if (!*srv->host)
            continue; /* RFC 2782: the target "." means that the service is not available */
        memcpy(srv->host + strlen(srv->host), ".", 2); /* read_record left room for the dot */
        srv->validated = a->validated;
        ++*n;
    }
    return *n ? NULL : DNS_NO_SUCH_HOST;
}

static int by_priority(const void *a, const void *b)
{
    const struct srv *x = a;
    const struct srv *y = b;
    return x->priority != y->priority ? x->priority - y->priority : x->weight - y->weight;
}

/* Sort the records by priority, and order those of equal priority by weighted random selection (RFC
 * 2782). Before the selection, records of weight 0 are placed first, which gives them a small
 * chance of being selected before the others. */
void srv_order(struct srv *all, size_t n, struct rng *rng)
{
    qsort(all, n, sizeof(*all), by_priority);
    for (size_t i = 0; i < n; i++) {
        uint64_t sum = 0;
        for (size_t k = i; k < n && all[k].priority == all[i].priority; k++)
            sum += all[k].weight;
        uint64_t at = rng_below(rng, sum + 1);
        size_t chosen = i;
        for (uint64_t seen = all[i].weight; seen < at; seen += all[chosen].weight)
            chosen++;
        const struct srv next = all[chosen];
        memmove(&all[i + 1], &all[i], (chosen - i) * sizeof(*all));
        all[i] = next;
    }
}

/* ---- Asynchronous lookup ---- */

struct srv_lookup {
    struct lookup is;
    srv_query_fn *ask;
    char *name;
    void (*found)(void *arg, const struct srv *all, size_t n, const struct err *why);
    void *arg;
    struct rng rng;
    struct srv *all;
    size_t n;
    struct err err;
};

static struct srv_lookup *srv_of(struct lookup *l)
{
    return CONTAINER_OF(l, struct srv_lookup, is);
}

static void on_ask(struct lookup *l)
{
    struct srv_lookup *s = srv_of(l);
    struct dns_answer *answer = mem_zalloc(sizeof(*answer));
    s->ask(s->name, answer);
    const char *why = srv_read(answer, &s->all, &s->n);
    if (why)
        err_set(&s->err, strcmp(why, DNS_NO_SUCH_HOST) == 0 ? RC_NOT_FOUND : RC_IO,
                "lookup %s%s%s: %s", s->name, *answer->servers ? " on " : "", answer->servers, why);
    else
        srv_order(s->all, s->n, &s->rng);
    free(answer);
}

static void on_found(struct lookup *l)
{
    struct srv_lookup *s = srv_of(l);
    bool failed = s->err.rc != RC_OK;
    s->found(s->arg, s->all, failed ? 0 : s->n, failed ? &s->err : NULL);
}

static void on_free(struct lookup *l)
{
    struct srv_lookup *s = srv_of(l);
    free(s->name);
    free(s->all);
    free(s);
}

struct lookup *lookup_srv(struct io_loop *loop, srv_query_fn *ask, const char *name,
                          void (*found)(void *arg, const struct srv *all, size_t n,
                                        const struct err *why),
                          void *arg)
{
    static const struct lookup_kind kind = {on_ask, on_found, on_free};
    struct srv_lookup *s = mem_zalloc(sizeof(*s));
    *s = (struct srv_lookup){
        .is.kind = &kind, .ask = ask, .name = mem_strdup(name), .found = found, .arg = arg};
    rng_seed(&s->rng, rng_u64(io_loop_env(loop)->rng));
    lookup_begin(loop, &s->is);
    return &s->is;
}
