/* headers - which headers a proxy passes on, and which it adds (RFC 9110 7.6).
 *
 * Every request gets a Via with the proxy's mark, which is random. A request that comes with that
 * mark has gone round in a circle: it is answered 508 with the same Via, by which the proxy knows,
 * where it sent the request, that this endpoint leads back to itself. */
#ifndef MOAT_PROXY_V2_HEADERS_H
#define MOAT_PROXY_V2_HEADERS_H

#include "core/base/arena.h"
#include "net/http/client.h"

#define HEADERS_ANSWER_MAX 32u /* of a member's answer; further ones are left out */
#define HEADERS_LOOP       508u
#define HEADERS_LOOP_WHY                                                                           \
    "the endpoint points back to this proxy: members must advertise their own URLs, and "          \
    "--initial-cluster must list their peer URLs"

struct headers_origin {
    const struct http_peer *client;
    struct slice via;
    size_t body_bytes;
};

/* Can the request's target be written in HTTP/1? That of HTTP/2 may have any bytes. */
bool headers_path_is_fine(struct slice path);

/* The request for a member: without what concerns one connection, or says who the client is; with
 * X-Forwarded-For, Via, and the user of the client's certificate (net/http/on_behalf.h). It borrows
 * from in, and from the arena. */
struct http_request headers_of_request(const struct http_request *in,
                                       const struct headers_origin *origin, struct arena *arena);

/* The headers of an answer for the client; returns how many. They borrow. cors: those that let a
 * page read it are passed on. *length is that of the body, or -1. */
size_t headers_of_answer(const struct http_response *in, bool cors,
                         struct http_header out[HEADERS_ANSWER_MAX], int64_t *length);

bool headers_have_via(const struct http_header *v, size_t n, struct slice via);
bool headers_tell_of_loop(const struct http_response *r, struct slice via);

#endif
