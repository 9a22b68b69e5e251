/* answer - answers of name servers, put together by hand (RFC 1035 4.1). */
#ifndef MOAT_TEST_IO_ANSWER_H
#define MOAT_TEST_IO_ANSWER_H

#include "net/dns/srv.h"

#include <string.h>

#define ANSWER_SRV   33
#define ANSWER_CNAME 5

static inline void answer_u16(struct dns_answer *a, unsigned v)
{
    a->bytes[a->n++] = (uint8_t)(v >> 8);
    a->bytes[a->n++] = (uint8_t)v;
}

static inline void answer_name(struct dns_answer *a, const char *name)
{
    while (*name) {
        size_t n = strcspn(name, ".");
        a->bytes[a->n++] = (uint8_t)n;
        memcpy(a->bytes + a->n, name, n);
        a->n += n;
        name += n + (name[n] == '.');
    }
    a->bytes[a->n++] = 0;
}

/* The header of an answer without records, and the question. */
static inline void answer_begin(struct dns_answer *a, const char *name)
{
    static const uint8_t header[12] = {0x12, 0x34, 0x85, 0x80, 0, 1};
    memcpy(a->bytes, header, sizeof(header));
    a->n = sizeof(header);
    answer_name(a, name);
    answer_u16(a, ANSWER_SRV);
    answer_u16(a, 1);
}

/* One more record, of the name that was asked for. */
static inline void answer_add(struct dns_answer *a, unsigned type, const struct srv *srv)
{
    a->bytes[7]++;
    answer_u16(a, 0xc00c);
    answer_u16(a, type);
    answer_u16(a, 1);
    answer_u16(a, 0);
    answer_u16(a, 60);
    size_t length_at = a->n;
    a->n += 2;
    if (type == ANSWER_SRV) {
        answer_u16(a, srv->priority);
        answer_u16(a, srv->weight);
        answer_u16(a, srv->port);
    }
    answer_name(a, srv->host);
    a->bytes[length_at + 1] = (uint8_t)(a->n - length_at - 2);
}

#endif
