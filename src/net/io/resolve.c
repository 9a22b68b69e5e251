#include "net/io/resolve.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "net/io/loop_private.h"
#include "net/io/workers.h"

#include <pthread.h>
#include <stdlib.h>

/* A limit on the number of concurrent name lookups. Quotas can be nested. A lookup starts only if
 * its own quota and all parent quotas are below their limits. */
struct quota {
    struct list link;
    struct quota *parent;
    uint64_t id;
    size_t refs; /* reference count: waiting and running lookups, and child quotas */
    unsigned running, max;
    struct list waiting;
};

/* The resolver is freed when the event loop and the last lookup thread have both ended. */
struct resolver {
    pthread_mutex_t mu;
    /* The remaining fields are protected by mu. */
    struct io_loop *loop; /* NULL after resolver_end */
    struct list quotas;   /* least recently served first */
    struct list done;
    unsigned threads;
};

static void resolver_free(struct resolver *r)
{
    pthread_mutex_destroy(&r->mu);
    free(r);
}

static struct lookup *lookup_of(struct list *item)
{
    return CONTAINER_OF(item, struct lookup, item);
}

static void quota_drop(struct quota *q)
{
    while (q && --q->refs == 0) {
        struct quota *parent = q->parent;
        list_remove(&q->link);
        free(q);
        q = parent;
    }
}

/* Find or create a quota, and return a new reference to it. Consumes the caller's reference to
 * `parent`. */
static struct quota *quota_hold(struct resolver *r, struct quota *parent, uint64_t id, unsigned max)
{
    list_each (link, &r->quotas) {
        struct quota *q = CONTAINER_OF(link, struct quota, link);
        if (q->parent == parent && q->id == id) {
            q->refs++;
            if (parent)
                parent->refs--; /* q already holds a reference to the parent */
            return q;
        }
    }
    struct quota *q = mem_alloc(sizeof(*q));
    *q = (struct quota){.parent = parent, .id = id, .refs = 1, .max = max};
    list_init(&q->waiting);
    list_add_tail(&r->quotas, &q->link);
    return q;
}

static struct quota *quota_of(struct resolver *r, struct lookup_owner owner)
{
    if (owner.is_job)
        return quota_hold(r, NULL, 2, IO_JOB_LOOKUPS_MAX);
    if (owner.group == 0)
        return quota_hold(r, NULL, 0, IO_LOOKUPS_MAX);
    struct quota *all = quota_hold(r, NULL, 1, IO_OWNED_LOOKUPS_MAX);
    struct quota *group = quota_hold(r, all, owner.group, IO_GROUP_LOOKUPS_MAX);
    return quota_hold(r, group, owner.member, IO_MEMBER_LOOKUPS_MAX);
}

/* Dequeue the quota's oldest waiting lookup and count it as running. Returns NULL if no lookup
 * waits or a limit is reached. */
static struct lookup *admit(struct resolver *r, struct quota *q)
{
    if (list_empty(&q->waiting))
        return NULL;
    for (const struct quota *up = q; up; up = up->parent)
        if (up->running == up->max)
            return NULL;
    for (struct quota *up = q; up; up = up->parent)
        up->running++;
    list_remove(&q->link);
    list_add_tail(&r->quotas, &q->link);
    return lookup_of(list_pop(&q->waiting));
}

static struct lookup *admit_next(struct resolver *r)
{
    struct lookup *l = NULL;
    for (struct list *link = r->quotas.next; !l && link != &r->quotas; link = link->next)
        l = admit(r, CONTAINER_OF(link, struct quota, link));
    return l;
}

static void finish(struct resolver *r, struct lookup *l)
{
    for (struct quota *up = l->quota; up; up = up->parent)
        up->running--;
    quota_drop(l->quota);
    l->quota = NULL;
    if (l->canceled) {
        l->kind->free(l);
        return;
    }
    list_add_tail(&r->done, &l->item);
    must(uv_async_send(&r->loop->completion) == 0);
}

static void *thread_main(void *arg)
{
    struct lookup *l = arg;
    struct resolver *r = l->resolver;
    bool last = false;
    while (l) {
        l->kind->ask(l);
        pthread_mutex_lock(&r->mu);
        finish(r, l);
        l = admit_next(r);
        last = !l && --r->threads == 0 && !r->loop;
        pthread_mutex_unlock(&r->mu);
    }
    if (last)
        resolver_free(r);
    return NULL;
}

