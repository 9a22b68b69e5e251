/* fuzz: setup/mailbox */
/* Any text as a pasted token, and any bytes as the fields of a token with a correct checksum. */
#include "core/base/base64.h"
#include "core/base/crc32c.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "setup/mailbox/token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct slice text)
{
    AUTO(token_fini) struct token t = {0};
    AUTO(token_fini) struct token again = {0};
    AUTO(buf_fini) struct buf out = {0};
    struct err err = {0};
    if (token_parse(text, &t, &err) != RC_OK) {
        must(*err.text);
        return;
    }
    token_write(&t, &out);
    enum rc rc = token_parse(buf_slice(&out), &again, NULL);
    must(rc == RC_OK && strcmp(t.id, again.id) == 0 && t.expires_s == again.expires_s);
    (void)!token_write_trusted(&t, &out, NULL);
}

static void wrap(struct slice fields, struct buf *out)
{
    AUTO(buf_fini) struct buf bytes = {0};
    size_t groups = (3 + fields.n + 4 + 2) / 3;
    buf_append_u16(&bytes, (uint16_t)groups);
    buf_append_u8(&bytes, bytes.p[0] ^ bytes.p[1] ^ 0xff);
    buf_append_slice(&bytes, fields);
    while (bytes.n + 4 < 3 * groups)
        buf_append_u8(&bytes, 0);
    buf_append_u32(&bytes, crc32c(0, buf_slice(&bytes)));
    buf_append_str(out, TOKEN_PREFIX);
    base64_encode(buf_slice(&bytes), out);
    for (size_t i = 0; i < out->n; i++)
        out->p[i] = out->p[i] == '+' ? '-' : out->p[i] == '/' ? '_' : out->p[i];
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf wrapped = {0};
    check(slice_of(data, size));
    wrap(slice_of(data, size), &wrapped);
    check(buf_slice(&wrapped));
    return 0;
}
