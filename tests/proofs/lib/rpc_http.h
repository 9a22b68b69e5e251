/* rpc_http - arbitrary HTTP requests, and the HTTP layer as etcd/rpc uses it. */
#ifndef PROOFS_LIB_RPC_HTTP_H
#define PROOFS_LIB_RPC_HTTP_H

#include "lib/text.h"
/* The models must come first. */
#include "net/http/http.h"

/* net/http/http.h guarantees that the path is not empty. */
static struct http_request any_request(void)
{
    struct slice path = any_slice();
    ASSUME(path.n > 0);
    return (struct http_request){
        .method = any_slice(), .path = path, .authority = any_slice(), .version = ANY(unsigned)};
}

/* Each header may be missing, or have any value. */
struct slice http_request_header(const struct http_request *r, const char *name)
{
    return any_slice();
}

static void check_headers(const struct http_header *headers, size_t n)
{
    size_t i = ANY(size_t);
    CHECK(i >= n || (is_slice(headers[i].name) && is_slice(headers[i].value)));
}

/* The real function copies the headers, which may quote the request, and replaces their control
 * characters. This model checks only that the headers are readable. */
void http_stream_headers(struct http_stream *s, unsigned status, const struct http_header *h,
                         size_t n, int64_t length)
{
    check_headers(h, n);
}

/* The peer may have any address and any certificate name, and may use TLS. */
const struct http_peer *http_conn_peer(const struct http_conn *c)
{
    static struct http_peer peer;
    peer = (struct http_peer){.address = any_slice(), .name = any_slice(), .tls = any_bool()};
    return &peer;
}

/* Compare the key with an arbitrary element. */
void *bsearch(const void *key, const void *base, size_t n, size_t size,
              int (*compare)(const void *, const void *))
{
    if (n == 0)
        return NULL;
    char *element = (char *)base + any_up_to(n - 1) * size;
    return compare(key, element) == 0 ? element : NULL;
}

#endif