static struct resolver *resolver_of(struct io_loop *loop)
{
    if (loop->resolver)
        return loop->resolver;
    struct resolver *r = mem_zalloc(sizeof(*r));
    must(pthread_mutex_init(&r->mu, NULL) == 0);
    r->loop = loop;
    list_init(&r->quotas);
    list_init(&r->done);
    return loop->resolver = r;
}

/* If no thread can be started, run the lookup on the event loop's thread. */
static void start_thread(struct lookup *l)
{
    pthread_t thread;
    if (io_thread_start(&thread, thread_main, l, "moat-resolve") == 0)
        pthread_detach(thread);
    else
        thread_main(l);
}

void lookup_begin(struct io_loop *loop, struct lookup *l)
{
    struct resolver *r = resolver_of(loop);
    l->resolver = r;
    pthread_mutex_lock(&r->mu);
    l->quota = quota_of(r, l->owner);
    list_add_tail(&l->quota->waiting, &l->item);
    struct lookup *admitted = admit(r, l->quota);
    r->threads += admitted != NULL;
    pthread_mutex_unlock(&r->mu);
    if (admitted)
        start_thread(admitted);
}

void lookup_cancel(struct lookup *l)
{
    struct resolver *r = l->resolver;
    pthread_mutex_lock(&r->mu);
    bool waits = !list_empty(&l->item);
    list_remove(&l->item);
    if (waits)
        quota_drop(l->quota);
    l->canceled = true; /* a running lookup is freed by its thread */
    pthread_mutex_unlock(&r->mu);
    if (waits)
        l->kind->free(l);
}

void resolver_complete(struct resolver *r)
{
    for (;;) {
        pthread_mutex_lock(&r->mu);
        struct list *item = list_pop(&r->done);
        pthread_mutex_unlock(&r->mu);
        if (!item)
            return;
        struct lookup *l = lookup_of(item);
        l->kind->found(l);
        l->kind->free(l);
    }
}

void resolver_end(struct resolver *r)
{
    pthread_mutex_lock(&r->mu);
    must(list_empty(&r->done));
    r->loop = NULL;
    bool last = r->threads == 0;
    pthread_mutex_unlock(&r->mu);
    if (last)
        resolver_free(r);
}

/* ---- Host lookups ---- */

struct host_lookup {
    struct lookup is;
    resolve_fn *resolve;
    char *host;
    char *port;
    void (*found)(void *arg, int error, struct addrinfo *all);
    void *arg;
    int error;
    struct addrinfo *all;
};

static struct host_lookup *host_of(struct lookup *l)
{
    return CONTAINER_OF(l, struct host_lookup, is);
}

static void host_ask(struct lookup *l)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct host_lookup *h = host_of(l);
    h->error = h->resolve(h->host, h->port, &hints, &h->all);
    if (h->error)
        h->all = NULL;
}

static void host_found(struct lookup *l)
{
    struct host_lookup *h = host_of(l);
    struct addrinfo *all = h->all;
    h->all = NULL;
    h->found(h->arg, h->error, all);
}

static void host_free(struct lookup *l)
{
    struct host_lookup *h = host_of(l);
    if (h->all)
        freeaddrinfo(h->all);
    free(h->host);
    free(h->port);
    free(h);
}

struct lookup *lookup_host(struct io_loop *loop, resolve_fn *resolve, const char *host,
                           const char *port,
                           void (*found)(void *arg, int error, struct addrinfo *all), void *arg)
{
    return lookup_host_for(loop, (struct lookup_owner){0}, resolve, (const char *[]){host, port},
                           found, arg);
}

struct lookup *lookup_host_for(struct io_loop *loop, struct lookup_owner owner, resolve_fn *resolve,
                               const char *const host_and_port[2],
                               void (*found)(void *arg, int error, struct addrinfo *all), void *arg)
{
    static const struct lookup_kind kind = {host_ask, host_found, host_free};
    struct host_lookup *h = mem_alloc(sizeof(*h));
    *h = (struct host_lookup){.is = {&kind, owner}, .resolve = resolve, .found = found, .arg = arg};
    h->host = host_and_port[0] ? mem_strdup(host_and_port[0]) : NULL;
    h->port = mem_strdup(host_and_port[1]);
    lookup_begin(loop, &h->is);
    return &h->is;
}
