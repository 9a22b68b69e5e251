#include "core/x509/serial.h"

#include "core/base/must.h"

#include <openssl/bn.h>

void pki_serial_write(struct slice serial, struct buf *out)
{
    BIGNUM *number = BN_bin2bn(serial.p, (int)serial.n, NULL);
    char *text = number ? BN_bn2dec(number) : NULL;
    must(text);
    buf_append_str(out, text);
    OPENSSL_free(text);
    BN_free(number);
}

enum rc pki_serial_read(struct slice text, struct pki_serial *out)
{
    char digits[64] = "";
    size_t n = 0;
    size_t prefix = slice_has_prefix_fold(text, SLICE_LIT("0x"))        ? strlen("0x")
                    : slice_has_prefix_fold(text, SLICE_LIT("serial=")) ? strlen("serial=")
                                                                        : 0;
    bool hex = prefix > 0;
    for (size_t i = prefix; i < text.n; i++) {
        if (text.p[i] == ':' && i > 0 && i + 1 < text.n) {
            hex = true;
            continue;
        }
        if (hex_digit(text.p[i]) < 0 || n + 1 == sizeof(digits))
            return RC_MALFORMED;
        digits[n++] = (char)text.p[i];
    }
    BIGNUM *number = NULL;
    int used = hex ? BN_hex2bn(&number, digits) : BN_dec2bn(&number, digits);
    enum rc rc =
        n > 0 && used == (int)n && BN_num_bytes(number) <= PKI_SERIAL_MAX ? RC_OK : RC_MALFORMED;
    if (rc == RC_OK)
        out->n = (size_t)BN_bn2bin(number, out->p);
    BN_free(number);
    return rc;
}
