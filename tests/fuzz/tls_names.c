/* fuzz: net/tls openssl */
/* Any bytes as the certificate that a peer shows, and as a list of revoked ones. A certificate is
 * for each address that it names, and for no host if it names none. */
#include "core/base/ip.h"
#include "core/base/must.h"
#include "core/crypto/x509.h"
#include "net/tls/inner.h"
#include "net/tls/layer.h"

#include <openssl/err.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void as_certificate(const uint8_t *data, size_t size)
{
    struct tls_sans sans;
    struct tls_cert_info shown;
    X509 *x = d2i_X509(NULL, &data, (long)size);
    if (!x)
        return;
    for (enum tls_user user = TLS_USER_CN; user <= TLS_USER_DNS; user++) {
        AUTO(buf_fini) struct buf name = {0};
        names_user(x, user, &name);
    }
    failure_show(x, &shown);
    tls_peer_sans(&(struct tls_peer){.certificate = x}, &sans);
    for (size_t i = 0; i < sans.ip_n; i++)
        must(x509_is_for(x, sans.ip[i]));
    must(sans.dns_n > 0 || !x509_is_for(x, "a.example"));
    must(sans.ip_n > 0 || !x509_is_for(x, "127.0.0.1"));
    tls_sans_fini(&sans);
    X509_free(x);
}

static void as_list(const uint8_t *data, size_t size)
{
    char path[32];
    struct err err = {0};
    struct credentials credentials = {0};
    struct tls_expiry ends[TLS_EXPIRIES_MAX];
    const struct tls t = {.opt = {.cacert = "", .clients.crl = path}, .credentials = &credentials};
    int fd = memfd_create("list", 0);
    must(write(fd, data, size) == (ssize_t)size);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    if (files_load_crls(path, &credentials.revoked, &err) == RC_OK)
        must(tls_expiries(&t, ends) <= 1);
    else
        must(strstr(err.text, path));
    X509_STORE_free(credentials.revoked);
    close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    as_certificate(data, size);
    ERR_clear_error();
    as_list(data, size);
    return 0;
}
