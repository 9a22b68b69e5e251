/* The list of a message's headers, for any number of headers of any size.
 *
 * A new list is empty, each added header is valid, and a list that grows is copied whole. All
 * headers in a list are therefore valid, as lib/http_fields.h assumes. */
#include "lib/http_fields.h"

#define LOOP_http_request_header_1 INDUCTION(true, pick_header(r, &i))

#include "net/http/stream.c"

static struct http_conn conn;
static struct http_stream stream;
static struct copy {
    const void *to;
    const void *from;
    size_t n;
} last_copy;

/* http_stream_respond empties the list, and leaves a dangling pointer in request.headers. */
static bool is_list(const struct http_stream *s)
{
    return s->request.header_count <= s->header_cap && s->header_cap <= OBJECT_MAX &&
           can_write(s->headers, s->header_cap * sizeof(*s->headers)) &&
           (s->request.headers == s->headers || (!s->headers && s->header_cap == 0));
}

static void allocate_list(struct http_stream *s)
{
    s->header_cap = any_up_to(OBJECT_MAX);
    s->request.header_count = any_up_to(s->header_cap);
    s->request.headers = s->headers = ALLOCATE(s->header_cap * sizeof(struct http_header), false);
}

/* This is the other state that is_list allows: a new list, or one that has been emptied. */
static void clear_list(struct http_stream *s)
{
    s->header_cap = s->request.header_count = 0;
    s->headers = NULL;
    HAVOC(s->request.headers);
}

/* Each destination is a new allocation, whose contents are already arbitrary. */
void *stub_copy_anything(void *to, const void *from, size_t n)
{
    CHECK(can_read(from, n) && can_write(to, n));
    last_copy = (struct copy){to, from, n};
    return to;
}

void stub_stream_grow_headers(struct http_stream *s)
{
    CHECK(is_list(s));
    size_t count = s->request.header_count;
    allocate_list(s);
    ASSUME(s->request.header_count == count && count < s->header_cap);
}

void prove_grow(void)
{
    STUBS(copy_anything);
    PLANTED("net/http/stream.c", "cap * sizeof(*h)", "cap * sizeof(h)");
    CHECK(is_list(&stream)); /* the list of a new stream */
    allocate_list(&stream);
    if (any_bool())
        clear_list(&stream);
    size_t count = stream.request.header_count;
    const struct http_header *old = stream.headers;
    stream_grow_headers(&stream);
    CHECK(count == 0 || (last_copy.to == stream.headers && last_copy.from == old &&
                         last_copy.n == count * sizeof(*old)));
    CHECK(is_list(&stream) && stream.request.header_count == count && count < stream.header_cap);
    REACH(count > 0);
}

static bool add_any_header(void)
{
    HAVOC(conn.limits);
    HAVOC(stream.list_size);
    stream.conn = &conn;
    size_t count = stream.request.header_count;
    bool added = http_stream_add(&stream, any_slice(), any_slice());
    CHECK(is_list(&stream) && stream.request.header_count == count + added);
    CHECK(!added ||
          (is_slice(stream.headers[count].name) && is_slice(stream.headers[count].value)));
    return added;
}

void prove_add(void)
{
    STUBS(copy_anything, stream_grow_headers);
    PLANTED("net/http/stream.c", "arena, name.n + value.n", "arena, name.n");
    allocate_list(&stream);
    bool added = add_any_header();
    REACH(added);
}

void prove_add_first(void)
{
    STUBS(copy_anything, stream_grow_headers);
    PLANTED("net/http/stream.c", "header_count == s->header_cap", "header_count > s->header_cap");
    clear_list(&stream);
    bool added = add_any_header();
    REACH(added);
}

void prove_find(void)
{
    STUBS(slice_is);
    PLANTED("net/http/stream.c", "i < r->header_count", "i <= r->header_count");
    struct http_request r;
    set_any_headers(&r);
    struct slice value = http_request_header(&r, any_string(OBJECT_MAX));
    CHECK(is_slice(value));
    REACH(value.n > 0);
}
