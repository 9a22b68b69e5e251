/* bundle_json - the JSON object in which cfssl reports a bundle. */
#ifndef MOAT_PKI_CFSSL_BUNDLE_JSON_H
#define MOAT_PKI_CFSSL_BUNDLE_JSON_H

#include "core/x509/path.h"

struct bundle {
    const struct pki_chain *given;   /* the input; its first certificate is the leaf */
    const struct pki_template *leaf; /* the parsed fields of the leaf certificate */
    const struct pki_key *key;       /* the leaf's private key; NULL if not given */
    struct pki_path path;
    bool rooted; /* the path was verified, and ends with a trusted root */
};

/* Append the bundle as a JSON object. If it includes a private key, wipe out afterwards with
 * secret_buf_fini. */
void bundle_json(const struct bundle *b, int64_t now_s, struct buf *out);

#endif
