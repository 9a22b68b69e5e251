#include "doctor/machine/machine.h"

#include <stdlib.h>

void machine_fini(struct machine *m)
{
    for (size_t i = 0; i < m->server_count; i++) {
        struct machine_server *s = &m->servers[i];
        free(s->name);
        free(s->where);
        free(s->client_urls);
        free(s->peer_urls);
        free(s->cacert);
        free(s->cert);
        free(s->key);
    }
    free(m->servers);
    *m = (struct machine){0};
}
