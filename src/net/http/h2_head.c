#include "net/http/h2_head.h"

#include "core/base/value.h"
#include "core/base/wr.h"

#include <strings.h>

#define H2_LENGTH_DIGITS 18u /* maximum digits of content-length; keeps it below 2^63 */

enum {
    IN_NAME = 1,   /* a token (RFC 9110 5.6.2) in lower case (RFC 9113 8.2.1) */
    IN_METHOD = 2, /* a token (RFC 9110 5.6.2) */
    IN_SCHEME = 4, /* RFC 3986 3.1 */
    IN_TOKEN = IN_NAME | IN_METHOD,
    IN_ALL = IN_TOKEN | IN_SCHEME,
};

/* For each byte, the set of IN_* syntax elements in which it is allowed. */
__extension__ static const uint8_t byte_class[256] = {
    ['a' ... 'z'] = IN_ALL, ['0' ... '9'] = IN_ALL, ['A' ... 'Z'] = IN_METHOD | IN_SCHEME,
    ['+'] = IN_ALL,         ['-'] = IN_ALL,         ['.'] = IN_ALL,
    ['!'] = IN_TOKEN,       ['#'] = IN_TOKEN,       ['$'] = IN_TOKEN,
    ['%'] = IN_TOKEN,       ['&'] = IN_TOKEN,       ['\''] = IN_TOKEN,
    ['*'] = IN_TOKEN,       ['^'] = IN_TOKEN,       ['_'] = IN_TOKEN,
    ['`'] = IN_TOKEN,       ['|'] = IN_TOKEN,       ['~'] = IN_TOKEN,
};

static bool all_in(struct slice s, uint8_t set)
{
    for (size_t i = 0; i < s.n; i++)
        if (!(byte_class[s.p[i]] & set))
            return false;
    return s.n > 0;
}

/* Return true if s has no control character except tab (RFC 9110 5.5). As in Go, 0x7f counts as a
 * control character. */
static bool each_is_fine(struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        if ((s.p[i] < ' ' && s.p[i] != '\t') || s.p[i] == 0x7f)
            return false;
    return true;
}

#define EACH(byte) (UINT64_MAX / 255 * (byte)) /* the byte repeated eight times */

/* Return true if any of the eight bytes is below n, which must be at most 128. Subtracting n sets
 * the high bit of such a byte. */
static bool any_below(uint64_t eight, uint8_t n)
{
    return (eight - EACH(n)) & ~eight & EACH(128);
}

static bool any_control(const uint8_t *p)
{
    uint64_t eight = load_u64(p);
    return any_below(eight, ' ') || any_below(eight ^ EACH(0x7f), 1);
}

/* Scan for control characters eight bytes at a time. Most values have none, not even a tab, and so
 * skip the slower check of each byte. */
