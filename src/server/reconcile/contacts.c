#include "server/reconcile/contacts.h"

#include "core/base/mem.h"

#include <stdlib.h>

static struct server_contact *find_or_add(struct contacts *all, const char *url, bool seed)
{
    list_each (item, &all->v) {
        struct server_contact *c = CONTAINER_OF(item, struct server_contact, link);
        if (c->seed == seed && strcmp(c->url, url) == 0)
            return c;
    }
    struct server_contact *c = mem_alloc(sizeof(*c));
    *c = (struct server_contact){.all = all, .url = mem_strdup(url), .seed = seed};
    c->since_ns = c->heard_ns = env_now_ns(all->env);
    err_set(&c->outcome, RC_AGAIN, "no response yet");
    list_add_tail(&all->v, &c->link);
    return c;
}

const struct server_contact *contacts_poll(struct contacts *all, const char *url, bool seed)
{
    struct server_contact *c = find_or_add(all, url, seed);
    uint64_t now_ns = env_now_ns(all->env);
    if (c->used || now_ns < c->due_ns) {
        c->used = true;
        return c;
    }
    if (c->request)
        contacts_answer(c, RC_CLOSED, SLICE_LIT("the request timed out"));
    c->used = true;
    c->due_ns = now_ns + (uint64_t)CONTACTS_TIMEOUT_MS * NS_PER_MS;
    c->request = all->ask(c);
    return c;
}

void contacts_answer(struct server_contact *c, enum rc rc, struct slice text)
{
    uint64_t now_ns = env_now_ns(c->all->env);
    arena_fini(&c->arena);
    c->outcome = (struct err){0};
    if (rc != RC_OK)
        err_set(&c->outcome, rc, "%.*s", (int)text.n, (const char *)text.p);
    else if (server_report_read(text, &c->arena, &c->report) != RC_OK)
        err_set(&c->outcome, RC_MALFORMED, "the response does not come from a moat peer port");
    if (rc == RC_OK || rc == RC_NOT_FOUND)
        c->heard_ns = now_ns;
    c->due_ns = now_ns + (uint64_t)(rc == RC_OK ? CONTACTS_ASK_MS : CONTACTS_RETRY_MS) * NS_PER_MS;
    c->all->release(c->request);
    c->request = NULL;
}

static void forget(struct server_contact *c)
{
    if (c->request)
        c->all->release(c->request);
    if (c->route)
        c->all->free_route(c->route);
    list_remove(&c->link);
    arena_fini(&c->arena);
    free(c->url);
    free(c);
}

void contacts_sweep(struct contacts *all)
{
    list_each (item, &all->v) {
        struct server_contact *c = CONTAINER_OF(item, struct server_contact, link);
        if (c->used)
            c->used = false;
        else
            forget(c);
    }
}

void contacts_clear(struct contacts *all)
{
    list_each (item, &all->v)
        forget(CONTAINER_OF(item, struct server_contact, link));
}
