/* SRV records in a DNS answer. libresolv is assumed to be correct.
 *
 * One record is proved for all inputs, and the list for up to 63 records with any contents. With
 * more records, the solver spends too long multiplying indexes by the size of a struct srv. */
#define RECORDS_MAX 63

#include "lib/streams_resolv.h"

#include "net/dns/srv.h"

/* The longest name that leaves room for the final dot. */
#define HOST_LENGTH_MAX (SRV_HOST_MAX - 2)

/* The records are arbitrary from the start. As bytes, they cost the solver less than as structs. */
#define mem_calloc(count, size) ((void *)any_bytes((count) * (size)))

/* srv_order's last loop stays among the records of one priority only because of their weights.
 * TOTAL(k) is the sum of the weights from the current record up to record k, exclusively. The
 * proof assumes only this definition, at the indexes where it needs it. */
uint64_t __CPROVER_uninterpreted_total(size_t k);
#define TOTAL(k)        __CPROVER_uninterpreted_total(k)
#define DEFINE_TOTAL(k) ASSUME((k) >= n || TOTAL((k) + 1) == TOTAL(k) + all[k].weight)
static size_t group_end; /* the value of k after the loop that adds the weights */

#define LOOP_srv_read_1                                                                            \
    INDUCTION(i >= 0 && i <= ns_msg_count(m, ns_s_an) && *n <= (size_t)i, HAVOC(i),                \
              *n = any_index(), HAVOC_RECORD(rr), __CPROVER_havoc_object(*all))
#define LOOP_srv_order_1                                                                           \
    INDUCTION(i <= n, i = any_index(), HAVOC(group_end), __CPROVER_havoc_object(all),              \
              ASSUME(TOTAL(i) == 0), DEFINE_TOTAL(i))
#define LOOP_srv_order_2                                                                           \
    INDUCTION(i <= k && k <= n && sum == TOTAL(k) && sum <= k << 16, group_end = k = any_index(),  \
              HAVOC(sum), DEFINE_TOTAL(k))
#define LOOP_srv_order_3                                                                           \
    INDUCTION(i <= chosen && chosen < group_end && seen == TOTAL(chosen + 1),                      \
              chosen = any_index(), HAVOC(seen), DEFINE_TOTAL(chosen + 1))

#include "net/dns/srv.c"

/* The name is terminated within `size` bytes. The model puts the NUL into the last of them. */
int dn_expand(const unsigned char *message, const unsigned char *end, const unsigned char *name,
              char *out, int size)
{
    CHECK(can_read(message, end - message) && can_read(name, 1) && size > 0);
    print_anything(out, size);
    return ANY(int);
}

bool stub_read_record(const ns_msg *m, const ns_rr *rr, struct srv *out)
{
    CHECK(can_read(m->_msg, m->_eom - m->_msg) && can_read(rr->rdata, rr->rdlength));
    CHECK(can_write(out, sizeof(*out)));
    return out->host[HOST_LENGTH_MAX] == '\0' && any_bool();
}

/* strlen and strspn for the host in a struct srv. */
size_t stub_strlen(const char *host)
{
    CHECK(host[HOST_LENGTH_MAX] == '\0');
    return any_up_to(HOST_LENGTH_MAX);
}

size_t strspn(const char *host, const char *set)
{
    return stub_strlen(host);
}

/* srv_order forgets the records after each step, so these two need not change them. */
void qsort(void *all, size_t n, size_t size, int (*compare)(const void *, const void *))
{
    CHECK(can_write(all, n * size));
    struct srv a, b;
    (void)compare(&a, &b);
}

void stub_overwrite(void *p, size_t n)
{
    CHECK(can_write(p, n));
}

uint64_t rng_below(struct rng *rng, uint64_t bound)
{
    CHECK(bound > 0);
    return any_up_to(bound - 1);
}

void prove_record(void)
{
    PLANTED("net/dns/srv.c", "<= 3 * NS_INT16SZ", "<= 2 * NS_INT16SZ");
    size_t n = any_up_to(DNS_ANSWER_MAX);
    const uint8_t *message = any_bytes(n);
    ns_rr rr;
    set_any_record(&rr);
    struct srv srv;
    bool ok = read_record(&(ns_msg){._msg = message, ._eom = message + n}, &rr, &srv);
    CHECK(!ok || srv.host[HOST_LENGTH_MAX] == '\0');
    REACH(ok);
}

void prove_read(void)
{
    STUBS(read_record, strlen);
    PLANTED("net/dns/srv.c", "a->n > sizeof(a->bytes) || ", "");
    struct srv *all;
    size_t n;
    const char *why = srv_read(any_answer(), &all, &n);
    CHECK(why || (n <= RECORDS_MAX && can_write(all, n * sizeof(*all))));
    REACH(!why);
}

void prove_order(void)
{
    STUBS(overwrite);
    PLANTED("net/dns/srv.c", "seen < at", "seen <= at");
    size_t n = any_index();
    srv_order(mem_calloc(n, sizeof(struct srv)), n, NULL);
    REACH(n > 1);
}
