/* fuzz: setup/mailbox */
/* Any bytes in a mailbox: from a user who lacks the token, and from one who has it. */
#include "core/base/must.h"
#include "core/crypto/digest.h"
#include "setup/mailbox/message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

union message {
    struct message_request request;
    struct message_answer answer;
    struct message_receipt receipt;
};

static void authenticate(const struct token *t, const char *label, struct slice json,
                         struct buf *out)
{
    uint8_t key[DIGEST_SHA256_LEN];
    uint8_t mac[DIGEST_SHA256_LEN];
    digest_hmac(slice_of(t->seed, sizeof(t->seed)), slice_str(label), key);
    digest_hmac(slice_of(key, sizeof(key)), json, mac);
    for (size_t i = 0; i < sizeof(mac); i++)
        buf_printf(out, "%02x", mac[i]);
    buf_append_u8(out, ' ');
    buf_append_slice(out, json);
}

static void check(enum message_kind kind, const char *label, struct slice input)
{
    const struct token t = {.seed = {1}};
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(buf_fini) struct buf once = {0};
    AUTO(buf_fini) struct buf twice = {0};
    union message m;
    enum rc rc = message_read(&t, kind, input, &arena, &m);
    must(rc != RC_OK);
    authenticate(&t, label, input, &text);
    rc = message_read(&t, kind, buf_slice(&text), &arena, &m);
    must(rc != RC_PERMISSION);
    if (rc != RC_OK)
        return;
    if (kind == MESSAGE_REQUEST)
        pki_key_free(message_csr_key(m.request.client_csr));
    message_write(&t, kind, &m, &once);
    rc = message_read(&t, kind, buf_slice(&once), &arena, &m);
    must(rc == RC_OK ||
         once.n > (kind == MESSAGE_REQUEST ? MESSAGE_REQUEST_BYTES_MAX : MESSAGE_BYTES_MAX));
    message_write(&t, kind, &m, &twice);
    must(slice_eq(buf_slice(&once), buf_slice(&twice)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check(MESSAGE_REQUEST, "moat1 request", slice_of(data, size));
    check(MESSAGE_ANSWER, "moat1 answer", slice_of(data, size));
    check(MESSAGE_RECEIPT, "moat1 receipt", slice_of(data, size));
    return 0;
}
