/* depot - the directory where etcd-ca has a CA and its hosts, by the file names of the original
 * (github.com/coreos/etcd-ca).
 *
 * What is there is never overwritten. A host is called by its name, the CA by NULL. */
#ifndef MOAT_PKI_ETCDCA_DEPOT_H
#define MOAT_PKI_ETCDCA_DEPOT_H

#include "core/base/err.h"
#include "core/base/slice.h"
#include "core/x509/template.h"

enum depot_file { DEPOT_CERT, DEPOT_REQUEST, DEPOT_KEY };

/* The caller's to free. */
char *depot_path(const char *dir, const char *host, enum depot_file file);

/* RC_EXISTS: the file is there; err has its path. */
MUST_USE enum rc depot_check_absent(const char *dir, const char *host, enum depot_file file,
                                    struct err *err);

struct depot_part {
    enum depot_file file;
    struct slice bytes;
};

/* Write files that belong together, all or none, and before that the directory. RC_EXISTS: one of
 * them is there. */
MUST_USE enum rc depot_write(const char *dir, const char *host, const struct depot_part *parts,
                             size_t n, struct err *err);

/* Add the hosts that have a request or a certificate, in order. */
MUST_USE enum rc depot_hosts(const char *dir, struct pki_list *out, struct err *err);

#endif
