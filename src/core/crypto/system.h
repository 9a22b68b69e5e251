/* system - what OpenSSL takes from the machine: the trusted CAs and a configuration file. */
#ifndef MOAT_CORE_CRYPTO_SYSTEM_H
#define MOAT_CORE_CRYPTO_SYSTEM_H

struct x509_store_st;

/* Ignore openssl.cnf, which belongs to another OpenSSL than the static program's and may load
 * that OpenSSL's modules. Call this before any other use of OpenSSL. */
void system_ignore_openssl_config(void);

/* Return the path of the system's CA bundle: SSL_CERT_FILE, or else the first of the usual files
 * that is readable. Returns NULL if there is none. */
const char *system_ca_file(void);

/* Trust that bundle, and the CAs in SSL_CERT_DIR or OpenSSL's default directory. As in OpenSSL, an
 * empty SSL_CERT_FILE means no bundle. */
void system_load_cas(struct x509_store_st *store);

#endif
