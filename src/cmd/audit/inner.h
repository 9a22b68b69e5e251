/* inner - what the `moat audit` commands share. Private to this folder. */
#ifndef MOAT_CMD_AUDIT_INNER_H
#define MOAT_CMD_AUDIT_INNER_H

#include "core/cli/cli.h"
#include "core/text/json_write.h"
#include "server/audit/reader.h"

#define AUDIT_EXIT_FINDING    1
#define AUDIT_EXIT_UNKNOWN    2
#define AUDIT_EXIT_INCOMPLETE 3
/* Number of bad lines, and of differences, that are printed. The rest are only counted. */
#define AUDIT_FINDINGS_MAX 20u

/* Check --write-out. If it is invalid, print a usage error and return false. */
MUST_USE bool audit_output_format(const struct cli *cli, bool *json);
/* Return the log that the command line names: its only argument, or else the default. */
const char *audit_log_path(const struct cli *cli);
/* Append the files that the command line names, oldest first. */
void audit_log_files(const struct cli *cli, struct audit_names *out);

/* Append bytes as one word that is safe for a terminal: unchanged if plain, or else quoted. */
void audit_print_word(struct slice text, struct buf *out);
/* Append the record as a line of text, without a newline. */
void audit_print_record(const struct audit_record *r, struct buf *out);

/* Collects the flaws that a reader reports. {0} prints them to standard output. */
struct audit_flaws {
    bool to_stderr;
    bool as_json; /* collect them in `json` instead of printing them */
    size_t n;
    struct buf json; /* comma-separated objects */
};

void audit_flaws_fini(struct audit_flaws *f);
/* Implements audit_reader.on_flaw; arg is a struct audit_flaws. */
void audit_flaws_add(void *arg, const struct audit_flaw *flaw);
/* Append an array whose elements are the comma-separated JSON values. */
void audit_put_array(struct json_writer *w, const char *name, const struct buf *values);

#endif
