/* lab - certificates in memory. */
#ifndef TEST_DOCTOR_LAB_H
#define TEST_DOCTOR_LAB_H

#include "core/base/slice.h"

#include <openssl/x509.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* A certificate that signs itself, valid for an hour before and after the time 1000000000, with
 * these subject alternative names ("DNS:a,IP:10.0.0.1"; NULL: none). *pkey is its key. */
X509 *lab_certificate(const char *common, const char *names, EVP_PKEY **pkey);

/* Both as PEM, behind one another; free with free. */
char *lab_pem(X509 *x, EVP_PKEY *pkey);

#endif
