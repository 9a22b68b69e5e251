/* Objects start in the order of the queue, and the oldest may always start, so the limits cannot
 * cause a deadlock. */
#include "backup/store/prefetch.h"

#include "backup/store/inner.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define DIRECTORY_THREADS 4u /* a disk has less latency to hide than a bucket */

struct item {
    struct item *next;
    size_t number;
    size_t size;
    struct store_read read;
    bool done;
    enum rc rc;
    char *why; /* the message of a failure */
    struct buf bytes;
    char name[];
};

struct reader {
    struct backup_prefetch *prefetch;
    struct backup_store *store;
    pthread_t thread;
};

struct backup_prefetch {
    struct backup_store *store;
    struct reader readers[BACKUP_PREFETCH_THREADS];
    size_t reader_count;
    size_t added;
    size_t pending;
    backup_prefetch_check *check;
    const void *check_arg;
    int done_fd; /* an eventfd that a reader signals when it has finished the oldest item */

    pthread_mutex_t lock; /* protects the fields below, and `next` and `done` of the items */
    pthread_cond_t work;
    struct item *oldest;
    struct item *newest;
    struct item *unstarted; /* the first item that no reader has taken */
    size_t started_count;
    size_t started_bytes;
    bool stopping;
};

static bool may_start(const struct backup_prefetch *p)
{
    if (!p->unstarted || p->started_count == 0)
        return p->unstarted;
    return p->started_count < BACKUP_PREFETCH_OBJECTS_MAX &&
           p->started_bytes + p->unstarted->size <= BACKUP_PREFETCH_BYTES_MAX;
}

static void read_item(const struct reader *r, struct item *item)
{
    const struct backup_prefetch *p = r->prefetch;
    struct err err = {0};
    item->rc = store_read(r->store, &item->read, &item->bytes, &err);
    if (item->rc == RC_OK && p->check)
        item->rc = p->check(p->check_arg, item->number, buf_slice(&item->bytes), &err);
    if (item->rc != RC_OK)
        item->why = mem_strdup(err.text);
}

static void *reader_run(void *arg)
{
    struct reader *r = arg;
    struct backup_prefetch *p = r->prefetch;
    pthread_mutex_lock(&p->lock);
    while (!p->stopping) {
        if (!may_start(p)) {
            pthread_cond_wait(&p->work, &p->lock);
            continue;
        }
        struct item *item = p->unstarted;
        p->unstarted = item->next;
        p->started_count++;
        p->started_bytes += item->size;
        if (may_start(p))
            pthread_cond_signal(&p->work);
        pthread_mutex_unlock(&p->lock);
        read_item(r, item);
        pthread_mutex_lock(&p->lock);
        item->done = true;
        if (item == p->oldest)
            (void)eventfd_write(p->done_fd, 1);
    }
    pthread_mutex_unlock(&p->lock);
    return NULL;
}

static enum rc add_reader(struct backup_prefetch *p, struct err *err)
{
    struct reader *r = &p->readers[p->reader_count];
    r->prefetch = p;
    enum rc rc = backup_store_clone(p->store, &r->store, err);
    if (rc != RC_OK)
        return rc;
    /* Signals are for the caller's thread. */
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&r->thread, NULL, reader_run, r);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error) {
        backup_store_close(r->store);
        return err_set(err, RC_IO, "cannot start a thread to read %s: %s", p->store->url,
                       strerrordesc_np(error));
    }
    (void)pthread_setname_np(r->thread, "prefetch");
    p->reader_count++;
    return RC_OK;
}

enum rc backup_prefetch_new(struct backup_store *store, struct backup_prefetch **out,
                            struct err *err)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fd < 0)
        return err_set(err, RC_NO_FDS, "cannot read %s: %s", store->url, strerrordesc_np(errno));
    struct backup_prefetch *p = mem_alloc(sizeof(*p));
    *p = (struct backup_prefetch){.store = store, .done_fd = fd};
    must(pthread_mutex_init(&p->lock, NULL) == 0 && pthread_cond_init(&p->work, NULL) == 0);
    enum rc rc = add_reader(p, err);
    if (rc == RC_OK)
        *out = p;
    else
        backup_prefetch_free(p);
    return rc;
}

