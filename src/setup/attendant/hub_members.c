#include "setup/attendant/hub_members.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/text/no_proxy.h"
#include "core/text/outbound.h"
#include "setup/attendant/inner.h"
#include "setup/profile/renew.h"
#include "ssh/enrol/store.h"

#include <stdio.h>
#include <unistd.h>

#define SIGNAL_FILE "members-changed" /* in the CA directory; moat-renew.path watches it */
/* An update is repeated, because systemd ignores the file during a renewal, and because the hub's
 * disk may be full. The pause doubles. */
#define REPEAT_MS_MIN 4000u
#define REPEAT_MS_MAX 86400000u

static void add_url(struct texts *addresses, struct slice url, struct arena *arena)
{
    if (!profile_endpoint_valid(url) || addresses->n == ENROL_REACH_MAX)
        return;
    const char *address = arena_string(arena, slice_skip(url, strlen("https://")));
    if (enrol_address_parse(address, &(struct address){0}) && !texts_contain(*addresses, address))
        texts_add(addresses, arena, address);
}

static bool is_local(const char *address)
{
    struct address a;
    return enrol_address_parse(address, &a) &&
           no_proxy_matches(SLICE_LIT("localhost,127.0.0.0/8,0.0.0.0,::/127,::ffff:0:0/96"), a.name,
                            a.port);
}

/* At the hub, a member's loopback address leads to a device or to a service of the hub's machine.
 * It is therefore granted only to a client that already uses loopback. */
static struct texts addresses_for(const struct enrol_record *r, struct texts all,
                                  struct arena *arena)
{
    struct texts remote = {0};
    for (size_t i = 0; i < r->reach.n; i++)
        if (is_local(r->reach.v[i]))
            return all;
    for (size_t i = 0; i < all.n; i++)
        if (!is_local(all.v[i]))
            texts_add(&remote, arena, all.v[i]);
    return remote;
}

/* A record without a cluster belongs to the one whose members it reaches. */
static enum rc update_hub(const char *dir, const char *cluster, struct texts all, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" ENROL_DIR, dir);
    AUTO(enrol_store_close) struct enrol_store store = {.dir = -1};
    enum rc rc = enrol_store_open(&store, path, err);
    bool changed = false;
    for (size_t i = 0; rc == RC_OK && i < store.records.n; i++) {
        struct enrol_record *r = &store.records.v[i];
        struct texts addresses = addresses_for(r, all, &store.records.arena);
        size_t common = 0;
        for (size_t k = 0; k < r->reach.n; k++)
            common += texts_contain(addresses, r->reach.v[k]);
        if (addresses.n == 0 || !*r->invitation ||
            (*r->cluster ? strcmp(r->cluster, cluster) != 0 : common == 0))
            continue;
        changed |= !*r->cluster || common != r->reach.n || common != addresses.n;
        r->cluster = cluster;
        r->reach = addresses;
    }
    return changed ? enrol_store_save(&store, err) : rc;
}

const char *hub_members_dir(void)
{
    return ENROL_SYSTEM_HUB "/" ENROL_DIR;
}

bool hub_members_has_clients(void)
{
    AUTO(enrol_store_close) struct enrol_store store = {.dir = -1};
    (void)!enrol_store_open(&store, hub_members_dir(), NULL);
    for (size_t i = 0; i < store.records.n; i++)
        if (*store.records.v[i].invitation)
            return true;
    return false;
}

void hub_members_ask(struct buf *urls)
{
    AUTO(profile_fini) struct profile p = {0};
    if (profile_read(&p, NULL, NULL) != RC_OK)
        return;
    struct url_list list = renew_ask_members(&p, RENEW_TIMEOUT_MS, &p.arena);
    for (size_t i = 0; i < list.n; i++) {
        if (outbound_is_url(list.v[i])) {
            i++; /* the member's LAN address follows, which may be a stranger's at the hub */
            continue;
        }
        buf_append_slice(urls, list.v[i]);
        buf_append_u8(urls, '\n');
    }
}

