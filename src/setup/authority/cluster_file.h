/* cluster_file - the file `cluster` in a CA directory, which says which cluster the CA belongs to
 * and where that cluster is. The caller must have entered the directory as its owner. */
#ifndef MOAT_SETUP_AUTHORITY_CLUSTER_FILE_H
#define MOAT_SETUP_AUTHORITY_CLUSTER_FILE_H

#include "core/text/fields.h"
#include "pki/ca/ca.h"

struct cluster_file {
    const char *id;
    const char *first;      /* the name of the member that `moat init` created */
    struct texts endpoints; /* the client URLs of the voters */
    struct texts names;     /* that all members share (setup/authority/issuers.h) */
    bool founded;           /* the cluster has had as many members as `moat init` was asked for */
};
MUST_USE enum rc cluster_file_read(const char *dir, struct arena *arena, struct cluster_file *out,
                                   struct err *err);
/* The CA directory must be open for writing. */
MUST_USE enum rc cluster_file_write(const struct ca_dir *ca, const struct cluster_file *f,
                                    struct err *err);

#endif
