/* fuzz: ssh/proto */
/* Any bytes as a line of OpenSSH's, or as a certificate, which is signed here, so that no change is
 * found by its signature: what can be read comes back as it was when it is issued again. */
#include "core/base/must.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/sign.h"
#include "ssh/proto/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void sign(const struct pki_key *ca, struct buf *cert)
{
    struct buf part = {0};
    ssh_key_write(ca, &part);
    ssh_wr_string(cert, buf_slice(&part));
    buf_clear(&part);
    ssh_sign(ca, buf_slice(cert), &part);
    ssh_wr_string(cert, buf_slice(&part));
    buf_fini(&part);
}

static void check_again(const struct pki_key *ca, const struct ssh_cert *cert)
{
    struct buf blob = {0};
    struct ssh_cert again;
    ssh_cert_issue(cert, ca, &blob);
    enum rc rc = ssh_cert_read(buf_slice(&blob), &again, NULL);
    must(rc == RC_OK && again.key.type == cert->key.type && again.kind == cert->kind);
    must(slice_eq(again.key.fields, cert->key.fields) && slice_eq(again.id, cert->id));
    must(slice_eq(again.principals, cert->principals) && slice_eq(again.critical, cert->critical));
    (void)!ssh_cert_check(cert, cert->kind, "db1.example", cert->from_s, NULL);
    buf_fini(&blob);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pki_key *ca;
    struct buf blob = {0};
    struct ssh_cert cert;
    struct ssh_key key;
    struct pki_key *loaded = NULL;
    if (!ca)
        must(pki_key_new(PKI_ED25519, 0, &ca, NULL) == RC_OK);
    bool line = ssh_line_read(slice_of(data, size), &blob, NULL) == RC_OK;
    if (line && ssh_key_parse(buf_slice(&blob), &key, NULL) == RC_OK)
        (void)!ssh_key_load(&key, &loaded, NULL);
    if (!line) {
        buf_append(&blob, data, size);
        sign(ca, &blob);
    }
    if (ssh_cert_read(buf_slice(&blob), &cert, NULL) == RC_OK)
        check_again(ca, &cert);
    pki_key_free(loaded);
    buf_fini(&blob);
    return 0;
}