void hub_members_store(struct slice urls)
{
    AUTO(profile_fini) struct profile p = {0};
    struct texts addresses = {0};
    struct err why = {0};
    if (profile_read(&p, NULL, NULL) != RC_OK)
        return;
    while (urls.n > 0)
        add_url(&addresses, slice_take_until(&urls, '\n'), &p.arena);
    if (update_hub(ENROL_SYSTEM_HUB, p.settings.cluster, addresses, &why) != RC_OK)
        fprintf(stderr, "moat: cannot update the members' addresses at the hub: %s\n", why.text);
}

void hub_members_renew(void)
{
    AUTO(buf_fini) struct buf urls = {0};
    if (!hub_members_has_clients())
        return;
    hub_members_ask(&urls);
    hub_members_store(buf_slice(&urls));
}

/* ---- In the attendant ---- */

static void add_hub(struct turn *t, struct texts *hubs, const char *hub_key)
{
    const char *dir = strchr(hub_key, '/');
    if (dir && !texts_contain(*hubs, dir))
        texts_add(hubs, &t->calls.arena, dir);
}

/* The CA's account can store any path, so root uses its own rights only for the default hub. */
static enum rc update_or_signal(struct turn *t, const char *dir, struct texts addresses,
                                struct err *err)
{
    if (strcmp(dir, ENROL_SYSTEM_HUB) != 0)
        return update_hub(dir, t->cluster.id, addresses, err);
    if (getuid() != 0)
        return atomic_file_write(turn_printf(t, "%s/" SIGNAL_FILE, t->a->opt.dir), SLICE_LIT(""),
                                 ATOMIC_FILE_SECRET, err);
    CA_CALLER_SCOPE;
    return update_hub(dir, t->cluster.id, addresses, err);
}

void hub_members_attend(struct turn *t)
{
    struct attendant *a = t->a;
    struct texts addresses = {0};
    struct texts hubs = {0};
    uint64_t seen = FNV_SEED;
    for (size_t i = 0; i < t->members.members_n; i++) {
        const struct pb_member *m = &t->members.members[i];
        if (outbound_in_urls(m->peer_urls, m->peer_urls_n))
            continue;
        for (size_t k = 0; k < m->client_urls_n; k++)
            add_url(&addresses, m->client_urls[k], &t->calls.arena);
    }
    for (size_t i = 0; i < addresses.n; i++)
        seen = fnv_hash(seen, slice_str(addresses.v[i]));
    for (size_t i = 0; i < a->known.n; i++) {
        seen = fnv_hash(seen, slice_str(a->known.v[i].hub_key));
        add_hub(t, &hubs, a->known.v[i].hub_key);
    }
    if (seen != a->hubs_seen)
        backoff_reset(&a->hubs_backoff);
    else if (blocking_now_ns() < a->hubs_due_ns)
        return;
    a->hubs_seen = seen;
    a->hubs_due_ns =
        blocking_deadline(backoff_next(&a->hubs_backoff, REPEAT_MS_MIN, REPEAT_MS_MAX));
    struct ca_dir ca;
    if (turn_read_ca(t, &ca) == RC_OK) { /* a restored CA has no invitations */
        const struct machines all = machines_list(&ca, &t->calls.arena);
        for (size_t i = 0; i < all.n; i++)
            add_hub(t, &hubs, all.v[i].revoked ? "" : all.v[i].hub_key);
    }
    ca_close(&ca);
    for (size_t i = 0; i < hubs.n; i++) {
        struct err why = {0};
        if (update_or_signal(t, hubs.v[i], addresses, &why) != RC_OK)
            turn_report(t,
                        "warning: cannot update the members' addresses at the hub: %s. After a "
                        "change of members, run for each client: moat hub invite NAME --state-dir "
                        "%s --reach HOST:PORT,...",
                        why.text, hubs.v[i]);
    }
}
