#include "net/http/on_behalf.h"

#include "core/text/percent.h"

static bool is_unreserved(uint8_t c)
{
    uint8_t lower = c | 0x20;
    return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_' || c == '~';
}

void on_behalf_encode(struct slice user, struct buf *out)
{
    for (size_t i = 0; i < user.n; i++) {
        if (is_unreserved(user.p[i]))
            buf_append_u8(out, user.p[i]);
        else
            buf_printf(out, "%%%02X", user.p[i]);
    }
}

bool on_behalf_decode(const struct http_request *request, struct buf *out)
{
    struct slice value = {0};
    size_t found = 0;
    size_t before = out->n;
    for (size_t i = 0; i < request->header_count; i++) {
        if (slice_eq(request->headers[i].name, SLICE_LIT(ON_BEHALF_HEADER))) {
            value = request->headers[i].value;
            found++;
        }
    }
    if (found == 1 && !percent_append(value, out))
        out->n = before;
    return found > 0;
}

bool on_behalf_is_trusted(struct slice version)
{
    struct slice member = SLICE_LIT(ON_BEHALF_TRUSTED);
    return version.n > 0 && memmem(version.p, version.n, member.p, member.n);
}
