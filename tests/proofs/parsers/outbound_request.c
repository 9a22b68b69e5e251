/* The request for a stream to an outbound member, and outbound members' URLs, for all inputs. */
#include "lib/streams_address.h"
#include "lib/text.h"

STUBS(slice_skip, slice_eq_fold);

#define LOOP_outbound_address_parse_1                                                              \
    INDUCTION(i <= text.n && is_string(given), HAVOC(i), HAVOC_ARRAY(given))
#define LOOP_outbound_in_list_1 INDUCTION(true, havoc_slice(&urls))

#include "core/text/outbound.c"
#include "net/stream/outbound_message.c"

enum rc address_parse(const char *text, struct address *out, struct err *err)
{
    return stub_address_parse(text, out, err);
}

/* The real function only passes the name to strchr and snprintf. */
const char *address_format(const struct address *a, char out[ADDRESS_TEXT_MAX])
{
    CHECK(is_address(a));
    print_anything(out, ADDRESS_TEXT_MAX);
    return out;
}

bool stub_outbound_address_parse(struct slice text, struct address *out)
{
    CHECK(is_slice(text));
    return maybe_set_address(out);
}

bool stub_outbound_is_host(struct slice host)
{
    CHECK(is_slice(host));
    return any_bool();
}

void prove_address(void)
{
    PLANTED("net/stream/outbound_message.c", "text.n >= sizeof(given)", "text.n > sizeof(given)");
    struct slice text = any_slice();
    struct address address;
    bool ok = outbound_address_parse(text, &address);
    CHECK(!ok || is_address(&address));
    REACH(ok && text.n == ADDRESS_TEXT_MAX - 1);
}

void prove_request(void)
{
    STUBS(outbound_address_parse, outbound_is_host, strlen);
    PLANTED("net/stream/outbound_message.c", "min_u64(in->n, max)", "max");
    struct address address;
    enum rc rc = outbound_request_read(any_slice(), &address);
    CHECK(rc != RC_OK || is_address(&address));
    REACH(rc == RC_OK);
}

void prove_host(void)
{
    PLANTED("core/text/outbound.c", "host.n > suffix.n && ", "");
    bool found = outbound_is_host(any_slice());
    REACH(found);
}

void prove_list(void)
{
    STUBS(outbound_is_host);
    PLANTED("core/text/outbound.c", "slice_take_until(&urls, ',')", "slice_skip(urls, 7)");
    bool found = outbound_in_list(any_slice());
    REACH(found);
}
