/* url_split - splits a URL into its parts (RFC 3986 3) without validating or decoding them.
 *
 * etcd, Go and OpenSSH accept different URLs, so each caller applies its own checks to the parts.
 * The parts point into the input. A part that is missing is empty. */
#ifndef MOAT_CORE_TEXT_URL_SPLIT_H
#define MOAT_CORE_TEXT_URL_SPLIT_H

#include "core/base/slice.h"

struct url_parts {
    struct slice authority; /* [user[:password]@]host[:port] */
    bool has_userinfo;      /* the authority contains an '@' */
    struct slice user;
    struct slice password;
    struct slice host_port; /* the text after the last '@' of the authority */
    struct slice rest;      /* the path, query and fragment, including the first delimiter */
};

struct url_host {
    struct slice name; /* without brackets */
    bool bracketed;    /* both brackets were present */
    struct slice tail; /* the text after the host, which is ":port" in a valid URL */
};

/* Remove "scheme://" from *text and return the scheme. Without "://", the result's p is NULL. */
struct slice url_take_scheme(struct slice *text);

/* Split the text after "scheme://". The authority ends at the first byte that is in delimiters. */
struct url_parts url_split(struct slice text, const char *delimiters);

/* Split "host:port" at the first colon, or "[host]:port" at the closing bracket. */
struct url_host url_split_host(struct slice host_port);

/* Return the path of "unix[s]:[//]path" and set *tls. For any other text, return a NULL slice. */
struct slice url_socket_path(struct slice text, bool *tls);

/* Return a copy of the host in which "fe80::1%25eth0" is decoded to "fe80::1%eth0" (RFC 6874 2).
 * An IPv6 zone that follows a bare "%" is not changed. The caller frees the copy. */
char *url_copy_host(struct slice host);

#endif
