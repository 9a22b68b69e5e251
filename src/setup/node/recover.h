/* recover - `moat pki recover`: makes this member's machine the holder of its cluster's CA.
 *
 * The CA directory may be a mount point, so it is built in a subdirectory. Renaming that
 * subdirectory commits the recovery. Its entries then move up, with the file `cluster` last. */
#ifndef MOAT_SETUP_NODE_RECOVER_H
#define MOAT_SETUP_NODE_RECOVER_H

#include "setup/command/setup.h"

struct recover_options {
    const char *key_file; /* may be NULL with new_ca */
    const char *ca_dir;   /* may be NULL */
    bool new_ca, yes, force, has_passphrase;
    /* As in struct init_options. */
    enum rc (*read_passphrase)(struct setup *s, bool fresh, struct buf *out);
};

MUST_USE enum rc recover_ca(struct setup *s, const struct recover_options *opt);
/* Say how to lock out a thief of the directory from which the CA in dir was sealed. */
void recover_explain_theft(struct setup *s, const char *dir);

#endif
