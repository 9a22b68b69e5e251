/* PTR records in a DNS answer, and the comparison of their names with a certificate's names, for
 * all inputs. libresolv is assumed to be correct. */
#include "lib/buf.h"
#include "lib/streams_resolv.h"

STUBS(slice_skip, buf_append);

/* The loops only test ip.n and `usable`, but CBMC records the result of such a test as a change. */
#define LOOP_append_from_dns_1                                                                     \
    INDUCTION(i <= ip.n, HAVOC(i), havoc_slice(&ip), havoc_buf(&question))
#define LOOP_append_from_dns_2                                                                     \
    INDUCTION(i >= 0, HAVOC(i), HAVOC_RECORD(record), HAVOC_ARRAY(name), havoc_buf(out),           \
              usable = usable && any_bool())
#define LOOP_has_name_1 INDUCTION(true, HAVOC(at))
#define LOOP_has_name_2 INDUCTION(true, HAVOC(i))

#include "net/dns/verify_host.c"

/* note formats the error of a failed lookup, and gets no bytes of the answer. */
IGNORES(note);

/* dns_header.c proves the real function. */
void dns_query(const char *name, int type, bool search, struct dns_answer *out)
{
    __CPROVER_havoc_object(out);
    out->why = any_bool() ? "a reason" : NULL;
}

/* libresolv checks that `name` is within the message. Only a successful call terminates `out`. */
int dn_expand(const unsigned char *message, const unsigned char *end, const unsigned char *name,
              char *out, int size)
{
    CHECK(can_read(message, end - message) && size > 0);
    overwrite(out, size);
    if (any_bool())
        return -1;
    out[size - 1] = '\0';
    return 1 + any_up_to(DNS_ANSWER_MAX);
}

/* Each piece of a list of names ends with a NUL, so the list does, too. */
void stub_buf_append(struct buf *b, const void *p, size_t n)
{
    CHECK(n > 0 && can_read(p, n) && ((const char *)p)[n - 1] == '\0');
    buf_append_anything(b, n);
}

/* This replaces verify_host_reverse_lookup, which writes only through append_name. */
static int any_names(const char *address, struct buf *out)
{
    size_t n = any_up_to(OBJECT_MAX);
    uint8_t *p = any_bytes(n);
    ASSUME(n == 0 || p[n - 1] == '\0'); /* see stub_buf_append */
    *out = (struct buf){n > 0 ? p : NULL, n, n};
    return ANY(int);
}

/* The name becomes an object of its own, so that any access outside the name fails. */
struct slice stub_slice_str(const char *s)
{
    CHECK(is_string(s));
    return any_slice();
}

bool stub_covers(const char *name, struct slice own)
{
    CHECK(is_slice(own));
    return any_bool();
}

void prove_records(void)
{
    PLANTED("net/dns/verify_host.c", "sizeof(name)) > 0", "sizeof(name)) != 0");
    struct buf out = any_buf();
    append_from_dns(any_slice(), &out);
    CHECK(is_buf(&out));
    REACH(out.n > 0);
}

void prove_names(void)
{
    STUBS(covers, slice_str);
    PLANTED("net/dns/verify_host.c", "name.n > 0 && ", "");
    struct named n;
    n.opt.names_of = any_names;
    n.opt.name_count = any_up_to(OBJECT_MAX / sizeof(char *));
    n.names = (char **)any_bytes(n.opt.name_count * sizeof(char *));
    bool found = has_name(&n);
    REACH(found);
}

void prove_covers(void)
{
    PLANTED("net/dns/verify_host.c", "return slice_eq(slice_str(name), own)",
            "return slice_eq(slice_str(name + 1), own)");
    bool matches = covers(any_string(OBJECT_MAX), any_slice());
    REACH(matches);
}
