/* streams_resolv - a model of libresolv's parser, which returns arbitrary records. */
#ifndef PROOFS_LIB_STREAMS_RESOLV_H
#define PROOFS_LIB_STREAMS_RESOLV_H

#include "lib/slice.h"
/* The models must come first. */
#include "net/dns/dns.h"

#include <arpa/nameser.h>
#include <resolv.h>

/* A proof may set a lower limit. The header's field has 16 bits. */
#ifndef RECORDS_MAX
#    define RECORDS_MAX UINT16_MAX
#endif

/* Return any number up to RECORDS_MAX. Constant high bits help the solver. */
static size_t any_index(void)
{
    _Static_assert((RECORDS_MAX & (RECORDS_MAX + 1)) == 0, "the limit is a bit mask");
    return ANY(size_t) & RECORDS_MAX;
}

/* The length is arbitrary, too: res_nquery reports the full length of a truncated answer. */
static const struct dns_answer *any_answer(void)
{
    struct dns_answer *a = mem_alloc(sizeof(*a));
    a->why = any_bool() ? "a reason" : NULL;
    return a;
}

int ns_initparse(const unsigned char *bytes, int n, ns_msg *m)
{
    CHECK(n >= 0 && n <= DNS_ANSWER_MAX && can_read(bytes, n));
    HAVOC(*m);
    m->_msg = bytes;
    m->_eom = bytes + n;
    m->_counts[ns_s_an] = any_index();
    return any_bool() ? 0 : -1;
}

/* libresolv checks that a record's data is within the message. Here the data is an object of its
 * own, so that any access beyond the record fails. */
static void set_any_record(ns_rr *rr)
{
    HAVOC(rr->type);
    HAVOC(rr->rdlength);
    rr->rdata = any_bytes(rr->rdlength);
}

/* The real function also advances a cursor in *m, which only libresolv uses. */
int ns_parserr(ns_msg *m, ns_sect section, int i, ns_rr *rr)
{
    CHECK(i >= 0);
    if (i >= ns_msg_count(*m, section))
        return -1;
    set_any_record(rr);
    return any_bool() ? 0 : -1;
}

/* For INDUCTION. The other members are never read. */
#define HAVOC_RECORD(rr) (HAVOC((rr).type), HAVOC((rr).rdlength), HAVOC((rr).rdata))

#endif
