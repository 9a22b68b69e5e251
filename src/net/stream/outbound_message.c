#include "net/stream/outbound_message.h"

#include "core/base/compare.h"
#include "core/text/outbound.h"

static const struct {
    const char *word;
    const char *text;
} results[OUTBOUND_RESULT_COUNT] = {
    [OUTBOUND_OK] = {"ok", "has opened the stream"},
    [OUTBOUND_MALFORMED] = {"malformed", "cannot parse the request"},
    [OUTBOUND_DENIED] = {"denied", "requires the certificate of an enrolled client"},
    [OUTBOUND_UNKNOWN] = {"unknown", "knows no outbound member with this name and port"},
    [OUTBOUND_NOT_READY] = {"not-ready", "is not ready"},
    [OUTBOUND_NO_LINK] = {"no-link", "has no link to the member"},
    [OUTBOUND_NO_ANSWER] = {"no-answer", "got no answer from the member"},
    [OUTBOUND_LIMIT] = {"limit", "has reached a limit on streams to outbound members"},
};

static enum rc take_line(struct slice *in, size_t max, struct slice *line)
{
    if (!slice_has_byte(slice_of(in->p, min_u64(in->n, max)), '\n'))
        return in->n < max ? RC_AGAIN : RC_MALFORMED;
    *line = slice_take_until(in, '\n');
    return RC_OK;
}

static bool is_address_byte(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != 0 && strchr(".-_:[]", c));
}

bool outbound_address_parse(struct slice text, struct address *out)
{
    char given[ADDRESS_TEXT_MAX] = "";
    char canonical[ADDRESS_TEXT_MAX];
    struct address parsed;
    if (text.n >= sizeof(given))
        return false;
    for (size_t i = 0; i < text.n; i++) {
        if (!is_address_byte(text.p[i]))
            return false;
        given[i] = (char)text.p[i];
    }
    if (address_parse(given, &parsed, NULL) != RC_OK || parsed.is_path || !*parsed.name ||
        parsed.port == 0 || strcmp(address_format(&parsed, canonical), given) != 0)
        return false;
    *out = parsed;
    return true;
}

void outbound_request_write(const struct address *to, struct buf *out)
{
    char text[ADDRESS_TEXT_MAX];
    buf_printf(out, "%s\n", address_format(to, text));
}

enum rc outbound_request_read(struct slice in, struct address *out)
{
    struct slice line;
    struct address to;
    enum rc rc = take_line(&in, OUTBOUND_REQUEST_MAX, &line);
    if (rc != RC_OK)
        return rc;
    if (in.n > 0 || !outbound_address_parse(line, &to) || !outbound_is_host(slice_str(to.name)))
        return RC_MALFORMED;
    *out = to;
    return RC_OK;
}

void outbound_reply_write(const struct outbound_reply *reply, struct buf *out)
{
    char text[ADDRESS_TEXT_MAX];
    buf_append_str(out, results[reply->result].word);
    for (size_t i = 0; i < reply->others_n; i++)
        buf_printf(out, " %s", address_format(&reply->others[i], text));
    buf_append_u8(out, '\n');
}

enum rc outbound_reply_read(struct slice *in, struct outbound_reply *out)
{
    struct slice rest = *in;
    struct slice line;
    struct outbound_reply reply = {0};
    enum rc rc = take_line(&rest, OUTBOUND_REPLY_MAX, &line);
    if (rc != RC_OK)
        return rc;
    if (slice_has_suffix(line, SLICE_LIT(" ")))
        return RC_MALFORMED;
    const struct slice word = slice_take_until(&line, ' ');
    while (!slice_is(word, results[reply.result].word))
        if (++reply.result == OUTBOUND_RESULT_COUNT)
            return RC_MALFORMED;
    while (line.n > 0)
        if (reply.result == OUTBOUND_OK || reply.others_n == OUTBOUND_OTHERS_MAX ||
            !outbound_address_parse(slice_take_until(&line, ' '), &reply.others[reply.others_n++]))
            return RC_MALFORMED;
    *in = rest;
    *out = reply;
    return RC_OK;
}

const char *outbound_result_word(enum outbound_result result)
{
    return results[result].word;
}

const char *outbound_result_text(enum outbound_result result)
{
    return results[result].text;
}
