/* headers - decides which HTTP headers the v2 proxy forwards and which it adds (RFC 9110 7.6).
 *
 * Every request gets a Via header with a random ID of the proxy. A request that arrives with this
 * ID has looped, and is answered with status 508 and the same Via. When the proxy receives that
 * response, it knows that the endpoint leads back to itself. */
#ifndef MOAT_PROXY_V2_HEADERS_H
#define MOAT_PROXY_V2_HEADERS_H

#include "core/base/arena.h"
#include "net/http/client.h"

/* Maximum number of headers forwarded from a member's response. Further ones are dropped. */
#define HEADERS_ANSWER_MAX 32u
#define HEADERS_LOOP       508u
#define HEADERS_LOOP_WHY                                                                           \
    "the endpoint points back to this proxy: members must advertise their own URLs, and "          \
    "--initial-cluster must list their peer URLs"

struct headers_origin {
    const struct http_peer *client;
    struct slice via;
    size_t body_bytes;
};

/* Return true if the request target is valid in HTTP/1. An HTTP/2 target may contain any bytes. */
bool headers_path_is_valid(struct slice path);

/* Build the request for a member. Hop-by-hop headers and headers that assert the client's identity
 * are removed. X-Forwarded-For, Via and the user of the client's certificate (net/http/on_behalf.h)
 * are added. The result points into `in` and the arena. */
struct http_request headers_of_request(const struct http_request *in,
                                       const struct headers_origin *origin, struct arena *arena);

/* Select the response headers to forward to the client, and return their number. They point into
 * `in`. CORS headers are forwarded only if `cors` is true. *length is set to the length of the
 * body, or -1 if unknown. */
size_t headers_of_answer(const struct http_response *in, bool cors,
                         struct http_header out[HEADERS_ANSWER_MAX], int64_t *length);

bool headers_have_via(const struct http_header *v, size_t n, struct slice via);
bool headers_report_loop(const struct http_response *r, struct slice via);

#endif
