/* Remembers the address from which each member last connected, because DNS may be outdated. The
 * addresses are stored: two members that restart in turn could otherwise not find each other. They
 * are only hints, so the file is not synced, and its errors are ignored. */
#include "core/base/ip.h"
#include "core/text/url_split.h"
#include "net/io/address.h"
#include "server/peer/inner.h"

#include <stdio.h>

static size_t slot_of(const struct peers *p, uint64_t id)
{
    for (size_t i = 0; i < PEERS_MAX; i++)
        if (p->sources[i].id == id || p->sources[i].id == 0)
            return i;
    return id % PEERS_MAX;
}

void sources_load(struct peers *p)
{
    struct file *f = NULL;
    if (p->opt.sources && disk_open(p->env->disk, p->opt.sources, DISK_READ, &f, NULL) == RC_OK)
        (void)!file_pread(f, p->sources, sizeof(p->sources), 0, &(size_t){0});
    file_close(f);
}

const char *sources_find(const struct peers *p, uint64_t id)
{
    const struct peer_source *s = &p->sources[slot_of(p, id)];
    return s->id == id && !s->host[sizeof(s->host) - 1] && ip_is_address(s->host) ? s->host : NULL;
}

void peers_note_source(struct peers *p, uint64_t id, struct slice address)
{
    struct peer_source s = {.id = id};
    size_t at = slot_of(p, id);
    struct slice host = url_split_host(address).name;
    snprintf(s.host, sizeof(s.host), "%.*s", (int)host.n, (const char *)host.p);
    /* A connection from this machine may have come through a proxy. */
    if (!p->opt.sources || !ip_is_address(s.host) || io_host_is_own(s.host))
        return;
    bool moved = memcmp(&p->sources[at], &s, sizeof(s)) != 0;
    for (size_t i = 0; i < p->n; i++)
        if (sender_id(p->senders[i]) == id)
            sender_follow(p->senders[i], moved);
    p->sources[at] = s;
    struct file *f = NULL;
    if (moved && disk_open(p->env->disk, p->opt.sources, DISK_CREATE, &f, NULL) == RC_OK)
        (void)!file_pwrite(f, &s, sizeof(s), at * sizeof(s));
    file_close(f);
}
