/* announced - the peer URLs that are known from hellos and contacts, not from the member list. */
#include "core/base/mem.h"
#include "core/text/url.h"
#include "server/peer/inner.h"

#include <stdlib.h>

const char *peers_announced_urls(const struct peers *p, uint64_t id)
{
    for (size_t i = 0; i < p->announced_n; i++)
        if (p->announced[i].id == id)
            return p->announced[i].urls;
    return NULL;
}

void peers_note_announced(struct peers *p, uint64_t id, struct slice urls)
{
    size_t i = 0;
    struct err unused = {0};
    struct conf_urls parsed = {0};
    if (conf_urls_parse(urls, &parsed, &unused) != RC_OK)
        return;
    conf_urls_fini(&parsed);
    while (i < p->announced_n && p->announced[i].id != id)
        i++;
    if (i == PEERS_MAX) { /* the table is full, so evict the oldest entry */
        free(p->announced[0].urls);
        memmove(p->announced, p->announced + 1, --p->announced_n * sizeof(*p->announced));
        i--;
    }
    if (i == p->announced_n)
        p->announced[p->announced_n++] = (struct announced_peer){.id = id};
    free(p->announced[i].urls);
    p->announced[i].urls = mem_printf("%.*s", (int)urls.n, (const char *)urls.p);
    peers_review(p);
}
