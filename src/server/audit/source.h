/* source - opens the files of an audit log for reading, and puts rotated files in order. */
#ifndef MOAT_SERVER_AUDIT_SOURCE_H
#define MOAT_SERVER_AUDIT_SOURCE_H

#include "core/base/err.h"
#include "server/audit/rotated.h"

#include <stdbool.h>
#include <sys/types.h>

struct audit_source {
    int fd;              /* -1 if closed */
    pid_t pid;           /* of the program that decompresses the file, or 0 */
    const char *program; /* its name */
};

/* Open a file; "-" is standard input. A compressed file is read through gzip, bzip2, xz or zstd. */
MUST_USE enum rc audit_source_open(struct audit_source *s, const char *path, struct err *err);
/* Close the file. If it was read to its end, pass err to learn whether decompression failed. */
enum rc audit_source_close(struct audit_source *s, const char *path, struct err *err);

/* Append the files of the log at `path`, oldest first: the rotated files that the log continues,
 * and then `path` itself, unless it was rotated away and not yet created again. */
void audit_source_find(const char *path, struct audit_names *out);
/* Sort files by the time of their first line. */
void audit_source_sort(struct audit_names *names);

#endif
