/* depot - the directory in which etcd-ca stores a CA and its hosts. The file names are those of the
 * original etcd-ca (github.com/coreos/etcd-ca).
 *
 * Existing files are never overwritten. In these functions, a NULL host means the CA itself. */
#ifndef MOAT_PKI_ETCDCA_DEPOT_H
#define MOAT_PKI_ETCDCA_DEPOT_H

#include "core/base/err.h"
#include "core/base/slice.h"
#include "core/x509/template.h"

enum depot_file { DEPOT_CERT, DEPOT_REQUEST, DEPOT_KEY };

/* Return the path of a file of a host or of the CA. The caller frees it. */
char *depot_path(const char *dir, const char *host, enum depot_file file);

/* Return RC_EXISTS, with the path in err, if the file already exists. */
MUST_USE enum rc depot_check_absent(const char *dir, const char *host, enum depot_file file,
                                    struct err *err);

struct depot_part {
    enum depot_file file;
    struct slice bytes;
};

/* Create the directory if needed, and write either all of the given files or none. Returns
 * RC_EXISTS if one of them already exists. */
MUST_USE enum rc depot_write(const char *dir, const char *host, const struct depot_part *parts,
                             size_t n, struct err *err);

/* Add the names of all hosts that have a request or a certificate to out, sorted. */
MUST_USE enum rc depot_hosts(const char *dir, struct pki_list *out, struct err *err);

#endif
