/* serial - a certificate's serial number as people write it: in decimal digits. */
#ifndef MOAT_CORE_X509_SERIAL_H
#define MOAT_CORE_X509_SERIAL_H

#include "core/base/buf.h"
#include "core/base/rc.h"
#include "core/x509/template.h"

struct pki_serial {
    uint8_t p[PKI_SERIAL_MAX]; /* the highest byte first */
    size_t n;
};

void pki_serial_write(struct slice serial, struct buf *out); /* appends */

/* Read decimal digits, or hexadecimal ones as OpenSSL prints them: after "0x" or "serial=", or
 * with colons between them. */
MUST_USE enum rc pki_serial_read(struct slice text, struct pki_serial *out);

#endif
