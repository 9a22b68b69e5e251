/* reader - reads the files of an audit log as one sequence of records, and verifies each line.
 *
 * The files are not trusted. A byte-order mark, CRLF, blanks around a line and empty lines are
 * ignored, because the hashes do not cover them. */
#ifndef MOAT_SERVER_AUDIT_READER_H
#define MOAT_SERVER_AUDIT_READER_H

#include "core/os/chain_log.h"
#include "server/audit/lines.h"
#include "server/audit/record.h"
#include "server/audit/source.h"

/* A line that fails verification, or an incomplete last line. */
struct audit_flaw {
    const char *path;
    size_t line;
    const char *what;
    bool harmless; /* a crash or a running server explains it */
};

struct audit_reader {
    /* The caller sets these, and leaves the rest zero. */
    struct audit_names files; /* oldest first; owned by the reader */
    /* The path of a log that is still written, or NULL. RC_END then means that there is no line
     * yet, and the next call also follows a rotation. */
    const char *growing;
    void (*on_flaw)(void *arg, const struct audit_flaw *flaw); /* may be NULL */
    void *arg;

    const char *path; /* the file and line number of the last record */
    size_t line;
    size_t records;
    size_t flaws;                      /* without the harmless ones */
    char hash[CHAIN_LOG_HASH_LEN + 1]; /* of the last line */

    size_t opened; /* number of files that were opened */
    bool is_open;
    struct audit_source source;
    struct audit_lines lines;
    struct arena arena;
    char first[CHAIN_LOG_HASH_LEN]; /* for chain_log_was_emptied */
    bool begins_file;               /* no line of this file was seen yet */
    bool is_in_step;                /* the previous line was intact */
    bool is_at_end;                 /* of the growing file */
    bool was_renamed;
    size_t strangers; /* lines before the first record */
    struct audit_position at;
    uint64_t member;
};

void audit_reader_fini(struct audit_reader *r);

/* Get the next record, which is valid until the next call. A record is returned even if its line
 * fails verification. Returns RC_END after the last record, and another error if a file cannot be
 * read or is not an audit log. */
MUST_USE enum rc audit_reader_next(struct audit_reader *r, struct audit_record *out,
                                   struct err *err);

#endif
