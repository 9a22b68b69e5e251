/* http_fields - arbitrary lists of HTTP headers, and a stub of http_trim.
 *
 * parsers/http_headers.c proves that each header in a list is valid, and what the stub assumes. */
#ifndef PROOFS_LIB_HTTP_FIELDS_H
#define PROOFS_LIB_HTTP_FIELDS_H

#include "lib/arena.h"
#include "lib/text.h"
/* The models must come first. */
#include "net/http/http.h"

static bool has_header_list(const struct http_request *r)
{
    return r->header_count <= OBJECT_MAX &&
           can_read(r->headers, r->header_count * sizeof(*r->headers));
}

/* Give the request any number of headers. A header is unusable until pick_header selects it. */
static void set_any_headers(struct http_request *r)
{
    r->header_count = any_up_to(OBJECT_MAX);
    r->headers = ALLOCATE(r->header_count * sizeof(struct http_header), false);
}

/* For INDUCTION: select any index, and put an arbitrary valid header there. */
static void pick_header(const struct http_request *r, size_t *i)
{
    HAVOC(*i);
    struct http_header header = {any_slice(), any_slice()};
    if (*i < r->header_count)
        ((struct http_header *)r->headers)[*i] = header;
}

struct slice stub_http_trim(struct slice s)
{
    return any_part_of(s);
}

#endif
