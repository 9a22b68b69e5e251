#include "net/dns/sshfp.h"

#include "core/base/mem.h"
#include "core/base/rd.h"

#include <arpa/nameser.h>
#include <stdlib.h>

enum { BY_SHA1 = 1, BY_SHA256, HASHES };

enum sshfp_finding sshfp_compare(const struct dns_answer *a, const struct sshfp_key *key)
{
    const struct slice ours[HASHES] = {
        [BY_SHA1] = {key->sha1, sizeof(key->sha1)},
        [BY_SHA256] = {key->sha256, sizeof(key->sha256)},
    };
    enum sshfp_finding by[HASHES] = {SSHFP_NONE};
    enum sshfp_finding otherwise = SSHFP_NONE;
    ns_msg m;
    ns_rr rr;
    if (a->why || a->n > sizeof(a->bytes) || ns_initparse(a->bytes, (int)a->n, &m) < 0)
        return SSHFP_NONE;
    for (int i = 0; i < ns_msg_count(m, ns_s_an); i++) {
        if (ns_parserr(&m, ns_s_an, i, &rr) < 0)
            return SSHFP_NONE;
        struct rd r = {.in = {ns_rr_rdata(rr), ns_rr_rdlen(rr)}};
        unsigned algorithm = rd_u8(&r);
        unsigned hash = rd_u8(&r);
        if (ns_rr_type(rr) != ns_t_sshfp || hash < BY_SHA1 || hash >= HASHES)
            continue;
        otherwise = SSHFP_MISMATCH;
        if (algorithm == key->algorithm && by[hash] != SSHFP_MATCH)
            by[hash] = slice_eq(r.in, ours[hash]) ? SSHFP_MATCH : SSHFP_MISMATCH;
    }
    if (by[BY_SHA256] != SSHFP_NONE) /* RFC 6594 4.1: SHA-256 records override SHA-1 records */
        return by[BY_SHA256];
    return by[BY_SHA1] != SSHFP_NONE ? by[BY_SHA1] : otherwise;
}

struct sshfp_lookup {
    struct lookup is;
    char *host;
    void (*found)(void *arg, const struct dns_answer *a);
    void *arg;
    struct dns_answer answer;
};

static struct sshfp_lookup *sshfp_lookup_of(struct lookup *l)
{
    return CONTAINER_OF(l, struct sshfp_lookup, is);
}

static void on_ask(struct lookup *l)
{
    dns_query(sshfp_lookup_of(l)->host, ns_t_sshfp, false, &sshfp_lookup_of(l)->answer);
}

static void on_found(struct lookup *l)
{
    sshfp_lookup_of(l)->found(sshfp_lookup_of(l)->arg, &sshfp_lookup_of(l)->answer);
}

static void on_free(struct lookup *l)
{
    free(sshfp_lookup_of(l)->host);
    free(sshfp_lookup_of(l));
}

struct lookup *lookup_sshfp(struct io_loop *loop, const char *host,
                            void (*found)(void *arg, const struct dns_answer *a), void *arg)
{
    static const struct lookup_kind kind = {on_ask, on_found, on_free};
    struct sshfp_lookup *s = mem_zalloc(sizeof(*s));
    s->is.kind = &kind;
    s->host = mem_strdup(host);
    s->found = found;
    s->arg = arg;
    lookup_begin(loop, &s->is);
    return &s->is;
}
