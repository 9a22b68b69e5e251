/* Messages that carry an HMAC. The expected HMAC is secret, because it would let an attacker forge
 * the message. The presented HMAC is public. */
#include "check.h"

#include "core/age/age_header.h"
#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/crypto/digest.h"
#include "pki/cfssl/cfssl.h"
#include "pki/cfssl/handlers.h"
#include "setup/mailbox/message.h"

#include <sys/mman.h>
#include <unistd.h>

/* Unless this is empty, the HMAC of a message with this prefix is marked as secret. Tests use it
 * if the key comes from a parser or from OpenSSL's decryption, both of which branch. */
static struct slice secret_if_prefix;

void __real_digest_hmac(struct slice key, struct slice in, uint8_t out[DIGEST_SHA256_LEN]);
void __wrap_digest_hmac(struct slice key, struct slice in, uint8_t out[DIGEST_SHA256_LEN]);

void __wrap_digest_hmac(struct slice key, struct slice in, uint8_t out[DIGEST_SHA256_LEN])
{
    __real_digest_hmac(key, in, out);
    if (secret_if_prefix.n > 0 && slice_has_prefix(in, secret_if_prefix))
        mark_secret(out, DIGEST_SHA256_LEN);
}

void test_mailbox_mac(void)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(arena_fini) struct arena arena = {0};
    struct token token = {.seed = {1}};
    struct message_receipt receipt = {.request = "1"};
    message_write(&token, MESSAGE_RECEIPT, &receipt, &text);
    mark_secret(token.seed, sizeof(token.seed));
    must(message_read(&token, MESSAGE_RECEIPT, buf_slice(&text), &arena, &receipt) == RC_OK);
    text.p[0] = text.p[0] == '0' ? '1' : '0';
    must(message_read(&token, MESSAGE_RECEIPT, buf_slice(&text), &arena, &receipt) ==
         RC_PERMISSION);
    expect_secret_comparisons(2);
}

void test_age_header_mac(void)
{
    AUTO(buf_fini) struct buf header = {0};
    uint8_t file_key[AGE_FILE_KEY_LEN] = {1};
    struct age_identity identity;
    age_identity_generate(&identity);
    age_header_write(&identity.recipient, 1, file_key, &header);
    secret_if_prefix = SLICE_LIT("age-encryption.org/v1\n");
    must(age_header_read(buf_slice(&header), &identity, 1, file_key, NULL) == RC_OK);
    header.p[header.n - 3] = header.p[header.n - 3] == 'A' ? 'B' : 'A';
    must(age_header_read(buf_slice(&header), &identity, 1, file_key, NULL) == RC_CORRUPT);
    secret_if_prefix = (struct slice){0};
    expect_secret_comparisons(2);
}

/* The request has no CSR, so it fails in any case, but only after its token is verified. */
static bool accepts_token(struct handlers *handlers, const char *key)
{
    const struct slice request = SLICE_LIT("{}");
    AUTO(buf_fini) struct buf body = {0};
    AUTO(buf_fini) struct buf answer = {0};
    uint8_t token[DIGEST_SHA256_LEN];
    digest_hmac(slice_str(key), request, token);
    buf_append_str(&body, "{\"token\":\"");
    base64_encode(slice_of(token, sizeof(token)), &body);
    buf_append_str(&body, "\",\"request\":\"");
    base64_encode(request, &body);
    buf_append_str(&body, "\"}");
    secret_if_prefix = request;
    (void)handlers_respond(handlers, SLICE_LIT("POST"), SLICE_LIT("/api/v1/cfssl/authsign"),
                           buf_slice(&body), 0, &answer);
    secret_if_prefix = (struct slice){0};
    expect_secret_comparisons(2); /* the current key and the previous key */
    return !memmem(answer.p, answer.n, "invalid token", strlen("invalid token"));
}

void test_cfssl_token(void)
{
    static const char config[] =
        "{\"signing\":{\"default\":{\"expiry\":\"3h\",\"usages\":[\"any\"],"
        "\"auth_key\":\"new\",\"prev_auth_key\":\"old\"}},"
        "\"auth_keys\":{\"new\":{\"type\":\"standard\",\"key\":\"6e6577\"},"
        "\"old\":{\"type\":\"standard\",\"key\":\"6f6c64\"}}}";
    char command[] = "serve";
    struct cli cli = {.program = &cfssl_program, .name = "cfssl"};
    struct cfssl c = {.cli = &cli, .flags = &cli.flags, .level = CFSSL_ERROR + 1};
    struct signer signer = {0};
    struct handlers *handlers;
    int status;
    int fd = memfd_create("config", MFD_CLOEXEC);
    AUTO(mem_free_at) char *path = mem_printf("/proc/self/fd/%d", fd);
    must(write(fd, config, strlen(config)) == (ssize_t)strlen(config));
    must(cli_open(&cli, 1, (char *[]){command, NULL}, &status));
    must(policy_read(&c, path, &signer.policy) == RC_OK);
    must(handlers_new(&c, &signer, &handlers) == RC_OK);
    must(accepts_token(handlers, "new"));
    must(accepts_token(handlers, "old"));
    must(!accepts_token(handlers, "other"));
    handlers_free(handlers);
    cfssl_signer_close(&signer);
    must(cli_close(&cli, 0) == 0);
    close(fd);
}
