/* fuzz: ssh/proto */
/* Any bytes as a file of RevokedKeys: whether it is understood does not depend on who asks. */
#include "core/base/must.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/krl.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void certify(struct buf *out)
{
    AUTO(buf_fini) struct buf blob = {0};
    struct ssh_cert cert = {.kind = SSH_CERT_USER, .serial = 1011, .id = SLICE_INIT("db")};
    struct pki_key *key;
    must(pki_key_new(PKI_ED25519, 0, &key, NULL) == RC_OK);
    ssh_key_write(key, &blob);
    must(ssh_key_parse(buf_slice(&blob), &cert.key, NULL) == RC_OK);
    ssh_cert_issue(&cert, key, out);
    pki_key_free(key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct buf cert;
    if (cert.n == 0)
        certify(&cert);
    enum rc alone = ssh_krl_check(slice_of(data, size), (struct slice){0}, NULL);
    enum rc asked = ssh_krl_check(slice_of(data, size), buf_slice(&cert), NULL);
    must(alone != RC_PERMISSION && (alone == RC_MALFORMED) == (asked == RC_MALFORMED));
    return 0;
}
