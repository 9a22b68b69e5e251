#include "core/x509/pkcs8.h"

#include "core/base/must.h"
#include "core/x509/inner.h"

#include <openssl/pem.h>

void pki_key_write_pkcs8(const struct pki_key *key, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_secmem());
    int ok = bio ? PEM_write_bio_PrivateKey(bio, pki_evp(key), NULL, NULL, 0, NULL, NULL) : 0;
    must(ok == 1);
    pki_take_bio(bio, out);
}
