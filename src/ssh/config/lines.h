/* lines - the lines of OpenSSH's files, as people save them: with a byte-order mark, with Windows'
 * line ends, without an end to the last. */
#ifndef MOAT_SSH_CONFIG_LINES_H
#define MOAT_SSH_CONFIG_LINES_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "core/base/slice.h"

/* Where something was written. Line 0: it was not in a file, and file says where else. */
struct sshconf_at {
    const char *file;
    unsigned line;
};

struct sshconf_notes;

struct sshconf_lines {
    struct slice rest;
    struct sshconf_at at;        /* of the line that was taken last */
    struct sshconf_notes *notes; /* receives the lines that are skipped; may be NULL */
};

/* For a file in which a skipped line could let somebody in, such as sshd_config. Borrows file and
 * text. RC_MALFORMED: a line is not text, or is UTF-16; err names the file, the line and the cause.
 */
MUST_USE enum rc sshconf_lines_init(struct sshconf_lines *l, const char *file, struct slice text,
                                    struct err *err);
/* For a list of keys, hosts or principals: a line that is not text is skipped and reported in
 * notes, and the other lines still count. As in OpenSSH, a zero byte ends the text of its line. */
void sshconf_lines_init_skipping(struct sshconf_lines *l, const char *file, struct slice text,
                                 struct sshconf_notes *notes);
/* The next one that is neither empty nor a comment, without blanks at its ends. */
bool sshconf_lines_next(struct sshconf_lines *l, struct slice *line);

/* "Keyword value …" or "Keyword=value …", as ssh_config and sshd_config have it. */
struct sshconf_setting {
    const char *keyword; /* in lower case */
    const char *rest;    /* all behind it as it stands, for commands */
    const char **words;  /* the same taken apart: quotes removed, up to a comment */
    size_t n;
};

/* err has the reason alone: an open quote, a no-break space, no value. */
MUST_USE enum rc sshconf_setting_parse(struct slice line, struct arena *arena,
                                       struct sshconf_setting *out, struct err *err);

/* Values that both files have. False: it is none. */
MUST_USE bool sshconf_flag(const char *word, bool *out);        /* yes, no, true, false */
MUST_USE bool sshconf_seconds(const char *word, uint32_t *out); /* 90, 1h30m */
MUST_USE bool sshconf_bytes(const char *word, uint64_t *out);   /* 512K, 1G */

#endif
