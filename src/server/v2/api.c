#include "server/v2/api.h"

#include "core/base/must.h"
#include "server/v2/rights.h"
#include "server/v2/stream.h"

static struct v2_api *v2_of(struct api_hooks *h)
{
    return CONTAINER_OF(h, struct v2_api, hooks);
}

/* Reauthorize the watches now, so that a watcher that has lost its permission does not see the next
 * entry's event. */
static void on_applied(struct api_hooks *h)
{
    if (v2_rights_changed(v2_of(h)))
        v2_streams_reauthorize(v2_of(h));
}

static void on_leader_changed(struct api_hooks *h)
{
    v2_of(h)->caught_up = false;
}

static void on_stopping(struct api_hooks *h)
{
    v2_streams_end(v2_of(h));
}

static bool before_auth_enable(struct api_hooks *h, struct v2_request *write)
{
    return v2_rights_lapsed(v2_of(h)->api, write);
}

void v2_api_init(struct v2_api *v2, struct api *api, unsigned listeners)
{
    *v2 = (struct v2_api){.api = api,
                          .hooks = {.applied = on_applied,
                                    .leader_changed = on_leader_changed,
                                    .stopping = on_stopping,
                                    .before_auth_enable = before_auth_enable},
                          .listeners = listeners};
    list_init(&v2->streams);
    list_init(&v2->changes.waiting);
    api_set_hooks(api, &v2->hooks);
}

void v2_api_fini(struct v2_api *v2)
{
    must(list_empty(&v2->streams));
    v2_logins_free(v2);
}
