#include "etcd/client/foreign.h"

#define PAGE_SHOWN 160 /* maximum bytes of a web page quoted in an error message */

/* gRPC's PROTOCOL-HTTP2, Responses: the content type is application/grpc, with an optional
 * suffix. */
bool foreign_is_grpc(unsigned http, struct slice content_type)
{
    struct slice name = SLICE_LIT("application/grpc");
    if (http != 200 || !slice_has_prefix(content_type, name))
        return false;
    return content_type.n == name.n || content_type.p[name.n] == '+' ||
           content_type.p[name.n] == ';';
}

static bool begins(struct slice s, const char *word)
{
    return slice_has_prefix_fold(s, slice_str(word));
}

/* Return the text after the first c in s, or an empty slice if there is no c. */
static struct slice behind(struct slice s, char c)
{
    const uint8_t *at = s.n ? memchr(s.p, c, s.n) : NULL;
    return at ? slice_skip(s, (size_t)(at - s.p) + 1) : slice_of(NULL, 0);
}

/* Return the text after the HTML tag at the start of s. For a title, style or script, also skip its
 * contents and its end tag. */
static struct slice behind_tag(struct slice s)
{
    const char *end = begins(s, "<title")    ? "</title" /* the body usually repeats the title */
                      : begins(s, "<style")  ? "</style"
                      : begins(s, "<script") ? "</script"
                                             : NULL;
    s = behind(s, '>');
    while (end && s.n > 0 && !begins(s, end))
        s = slice_skip(s, 1);
    return end ? behind(s, '>') : s;
}

/* Append the first words of an HTML or plain text page, without tags, styles and scripts, separated
 * by single spaces. */
static void append_words(struct slice page, struct buf *out)
{
    size_t start = out->n;
    bool apart = false;
    while (page.n > 0 && out->n - start < PAGE_SHOWN) {
        uint8_t c = page.p[0];
        if (c == '<' || c <= ' ' || c == 0x7f) {
            apart = out->n > start;
            page = c == '<' ? behind_tag(page) : slice_skip(page, 1);
            continue;
        }
        if (apart)
            buf_append_u8(out, ' ');
        apart = false;
        buf_append_u8(out, c);
        page = slice_skip(page, 1);
    }
    if (page.n > 0)
        buf_append_str(out, "...");
}

/* The codes follow gRPC's http-grpc-status-mapping, and the messages match grpc-go's. */
void foreign_status(struct client_status *s, unsigned http, struct slice content_type,
                    struct slice page)
{
    static const struct {
        unsigned http;
        enum grpc_code code;
        const char *name;
    } known[] = {
        {200, GRPC_UNKNOWN, "OK"},
        {400, GRPC_INTERNAL, "Bad Request"},
        {401, GRPC_UNAUTHENTICATED, "Unauthorized"},
        {403, GRPC_PERMISSION_DENIED, "Forbidden"},
        {404, GRPC_UNIMPLEMENTED, "Not Found"},
        {429, GRPC_UNAVAILABLE, "Too Many Requests"},
        {500, GRPC_UNKNOWN, "Internal Server Error"},
        {502, GRPC_UNAVAILABLE, "Bad Gateway"},
        {503, GRPC_UNAVAILABLE, "Service Unavailable"},
        {504, GRPC_UNAVAILABLE, "Gateway Timeout"},
    };
    size_t i = 0;
    while (i < ARRAY_LEN(known) && known[i].http != http)
        i++;
    bool named = i < ARRAY_LEN(known);
    client_status_set(s, named ? known[i].code : GRPC_UNKNOWN,
                      "unexpected HTTP status code received from server: %u", http);
    s->http = http;
    if (named)
        buf_printf(&s->text, " (%s)", known[i].name);
    if (content_type.n > 0 && !foreign_is_grpc(200, content_type))
        buf_printf(&s->text, "; transport: received unexpected content-type \"%.*s\"",
                   (int)content_type.n, (const char *)content_type.p);
    else if (content_type.n == 0)
        buf_append_str(&s->text, "; malformed header: missing HTTP content-type");
    struct buf words = {0};
    append_words(page, &words);
    if (words.n > 0)
        buf_printf(&s->text, ": %.*s", (int)words.n, (const char *)words.p);
    buf_fini(&words);
}
