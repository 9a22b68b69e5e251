/* sshd - the parser's representation of sshd_config. Private to the files that implement server.h.
 *
 * A configuration is a list of blocks, each a list of lines with parsed values. A new block starts
 * at each Match, and at the start and end of each included file. The last block holds the
 * defaults. */
#ifndef MOAT_SSH_CONFIG_SSHD_H
#define MOAT_SSH_CONFIG_SSHD_H

#include "ssh/config/server.h"
#include "ssh/config/words.h"

#define SSHD_KEYWORDS_MAX 64

struct sshd_line {
    struct sshd_line *next;
    const struct sshd_keyword *keyword;
    struct sshconf_at at;
    struct sshconf_setting setting;
    struct sshd *of;
    struct err *cause; /* receives the details of a parse error; valid only while parsing */
    union {
        struct sshconf_number number;
        struct sshconf_string string;
        struct sshconf_strings strings;
        struct sshconf_permits permits;
        struct sshconf_rekey rekey;
        struct sshconf_startups startups;
        struct sshconf_block_size block_size;
    } value;
};

/* A line whose keyword the hub does not implement. It is stored only with `for_sshd`. */
struct sshd_absent_line {
    struct sshd_absent_line *next;
    struct sshconf_directive directive;
};

struct sshd_block {
    struct sshd_block *next;
    const struct sshd_match *match; /* NULL for global settings */
    /* An Include line splits a Match block. `rest` is the part that follows the included file. */
    struct sshd_block *rest;
    bool is_rest;
    struct sshd_line *lines;
    struct sshd_absent_line *absent_lines;
};

struct sshd {
    struct sshconf_server server;
    /* Settings as written in the file. struct sshconf_server holds values computed from them. */
    struct sshconf_strings ports, listen_addresses, penalties;
    struct sshconf_string kex, host_key_algorithms, ciphers, macs;

    struct sshd_block *blocks;
    bool for_sshd;
    _Atomic size_t owners; /* reference count; atomic because worker threads also hold references */
    struct arena arena;
};

/* ---- sshd_values.c: the types of keyword values ---- */

struct sshd_type {
    size_t size;      /* size of this type's member of sshd_line.value */
    size_t words_max; /* maximum number of arguments; 0 means no limit */
    /* the expected syntax, for error messages; NULL lists the keyword's choices */
    const char *hint;
    /* Parses the line's arguments into line->value. Returns false if they are invalid, and may put
     * details in line->cause. */
    bool (*parse)(struct sshd_line *line);
    /* Appends the value as sshd -T prints it, with a space before each word. NULL if other code
     * prints the setting. */
    void (*print)(const struct sshd_line *line, struct buf *out);
    bool adds; /* the value is a list of strings, and repeating the keyword appends to it */
};

struct sshd_keyword {
    const char *name;
    const struct sshd_type *type;
    size_t offset;        /* offset of the keyword's field in struct sshd */
    const char *fallback; /* the default in sshd_config syntax; NULL leaves the field zeroed */
    /* the allowed words in enum order, comma-separated; | separates synonyms */
    const char *choices;
    unsigned use; /* enum ssh_purpose, or enum sshconf_permit_use */
};

extern const struct sshd_type sshd_choice, sshd_count, sshd_limit, sshd_time, sshd_mask,
    sshd_token_flags, sshd_path, sshd_paths, sshd_path_list, sshd_own_path, sshd_own_paths,
    sshd_command, sshd_networks, sshd_algorithms, sshd_names, sshd_methods, sshd_timeouts,
    sshd_permits, sshd_rekey, sshd_startups, sshd_block_size, sshd_ports, sshd_addresses,
    sshd_penalties;

/* Parse one argument of ListenAddress (the port is 0 if omitted), or of PerSourcePenalties. */
bool sshd_address_parse(const char *word, struct arena *arena, struct sshconf_listen *out);
bool sshd_penalty_set(struct sshconf_penalties *p, const char *word);
void sshd_penalties_print(const struct sshconf_penalties *p, struct buf *out);

/* ---- sshd_keywords.c ---- */

extern const struct sshd_keyword sshd_keywords[]; /* ends with an entry without a name */
const struct sshd_keyword *sshd_keyword_find(const char *name);
/* Return true if the keyword is allowed in a Match block. */
bool sshd_keyword_is_rule(const struct sshd_keyword *k);

/* An sshd_config keyword for a feature that the hub does not have. */
struct sshd_absent {
    const char *name;
    const char *reason; /* why the keyword does not apply, such as "the hub does its own logging" */
    const char *off;    /* the value that disables the feature in sshd, or NULL */
    /* if true, any value but `off` is an error, because ignoring the keyword would weaken access
     * control */
    bool stops;
};

#define SSHD_ABSENT_MAX 96
extern const struct sshd_absent sshd_absent[]; /* ends with an entry without a name */
const struct sshd_absent *sshd_absent_find(const char *name);

/* ---- sshd_match.c ---- */

enum sshd_fit { SSHD_FITS_NOT, SSHD_MAY_FIT, SSHD_FITS };

/* Parse a Match line. `outer` is the Match block that included the current file, or NULL. After a
 * failure, *out matches no connection. */
MUST_USE enum rc sshd_match_parse(const struct sshconf_setting *setting,
                                  const struct sshd_match *outer, struct arena *arena,
                                  const struct sshd_match **out, struct err *err);
/* Fail for a group that the static program may not see, because a restriction on that group would
 * silently apply to nobody. */
MUST_USE enum rc sshd_check_group(struct slice pattern, struct err *err);
MUST_USE enum rc sshd_match_check_groups(const struct sshd_match *m, struct err *err);
enum sshd_fit sshd_match_fit(const struct sshd_match *m, const struct sshconf_connection *c);
/* Return true if the block applies to every connection, as "Match all" and NULL do. */
bool sshd_match_is_all(const struct sshd_match *m);

/* ---- server.c ---- */

/* Copy the block's settings into `to`, skipping keywords that are already marked in `seen`, and
 * mark the keywords that were copied. The first value of a keyword therefore wins. */
void sshd_apply(const struct sshd_block *block, bool seen[SSHD_KEYWORDS_MAX], struct arena *arena,
                struct sshd *to);

/* ---- sshd_review.c ---- */

void sshd_review(struct sshd *s); /* Add warnings to the configuration's notes. */

#endif
