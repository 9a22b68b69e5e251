/* lines - splits OpenSSH's files into lines and words. A byte-order mark, CRLF line endings and a
 * missing final newline are tolerated. */
#ifndef MOAT_SSH_CONFIG_LINES_H
#define MOAT_SSH_CONFIG_LINES_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "core/base/slice.h"

/* The location of a setting. If `line` is 0, the setting is not from a file, and `file` describes
 * its source. */
struct sshconf_at {
    const char *file;
    unsigned line;
};

struct sshconf_notes;

struct sshconf_lines {
    struct slice rest;
    struct sshconf_at at;        /* location of the line that was returned last */
    struct sshconf_notes *notes; /* receives a note for each skipped line; may be NULL */
};

/* Start reading a file such as sshd_config, in which skipping a line could grant access. Borrows
 * `file` and `text`. Returns RC_MALFORMED if a line is binary or UTF-16; err names the file, the
 * line and the cause. */
MUST_USE enum rc sshconf_lines_init(struct sshconf_lines *l, const char *file, struct slice text,
                                    struct err *err);
/* Start reading a list of keys, hosts or principals. A line that is not text is skipped and
 * reported in `notes`, and the other lines are still used. As in OpenSSH, a NUL byte ends the text
 * of its line. */
void sshconf_lines_init_skipping(struct sshconf_lines *l, const char *file, struct slice text,
                                 struct sshconf_notes *notes);
/* Get the next line that is neither empty nor a comment, with surrounding whitespace removed.
 * Returns false at the end of the file. */
bool sshconf_lines_next(struct sshconf_lines *l, struct slice *line);

/* One parsed line of ssh_config or sshd_config: "Keyword value …" or "Keyword=value …". */
struct sshconf_setting {
    const char *keyword; /* in lower case */
    const char *rest;    /* the unparsed text after the keyword, used for commands */
    const char **words;  /* the arguments, without quotes and without a trailing comment */
    size_t n;
};

/* Split a line into keyword and arguments. Fails on an unclosed quote, a no-break space or a
 * missing value. Error messages do not include the file and line. */
MUST_USE enum rc sshconf_setting_parse(struct slice line, struct arena *arena,
                                       struct sshconf_setting *out, struct err *err);

/* Parsers for value types that ssh_config and sshd_config share. Each returns false if the word is
 * invalid. */
MUST_USE bool sshconf_flag(const char *word, bool *out);        /* yes, no, true, false */
MUST_USE bool sshconf_seconds(const char *word, uint32_t *out); /* 90, 1h30m */
MUST_USE bool sshconf_bytes(const char *word, uint64_t *out);   /* 512K, 1G */

#endif
