/* sshd - what the files behind server.h share, and nobody else needs.
 *
 * A configuration is kept as its lines, each with its value parsed, in blocks. A block ends where a
 * Match begins, and where an included file begins or ends. The defaults are the last block. */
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
    struct err *cause; /* while it is parsed */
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

struct sshd_block {
    struct sshd_block *next;
    const struct sshd_match *match; /* NULL: it is global */
    struct sshd_line *lines;
};

struct sshd {
    struct sshconf_server server;
    /* Settings that the server shows in another form. */
    struct sshconf_strings ports, listen_addresses, penalties;
    struct sshconf_string kex, host_key_algorithms, ciphers, macs;

    struct sshd_block *blocks;
    bool for_sshd;
    _Atomic size_t owners; /* worker threads share a configuration, too */
    struct arena arena;
};

/* ---- sshd_values.c: what stands behind a keyword ---- */

struct sshd_type {
    size_t size;      /* of its member of a line's value */
    size_t words_max; /* 0: any number */
    const char *hint; /* what to write; NULL: one of the keyword's choices */
    /* Set the line's value. False: there is none, and its cause may say more than the hint. */
    bool (*parse)(struct sshd_line *line);
    /* Append it, with a space before each word. NULL: it is shown in another form. */
    void (*print)(const struct sshd_line *line, struct buf *out);
    bool adds; /* it is a list of strings, and further lines add to it */
};

struct sshd_keyword {
    const char *name;
    const struct sshd_type *type;
    size_t offset;        /* in struct sshd */
    const char *fallback; /* the default, as it would be written; NULL: {0} */
    const char *choices;  /* by their values, with commas between; synonyms behind | */
    unsigned use;         /* enum ssh_purpose, or enum sshconf_permit_use */
};

extern const struct sshd_type sshd_choice, sshd_count, sshd_limit, sshd_time, sshd_mask,
    sshd_token_flags, sshd_path, sshd_paths, sshd_path_list, sshd_own_path, sshd_own_paths,
    sshd_command, sshd_networks, sshd_algorithms, sshd_names, sshd_methods, sshd_timeouts,
    sshd_permits, sshd_rekey, sshd_startups, sshd_block_size, sshd_ports, sshd_addresses,
    sshd_penalties;

/* A word of ListenAddress, whose port may stay 0, and one of PerSourcePenalties. */
bool sshd_address_parse(const char *word, struct arena *arena, struct sshconf_listen *out);
bool sshd_penalty_set(struct sshconf_penalties *p, const char *word);
void sshd_penalties_print(const struct sshconf_penalties *p, struct buf *out);

/* ---- sshd_keywords.c ---- */

extern const struct sshd_keyword sshd_keywords[]; /* up to one without a name */
const struct sshd_keyword *sshd_keyword_find(const char *name);
bool sshd_keyword_is_rule(const struct sshd_keyword *k); /* may it stand in a Match? */

/* A keyword for something that a hub does not have. */
struct sshd_absent {
    const char *name;
    const char *reason; /* "the hub …" */
    const char *off;    /* the value that says so, too; NULL: there is none */
    bool stops;         /* any other would let more in, or be a barrier that is not there */
};

#define SSHD_ABSENT_MAX 96
extern const struct sshd_absent sshd_absent[]; /* up to one without a name */
const struct sshd_absent *sshd_absent_find(const char *name);

/* ---- sshd_match.c ---- */

enum sshd_fit { SSHD_FITS_NOT, SSHD_MAY_FIT, SSHD_FITS };

/* outer: the Match in which its file was included, or NULL. After a failure it fits nobody. */
MUST_USE enum rc sshd_match_parse(const struct sshconf_setting *setting,
                                  const struct sshd_match *outer, struct arena *arena,
                                  const struct sshd_match **out, struct err *err);
enum sshd_fit sshd_match_fit(const struct sshd_match *m, const struct sshconf_connection *c);
bool sshd_match_is_all(const struct sshd_match *m); /* NULL is, too */

/* ---- server.c ---- */

/* Set what the block's lines say, unless it is marked as seen, and mark it. */
void sshd_apply(const struct sshd_block *block, bool seen[SSHD_KEYWORDS_MAX], struct arena *arena,
                struct sshd *to);

/* ---- sshd_review.c ---- */

void sshd_review(struct sshd *s); /* add warnings to its notes */

#endif
