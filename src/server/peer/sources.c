/* Remembers the address from which each member last connected, because DNS may be outdated.
 *
 * The addresses are stored (docs/internals/formats/peer.md), or two members that restart in turn
 * could not find each other. They are only hints, so the file is not synced, and its errors are
 * ignored. */
#include "core/base/ip.h"
#include "server/peer/inner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ID_BYTES   17u /* "MEMBER " */
#define LINE_BYTES (ID_BYTES + PEER_SOURCE_MAX + 1u)

/* When the table is full, a new member takes the slot of another one. */
static size_t slot_of(const struct peers *p, uint64_t id)
{
    for (size_t i = 0; i < PEERS_MAX; i++)
        if (p->sources[i].id == id || p->sources[i].id == 0)
            return i;
    return id % PEERS_MAX;
}

void sources_load(struct peers *p)
{
    struct file *f;
    if (!p->opt.sources || disk_open(p->env->disk, p->opt.sources, DISK_READ, &f, NULL) != RC_OK)
        return;
    for (size_t i = 0; i < PEERS_MAX; i++) {
        char line[LINE_BYTES + 1] = "";
        size_t got;
        if (file_pread(f, line, LINE_BYTES, i * LINE_BYTES, &got) != RC_OK || got < LINE_BYTES)
            break;
        const char *ip = line + ID_BYTES;
        p->sources[i].id = strtoull(line, NULL, 16);
        snprintf(p->sources[i].ip, sizeof(p->sources[i].ip), "%.*s", (int)strcspn(ip, " "), ip);
    }
    file_close(f);
}

const char *peers_source(const struct peers *p, uint64_t id)
{
    const struct peer_source *s = &p->sources[slot_of(p, id)];
    return s->id == id && ip_is_address(s->ip) ? s->ip : NULL;
}

void sources_store(struct peers *p, const struct peer_source *s)
{
    char line[LINE_BYTES + 1];
    struct file *f = NULL;
    size_t slot = slot_of(p, s->id);
    p->sources[slot] = *s;
    snprintf(line, sizeof(line), "%016" PRIx64 " %-*s\n", s->id, (int)PEER_SOURCE_MAX, s->ip);
    if (disk_open(p->env->disk, p->opt.sources, DISK_CREATE, &f, NULL) == RC_OK)
        (void)!file_pwrite(f, line, LINE_BYTES, slot * LINE_BYTES);
    file_close(f);
}
