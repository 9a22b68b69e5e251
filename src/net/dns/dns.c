#include "net/dns/dns.h"

#include "net/io/address.h"

#include <arpa/nameser.h>
#include <errno.h>
#include <netdb.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>

static void name_servers(const struct __res_state *state, struct dns_answer *out)
{
    _Static_assert(DNS_SERVERS_MAX >= MAXNS * (IO_PEER_TEXT_MAX + 2), "all fit");
    for (int i = 0; i < state->nscount; i++) {
        char text[IO_PEER_TEXT_MAX];
        struct io_sockaddr at = {.in = state->nsaddr_list[i], .len = sizeof(at.in)};
        if (state->_u._ext.nsaddrs[i])
            at = (struct io_sockaddr){.in6 = *state->_u._ext.nsaddrs[i], .len = sizeof(at.in6)};
        io_sockaddr_text(&at, text);
        size_t n = strlen(out->servers);
        snprintf(out->servers + n, sizeof(out->servers) - n, "%s%s", n ? ", " : "", text);
    }
}

/* Return the reason why a query failed. a->bytes holds the last DNS response that was received,
 * even if the resolver rejected that response. */
static const char *why_none(struct dns_answer *a, int h_error, int errnum)
{
    const HEADER *last = (const void *)a->bytes;
    if (h_error == NO_RECOVERY && !last->qr)
        *a->servers = 0; /* the name is invalid, so no server was queried */
    if (h_error == HOST_NOT_FOUND || h_error == NO_DATA || !*a->servers)
        return DNS_NO_SUCH_HOST;
    if (last->qr)
        return last->tc ? "the DNS response is truncated, and the retry over TCP failed"
                        : "server misbehaving";
    return errnum == ETIMEDOUT ? "i/o timeout" : "connection refused, or no route";
}

void dns_query(const char *name, int type, bool search, struct dns_answer *out)
{
    struct __res_state state = {0};
    if (res_ninit(&state) != 0) {
        out->why = "/etc/resolv.conf cannot be used";
        return;
    }
    name_servers(&state, out);
    int n = (search ? res_nsearch : res_nquery)(&state, name, ns_c_in, type, out->bytes,
                                                sizeof(out->bytes));
    if (n < 0)
        out->why = why_none(out, state.res_h_errno, errno);
    else
        out->n = (size_t)n;
    const HEADER *header = (const void *)out->bytes;
    out->validated = n >= 0 && state.options & RES_TRUSTAD && header->ad;
    res_nclose(&state);
}
