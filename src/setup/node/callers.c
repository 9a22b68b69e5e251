#include "setup/node/callers.h"

#include "core/base/fd.h"
#include "core/base/ip.h"
#include "core/text/outbound.h"
#include "net/io/address.h"
#include "net/io/blocking.h"
#include "setup/command/setup.h"
#include "setup/node/host.h"
#include "setup/node/ports.h"

#include <stdio.h>
#include <stdlib.h>

#define POLL_MS           20u
#define TCP_HALF_OPEN_HEX "03" /* states in /proc/net/tcp */
#define TCP_LISTEN_HEX    "0A"

struct caller { /* a member on another machine that is expected to connect */
    const char *host;
    struct texts addresses;
    bool seen;
};

struct watch {
    const struct callers *opt;
    struct arena arena;
    struct caller *reachable;
    size_t reachable_n;
    const char *outbound; /* the host of one outbound member, or NULL */
    struct texts unknown; /* the sources of new connections that are not a member's address */
};

/* ---- The kernel's table ---- */

/* The table has an address as words in the host's byte order. */
static bool read_address(const char *hex, char out[IP_TEXT_MAX])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    uint32_t words[4] = {0};
    for (size_t i = 0; i < strlen(hex) / 8; i++) {
        char word[9] = "";
        memcpy(word, hex + 8 * i, 8);
        words[i] = (uint32_t)strtoul(word, NULL, 16);
    }
    struct slice bytes = slice_of(words, strlen(hex) / 2);
    if (slice_has_prefix(bytes, slice_of(mapped, sizeof(mapped))))
        bytes = slice_skip(bytes, sizeof(mapped));
    return ip_write(bytes, out);
}

/* Add "ADDRESS PORT" for the other end of each connection. Returns false without the table. */
static bool read_table(const struct callers *c, const char *path, struct arena *arena,
                       struct texts *out)
{
    char line[256];
    FILE *f = fopen(path, "re");
    if (!f)
        return false;
    while (fgets(line, sizeof(line), f) && out->n < TEXTS_MAX) {
        char hex[2][33];
        char port[2][5];
        char state[3];
        char local[IP_TEXT_MAX];
        char remote[IP_TEXT_MAX];
        if (sscanf(line, "%*s %32[^:]:%4s %32[^:]:%4s %2s", hex[0], port[0], hex[1], port[1],
                   state) == 5 &&
            strtoul(port[0], NULL, 16) == c->port && strcmp(state, TCP_LISTEN_HEX) != 0 &&
            strcmp(state, TCP_HALF_OPEN_HEX) != 0 && read_address(hex[0], local) &&
            read_address(hex[1], remote) && ip_is_same_host(local, c->address) &&
            !io_ip_is_own(remote))
            texts_add(out, arena, arena_printf(arena, "%s %s", remote, port[1]));
    }
    fclose(f);
    return true;
}

/* Returns false if the list may be incomplete. */
static bool list_connections(const struct callers *c, struct arena *arena, struct texts *out)
{
    const bool has_ipv4 = read_table(c, "/proc/net/tcp", arena, out);
    (void)read_table(c, "/proc/net/tcp6", arena, out);
    return has_ipv4 && out->n < TEXTS_MAX;
}

void callers_begin(struct callers *c, struct arena *arena)
{
    c->before = (struct texts){0};
    (void)list_connections(c, arena, &c->before);
}

/* ---- The members ---- */

static void add_member(struct watch *w, const char *host)
{
    if (outbound_is_host(slice_str(host)))
        w->outbound = host;
    else if (!host_is_own(host))
        w->reachable[w->reachable_n++] = (struct caller){host, host_resolve(host, &w->arena)};
}

