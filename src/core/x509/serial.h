/* serial - converts a certificate's serial number to and from decimal text. */
#ifndef MOAT_CORE_X509_SERIAL_H
#define MOAT_CORE_X509_SERIAL_H

#include "core/base/buf.h"
#include "core/base/rc.h"
#include "core/x509/template.h"

struct pki_serial {
    uint8_t p[PKI_SERIAL_MAX]; /* big-endian */
    size_t n;
};

void pki_serial_write(struct slice serial, struct buf *out); /* appends decimal digits */

/* Parse a serial number in decimal, or in hexadecimal as OpenSSL prints it: after "0x" or
 * "serial=", or separated by colons. */
MUST_USE enum rc pki_serial_read(struct slice text, struct pki_serial *out);

#endif
