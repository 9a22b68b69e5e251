/* fuzz: ssh/proto */
/* Any bytes as a private key's file, and as what is within OpenSSH's armor: a key that is read has
 * the public half that the file shows. */
#include "core/base/base64.h"
#include "core/base/must.h"
#include "ssh/proto/private.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct slice text)
{
    AUTO(buf_fini) struct buf shown = {0};
    AUTO(buf_fini) struct buf real = {0};
    struct pki_key *key;
    enum rc rc = ssh_private_public(text, &shown, NULL);
    if (ssh_private_read(text, NULL, &key, NULL) != RC_OK)
        return;
    ssh_key_write(key, &real);
    must(rc == RC_OK && slice_eq(buf_slice(&shown), buf_slice(&real)));
    pki_key_free(key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf text = {0};
    check(slice_of(data, size));
    buf_append_str(&text, "-----BEGIN OPENSSH PRIVATE KEY-----\n");
    base64_encode(slice_of(data, size), &text);
    buf_append_str(&text, "\n-----END OPENSSH PRIVATE KEY-----\n");
    check(buf_slice(&text));
    return 0;
}