static void note_connection(struct watch *w, const char *connection, struct arena *scratch)
{
    const char *source = arena_string(scratch, slice_before(slice_str(connection), ' '));
    bool is_member = false;
    for (size_t i = 0; i < w->reachable_n; i++)
        if (texts_contain(w->reachable[i].addresses, source))
            is_member = w->reachable[i].seen = true;
    if (!is_member && !texts_contain(w->opt->before, connection) &&
        !texts_contain(w->unknown, source))
        texts_add(&w->unknown, &w->arena, source);
}

/* Such a member is on this LAN, and has a forwarded address. Without SSH, the two servers would
 * reject each other's source addresses. */
static bool is_behind_same_nat(const struct watch *w, const struct caller *m)
{
    return w->opt->listens && host_is_private(w->opt->address) && w->unknown.n > 0 &&
           host_is_on_link(w->unknown.v[0]) && !host_is_on_link(m->addresses.v[0]);
}

/* The address of an outbound member's NAT is not known, so any unknown source counts for those
 * members. They are needed only at a private address, which may exist in one site alone. Without
 * outbound members, an unknown source is probably a member that has several addresses. */
static const char *find_missing(const struct watch *w, uint64_t *wait_ms)
{
    const struct caller *missing = NULL;
    size_t count = 0;
    bool has_seen_any = false;
    *wait_ms = CALLERS_LONG_WAIT_MS;
    for (const struct caller *m = w->reachable; m < w->reachable + w->reachable_n; m++) {
        has_seen_any = has_seen_any || m->seen;
        if (m->seen || m->addresses.n == 0)
            continue;
        count++;
        missing = m;
        if (!w->opt->waits_long && !host_is_on_link(m->addresses.v[0]))
            *wait_ms = CALLERS_WAIT_MS;
    }
    if (has_seen_any) /* the missing member may have died */
        *wait_ms = CALLERS_LONG_WAIT_MS;
    if (missing && (w->outbound || count > w->unknown.n || is_behind_same_nat(w, missing)))
        return missing->host;
    const bool needs_outbound = w->reachable_n > 0 && host_is_private(w->opt->address);
    return needs_outbound && w->unknown.n == 0 ? w->outbound : NULL;
}

/* Return a missing member that still runs, or NULL. */
static const char *confirm_missing(struct watch *w, const char *missing)
{
    while (missing && !w->opt->is_running(w->opt->arg, missing)) {
        for (struct caller *m = w->reachable; m < w->reachable + w->reachable_n; m++)
            m->seen = m->seen || m->host == missing;
        w->outbound = w->outbound == missing ? NULL : w->outbound;
        missing = find_missing(w, &(uint64_t){0});
    }
    return missing;
}

static const char *watch_connections(struct watch *w)
{
    for (const uint64_t begun_ns = blocking_now_ns();; setup_sleep_ms(POLL_MS)) {
        AUTO(arena_fini) struct arena scratch = {0};
        const uint64_t waited_ms = (blocking_now_ns() - begun_ns) / NS_PER_MS;
        struct texts connections = {0};
        uint64_t wait_ms = 0;
        if (!list_connections(w->opt, &scratch, &connections))
            return NULL;
        for (size_t i = 0; i < connections.n; i++)
            note_connection(w, connections.v[i], &scratch);
        const char *missing = find_missing(w, &wait_ms);
        if (!missing || waited_ms >= wait_ms)
            return confirm_missing(w, missing);
    }
}

/* The kernel completes the connections, and resets them when the socket is closed. */
const char *callers_await(const struct callers *c, struct texts hosts)
{
    AUTO(fd_close_at) int listener = c->listens ? ports_listen(c->address, c->port) : -1;
    if (c->listens && listener < 0)
        return NULL;
    struct watch w = {c};
    w.reachable = arena_alloc(&w.arena, (hosts.n + 1) * sizeof(*w.reachable));
    for (size_t i = 0; i < hosts.n; i++)
        add_member(&w, hosts.v[i]);
    const char *missing = watch_connections(&w);
    arena_fini(&w.arena);
    return missing;
}