bool http_value_is_valid(struct slice s)
{
    bool suspect = s.n < 8;
    for (size_t i = 0; i + 8 <= s.n && !suspect; i += 8)
        suspect = any_control(s.p + i);
    if (!suspect)
        suspect = any_control(s.p + s.n - 8);
    return !suspect || each_is_fine(s);
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static bool has_space_around(struct slice s)
{
    return s.n > 0 && (is_space(s.p[0]) || is_space(s.p[s.n - 1]));
}

static bool set_length(struct h2_head *head, struct slice value)
{
    if (head->has_length || value.n > H2_LENGTH_DIGITS)
        return false;
    head->has_length = true;
    return value_digits(value, 10, INT64_MAX, &head->length) == RC_OK;
}

static enum h2_field pseudo_named(struct slice name)
{
    if (slice_eq(name, SLICE_LIT(":method")))
        return H2_METHOD;
    if (slice_eq(name, SLICE_LIT(":scheme")))
        return H2_SCHEME;
    if (slice_eq(name, SLICE_LIT(":path")))
        return H2_PATH;
    if (slice_eq(name, SLICE_LIT(":authority")))
        return H2_AUTHORITY;
    return H2_BAD;
}

/* Validate a pseudo header's value (RFC 9113 8.3.1). :authority may be any text, even empty,
 * because routing does not depend on it. */
static bool pseudo_is_fine(enum h2_field field, struct slice value)
{
    switch (field) {
    case H2_METHOD:
        return all_in(value, IN_METHOD);
    case H2_SCHEME:
        return all_in(value, IN_SCHEME) && value.p[0] >= 'A';
    case H2_PATH:
        return value.n > 0 && !has_space_around(value);
    case H2_AUTHORITY:
        return !has_space_around(value);
    case H2_BAD:
    case H2_REGULAR:
        break;
    }
    return false;
}

static const char *check_pseudo(struct h2_head *head, enum h2_field field, struct slice value)
{
    if (head->regular)
        return "pseudo header after a regular header";
    if (field == H2_BAD)
        return "unknown pseudo header";
    if (head->pseudo & 1u << field)
        return "duplicate pseudo header";
    head->pseudo |= (uint8_t)(1u << field);
    if (field == H2_METHOD)
        head->connect = slice_eq(value, SLICE_LIT("CONNECT"));
    if (field == H2_SCHEME)
        head->https = slice_eq_fold(value, SLICE_LIT("https"));
    return pseudo_is_fine(field, value) ? NULL : "malformed pseudo header";
}

/* Return true for a connection-specific HTTP/1 header, which HTTP/2 forbids (RFC 9113 8.2.2). */
static bool speaks_of_connection(struct slice name, struct slice value)
{
    if (slice_eq(name, SLICE_LIT("te")))
        return value.n != 0 &&
               (value.n != 8 || strncasecmp((const char *)value.p, "trailers", 8) != 0);
    return slice_eq(name, SLICE_LIT("connection")) || slice_eq(name, SLICE_LIT("keep-alive")) ||
           slice_eq(name, SLICE_LIT("proxy-connection")) ||
           slice_eq(name, SLICE_LIT("transfer-encoding")) || slice_eq(name, SLICE_LIT("upgrade"));
}

/* Validate a regular header or a trailer. A pseudo header fails this check, because ':' is not
 * valid in a name. */
static const char *check_regular(struct slice name, struct slice value)
{
    if (!all_in(name, IN_NAME))
        return "malformed field name";
    return speaks_of_connection(name, value) ? "connection-specific field" : NULL;
}

static const char *check_framing(struct h2_head *head, struct slice name, struct slice value)
{
    if (slice_eq(name, SLICE_LIT("content-length")))
        return set_length(head, value) ? NULL : "malformed content-length";
    if (!slice_eq(name, SLICE_LIT("host")))
        return NULL;
    if (head->host)
        return "duplicate host header";
    head->host = true;
    return NULL;
}

enum h2_field h2_head_field(struct h2_head *head, struct slice name, struct slice *value)
{
    if (!http_value_is_valid(*value)) {
        head->why = "control character in a header value";
        return H2_BAD;
    }
    if (name.n > 0 && name.p[0] == ':') {
        enum h2_field field = pseudo_named(name);
        head->why = check_pseudo(head, field, *value);
        return head->why ? H2_BAD : field;
    }
    head->regular = true;
    /* RFC 9113 8.2.1 forbids spaces around a value, but gRPC metadata may have them and Go's
     * servers accept them. Trim the spaces, as in RFC 9110 5.5. */
    *value = http_trim(*value);
    head->why = check_regular(name, *value);
    if (!head->why)
        head->why = check_framing(head, name, *value);
    return head->why ? H2_BAD : H2_REGULAR;
}

bool h2_head_complete(struct h2_head *head)
{
    const unsigned authority = 1u << H2_AUTHORITY;
    const unsigned required = 1u << H2_METHOD | 1u << H2_SCHEME | 1u << H2_PATH;
    bool fine = (head->pseudo & required) == required;
    if (head->connect) /* CONNECT has only :method and :authority (RFC 9113 8.5) */
        fine = head->pseudo == (1u << H2_METHOD | authority);
    if (!fine)
        head->why = "missing or inconsistent request pseudo headers";
    return fine;
}

bool h2_head_body(struct h2_head *head, size_t n)
{
    if (!head->has_length)
        return true;
    if (n > head->length) {
        head->why = "body longer than content-length";
        return false;
    }
    head->length -= n;
    return true;
}

bool h2_head_body_complete(struct h2_head *head)
{
    if (!head->has_length || head->length == 0)
        return true;
    head->why = "body shorter than content-length";
    return false;
}

bool h2_head_trailer(struct h2_head *head, struct slice name, struct slice value)
{
    head->why = http_value_is_valid(value) ? check_regular(name, http_trim(value))
                                           : "control character in a trailer";
    return !head->why;
}

bool h2_head_trailers_complete(struct h2_head *head, bool ended)
{
    if (ended)
        return h2_head_body_complete(head);
    head->why = "trailers that do not end the stream";
    return false;
}
