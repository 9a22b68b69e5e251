/* key_serial - the serial number by which a revocation list revokes a key, and with it every
 * certificate for that key, including those that the list's signer does not know of.
 *
 * It is KEY_SERIAL_PREFIX, followed by the key's hash: the beginning of the SHA-256 of its
 * SubjectPublicKeyInfo. Other programs see a serial number that no certificate has. */
#ifndef MOAT_CORE_CRYPTO_KEY_SERIAL_H
#define MOAT_CORE_CRYPTO_KEY_SERIAL_H

#define KEY_SERIAL_PREFIX     "key:"
#define KEY_SERIAL_PREFIX_HEX "6B65793A"
#define KEY_SERIAL_HASH_BYTES 16

struct key_serial {
    unsigned char prefix[sizeof(KEY_SERIAL_PREFIX) - 1];
    unsigned char hash[KEY_SERIAL_HASH_BYTES];
};

struct x509_st;
void key_serial_of(const struct x509_st *x, struct key_serial *out);

#endif