static void item_free(struct item *item)
{
    buf_fini(&item->bytes);
    free(item->why);
    free(item);
}

void backup_prefetch_free(struct backup_prefetch *p)
{
    if (!p)
        return;
    pthread_mutex_lock(&p->lock);
    p->stopping = true;
    pthread_cond_broadcast(&p->work);
    pthread_mutex_unlock(&p->lock);
    for (size_t i = 0; i < p->reader_count; i++)
        backup_store_cancel(p->readers[i].store);
    for (size_t i = 0; i < p->reader_count; i++) {
        pthread_join(p->readers[i].thread, NULL);
        backup_store_close(p->readers[i].store);
    }
    for (struct item *item; (item = p->oldest);) {
        p->oldest = item->next;
        item_free(item);
    }
    pthread_cond_destroy(&p->work);
    pthread_mutex_destroy(&p->lock);
    close(p->done_fd);
    free(p);
}

void backup_prefetch_set_check(struct backup_prefetch *p, backup_prefetch_check *check,
                               const void *arg)
{
    must(p->added == 0);
    p->check = check;
    p->check_arg = arg;
}

void backup_prefetch_add(struct backup_prefetch *p, const char *name, size_t size, size_t size_max)
{
    size_t name_size = strlen(name) + 1;
    struct item *item = mem_zalloc(sizeof(*item) + name_size);
    item->size = size < BACKUP_PREFETCH_BYTES_MAX ? size : BACKUP_PREFETCH_BYTES_MAX;
    item->number = p->added++;
    item->read = (struct store_read){memcpy(item->name, name, name_size), size_max, false};

    pthread_mutex_lock(&p->lock);
    *(p->oldest ? &p->newest->next : &p->oldest) = item;
    p->newest = item;
    if (!p->unstarted)
        p->unstarted = item;
    if (may_start(p))
        pthread_cond_signal(&p->work);
    pthread_mutex_unlock(&p->lock);

    size_t readers_max = p->store->directory ? DIRECTORY_THREADS : BACKUP_PREFETCH_THREADS;
    if (++p->pending > p->reader_count && p->reader_count < readers_max)
        (void)add_reader(p, NULL); /* fewer readers are only slower */
}

/* Remove and return the oldest item if it has been read. */
static struct item *take_oldest(struct backup_prefetch *p)
{
    pthread_mutex_lock(&p->lock);
    struct item *item = p->oldest->done ? p->oldest : NULL;
    if (item) {
        p->oldest = item->next;
        p->started_count--;
        p->started_bytes -= item->size;
        p->pending--;
        if (may_start(p))
            pthread_cond_signal(&p->work);
    }
    pthread_mutex_unlock(&p->lock);
    return item;
}

enum rc backup_prefetch_next(struct backup_prefetch *p, struct buf *out, struct err *err)
{
    if (p->pending == 0)
        return RC_END;
    struct item *item = NULL;
    while (!p->store->canceled && !(item = take_oldest(p))) {
        struct pollfd fds[] = {{.fd = p->done_fd, .events = POLLIN},
                               {.fd = p->store->cancel_fd, .events = POLLIN}};
        eventfd_t count = 0;
        (void)poll(fds, ARRAY_LEN(fds), -1);
        (void)eventfd_read(p->done_fd, &count);
    }
    if (!item)
        return err_set(err, RC_CANCELED, "access to %s was canceled", p->store->url);
    enum rc rc = item->rc;
    if (rc == RC_OK) {
        buf_fini(out);
        *out = item->bytes;
        item->bytes = (struct buf){0};
    } else {
        err_set(err, rc, "%s", item->why);
    }
    item_free(item);
    return rc;
}
