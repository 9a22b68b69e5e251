/* rotated - lists the files that may be rotated parts of an audit log, by their names. */
#ifndef MOAT_SERVER_AUDIT_ROTATED_H
#define MOAT_SERVER_AUDIT_ROTATED_H

#include <stddef.h>

struct audit_names {
    char **v;
    size_t n;
};

/* Append a copy of the path. */
void audit_names_add(struct audit_names *names, const char *path);
void audit_names_fini(struct audit_names *names);

/* Append the paths of the regular files whose name is the log's name followed by '.', '-' or '_'
 * and any text, such as audit.log.1 and audit.log-20260105.gz. The paths are sorted. */
void audit_rotated_names(const char *path, struct audit_names *out);

#endif
