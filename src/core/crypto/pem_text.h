/* pem_text - splits PEM text (RFC 7468) into blocks. It reads every certificate, key and revocation
 * list that an operator supplies.
 *
 * The readers of OpenSSL and Go skip what they do not recognize, so a CA in a file can be ignored
 * without any message. This reader either returns each block or records a flaw with its line
 * number. It accepts unambiguous deviations: indentation, any line ending, any line length,
 * byte-order marks, and text between blocks. A block whose BEGIN line is commented out is
 * skipped. */
#ifndef MOAT_CORE_CRYPTO_PEM_TEXT_H
#define MOAT_CORE_CRYPTO_PEM_TEXT_H

#include "core/base/buf.h"

#include <openssl/x509.h>

/* Bits for the formatting problems that a PEM file can have. */
enum pem_text_flaw {
    FLAW_DER = 1 << 0,       /* the file is binary DER */
    FLAW_UTF16 = 1 << 1,     /* the file is UTF-16, as PowerShell writes it */
    FLAW_BOM = 1 << 2,       /* a byte-order mark; harmless */
    FLAW_CRLF = 1 << 3,      /* Windows line endings; harmless */
    FLAW_JOINED = 1 << 4,    /* one block ends and the next begins on the same line */
    FLAW_CUT = 1 << 5,       /* a block has no END line */
    FLAW_DAMAGED = 1 << 6,   /* a block cannot be decoded */
    FLAW_TRAILING = 1 << 7,  /* text after the last block; harmless */
    FLAW_ENCRYPTED = 1 << 8, /* a key is encrypted; the caller decides whether that is an error */
    FLAW_INDENTED = 1 << 9,  /* a BEGIN line is indented; harmless */
    FLAW_BASE64 = 1 << 10,   /* PEM that is base64-encoded again, as in a Kubernetes secret */
    FLAW_ONE_LINE = 1 << 11, /* a block has lost its line breaks */
    FLAW_NO_BEGIN = 1 << 12, /* a BEGIN line is missing or malformed */
};
#define FLAW_COUNT 13

struct pem_text_flaws {
    unsigned bits;
    unsigned lines[FLAW_COUNT]; /* the line on which each flaw first occurs, from 1 */
};

struct pem_text_block {
    struct slice label; /* such as "CERTIFICATE"; points into the text */
    struct slice der;   /* valid until the next call; empty if the block is truncated or damaged */
    unsigned line;      /* number of the BEGIN line */
    bool encrypted;
};

struct pem_text { /* initialize as {.rest = text} */
    struct slice rest;
    unsigned line; /* lines read so far */
    struct pem_text_flaws flaws;
    bool any_block;
    struct buf der;
};

/* Read the next block. Returns false at the end of the text; only then is t->flaws complete. */
bool pem_text_next(struct pem_text *t, struct pem_text_block *out);
/* Like pem_text_next, but skips blocks whose label does not end with suffix. */
bool pem_text_find(struct pem_text *t, const char *suffix, struct pem_text_block *out);
void pem_text_fini(struct pem_text *t); /* wipes the decoded bytes */
bool pem_text_label_ends(const struct pem_text_block *b, const char *suffix);

void pem_text_note(struct pem_text_flaws *f, enum pem_text_flaw flaw, unsigned line);
unsigned pem_text_line_of(const struct pem_text_flaws *f, enum pem_text_flaw flaw);
/* Return the first line with a flaw that makes part of the text unreadable, or 0 if there is
 * none. */
unsigned pem_text_unreadable_line(const struct pem_text_flaws *f);

/* Decode a block. Returns NULL unless the block holds exactly one object of that type. The caller
 * frees the result. As in Go, the format of a key (PKCS#1, PKCS#8, SEC 1) is detected from the
 * contents and not from the label. */
X509 *pem_text_certificate(const struct pem_text_block *b);
X509_CRL *pem_text_crl(const struct pem_text_block *b);
EVP_PKEY *pem_text_private_key(const struct pem_text_block *b);
EVP_PKEY *pem_text_public_key(const struct pem_text_block *b);

#endif
