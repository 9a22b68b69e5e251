/* edit - writes the command that changes a server's settings, in the place that they come from. */
#ifndef MOAT_ETCD_REVIEW_EDIT_H
#define MOAT_ETCD_REVIEW_EDIT_H

#include "etcd/review/origin.h"

struct edit {
    const char *flag; /* a name from etcd/conf/table.h; NULL ends a list */
    const char *value;
};

/* Return a shell command that makes the changes in the configuration file, the environment file or
 * the Kubernetes manifest, and restarts the service if there is one. Without such a file, the
 * result is a sentence that ends with the flags or variables to add. config_file is "" if the
 * server has none. The caller frees the result. */
char *edit_command(const struct origin *o, const char *config_file, const struct edit *edits);

/* Append a systemctl command for the origin's unit, such as "systemctl restart moat.service". */
void edit_append_systemctl(struct buf *out, const struct origin *o, const char *verb);

/* Return a command from a format in which each %s is replaced with a word quoted for the shell. The
 * caller frees the result. */
char *edit_shell(const char *format, ...) PRINTF(1, 2);

/* Return true if a fix is a command for the server's machine. The other fixes are instructions in
 * words, or commands for the CA's machine. */
bool edit_is_command(const char *fix);

#endif
