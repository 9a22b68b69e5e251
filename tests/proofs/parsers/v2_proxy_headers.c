/* The headers that the v2 proxy forwards, for any headers that the HTTP layer accepts. */
#include "lib/arena.h"
#include "lib/text.h"
/* The models must come first. */
#include "net/http/http.h"

STUBS(slice_skip, slice_is, slice_eq_fold);

/* An array of any size is too slow for CBMC here. So "r->headers[i]" checks i against the number of
 * headers, and then reads this single header, which each iteration replaces with any valid one. */
static struct http_header header;
static size_t header_count;

#undef INDEX
#define INDEX(member, i) (CHECK((member) == &header && (i) < header_count), 0)

static void havoc_index(size_t *i)
{
    HAVOC(*i);
    header = (struct http_header){any_slice(), any_slice()};
}

/* headers_have_via indexes a real array. */
static void put_header(const struct http_header *v, size_t i)
{
    if (i < header_count)
        ((struct http_header *)v)[i] = header;
}

#define LOOP_list_has_1              INDUCTION(true, havoc_slice(&list))
#define LOOP_headers_path_is_valid_1 INDUCTION(i <= path.n, HAVOC(i))
#define LOOP_http_is_from_browser_1  INDUCTION(true, havoc_index(&i))
#define LOOP_headers_have_via_1      INDUCTION(true, havoc_index(&i), put_header(v, i))
#define LOOP_headers_of_request_1                                                                  \
    INDUCTION(n <= i && i <= in->header_count, havoc_index(&i), HAVOC(n), havoc_buf(&text),        \
              __CPROVER_havoc_object(v))
#define LOOP_headers_of_answer_1                                                                   \
    INDUCTION(n <= HEADERS_ANSWER_MAX && i <= in->header_count, havoc_index(&i), HAVOC(n),         \
              HAVOC(*length), cors = any_bool(), __CPROVER_havoc_object(out))

#include "net/http/browser.c"
#include "proxy/v2/headers.c"

/* net/http limits the bytes of all headers, and thus their number. */
static size_t any_header_count(void)
{
    return header_count = any_up_to(HTTP_HEADER_LIST_MAX);
}

/* http_headers.c proves the real function. */
struct slice http_request_header(const struct http_request *r, const char *name)
{
    CHECK(r->headers == &header && r->header_count == header_count && is_string(name));
    return any_slice();
}

bool stub_http_is_from_browser(const struct http_request *r)
{
    CHECK(r->headers == &header && r->header_count == header_count);
    return any_bool();
}

/* The user comes from a verified certificate. */
void on_behalf_encode(struct slice user, struct buf *out)
{
    CHECK(is_slice(user));
    havoc_buf(out);
}

void prove_path(void)
{
    PLANTED("proxy/v2/headers.c", "path.n > 0 && ", "");
    bool valid = headers_path_is_valid(any_slice());
    REACH(valid);
}

bool stub_is_for_one_hop(struct slice name, struct slice connection)
{
    CHECK(is_slice(name) && is_slice(connection));
    return any_bool();
}

void prove_one_hop(void)
{
    PLANTED("proxy/v2/headers.c", "ARRAY_LEN(names)", "ARRAY_LEN(names) + 1");
    bool dropped = is_for_one_hop(any_slice(), any_slice());
    REACH(!dropped);
}

void prove_via(void)
{
    PLANTED("proxy/v2/headers.c", "v[i].value", "v[i + 1].value");
    size_t n = any_header_count();
    struct http_header *headers = mem_alloc(n * sizeof(*headers));
    bool loops = headers_have_via(headers, n, any_slice());
    REACH(loops);
}

void prove_browser(void)
{
    PLANTED("net/http/browser.c", "i < request", "i <= request");
    const struct http_request in = {.headers = &header, .header_count = any_header_count()};
    bool browser = http_is_from_browser(&in);
    REACH(browser);
}

struct slice stub_host_of(struct slice address)
{
    return any_part_of(address);
}

void prove_host(void)
{
    PLANTED("proxy/v2/headers.c", "host.n > 2", "host.n > 0");
    struct slice address = any_slice();
    struct slice host = host_of(address);
    CHECK(is_slice(host) && host.n <= address.n);
    REACH(host.p != address.p);
}

void stub_add_item(struct buf *list, struct slice item)
{
    CHECK(is_slice(item));
    havoc_buf(list);
}

void prove_item(void)
{
    PLANTED("proxy/v2/headers.c", "list->n > 0 && item.n > 0", "list->p[0] && item.n > 0");
    struct buf list = any_buf();
    add_item(&list, any_slice());
    CHECK(is_buf(&list));
    REACH(list.n > 0);
}

void prove_request(void)
{
    STUBS(is_for_one_hop, host_of, add_item, http_is_from_browser);
    PLANTED("proxy/v2/headers.c", "ADDED 4u", "ADDED 3u");
    const struct http_request in = {any_slice(), any_slice(), any_slice(), &header,
                                    any_header_count()};
    const struct http_peer client = {any_slice(), any_slice()};
    const struct headers_origin origin = {&client, any_slice(), ANY(size_t)};
    struct http_request out = headers_of_request(&in, &origin, NULL);
    CHECK(can_read(out.headers, out.header_count * sizeof(*out.headers)));
    REACH(out.header_count == header_count + ADDED);
}

void prove_answer(void)
{
    STUBS(is_for_one_hop);
    PLANTED("proxy/v2/headers.c", "n < HEADERS_ANSWER_MAX", "n <= HEADERS_ANSWER_MAX");
    const struct http_response in = {ANY(unsigned), &header, any_header_count()};
    struct http_header *out = (void *)any_bytes(HEADERS_ANSWER_MAX * sizeof(*out));
    int64_t length;
    size_t n = headers_of_answer(&in, any_bool(), out, &length);
    CHECK(n <= HEADERS_ANSWER_MAX);
    REACH(n == HEADERS_ANSWER_MAX);
}
