/* client_draft - a host's settings while ssh_config is being parsed. Private to the files that
 * implement ssh/config/client.h. */
#ifndef MOAT_SSH_CONFIG_CLIENT_DRAFT_H
#define MOAT_SSH_CONFIG_CLIENT_DRAFT_H

#include "ssh/config/client.h"
#include "ssh/config/lines.h"
#include "ssh/proto/algorithms.h"

#define CLIENT_KEYWORDS_MAX 80
#define CLIENT_IGNORED_MAX  20

enum client_canonicalize { CANONICALIZE_NO, CANONICALIZE_YES, CANONICALIZE_ALWAYS };

struct client_draft {
    /* must be first, so that its fields have the same offsets in client_draft and sshconf_host */
    struct sshconf_host host;
    struct arena *arena;
    const struct sshconf_query *query; /* valid only while the host is being resolved */
    bool is_dry;                       /* do not run commands or resolve host names */
    bool is_final;    /* the first pass over ssh_config is over, and host.hostname is final */
    bool wants_final; /* a line has requested a second pass over the files */
    bool in_file; /* the command line has been parsed, so settings now come from ssh_config files */
    const char *local_user;
    /* the user from -l or the destination; tokens in it are not expanded */
    const char *literal_user;
    const char *ignore_unknown;
    const char *tag;
    const char *refusal;
    bool clear_forwards;
    bool has_rekey_time;
    bool probes_off; /* ServerAliveInterval none */
    const char *known_hosts_command;
    enum client_canonicalize canonicalize;
    struct sshconf_texts canonical_domains;
    struct sshconf_texts permitted_cnames;
    uint32_t max_dots;
    bool fallback_local;

    /* the first argument of each keyword; NULL if not set yet */
    const char *words[CLIENT_KEYWORDS_MAX];
    /* the first argument of each keyword that moat ignores (client_ignored.c) */
    const char *ignored[CLIENT_IGNORED_MAX];
    /* a copy of the settings before expanding the %-tokens that ssh expands only when it
     * connects */
    const struct sshconf_host *written;
    /* the original host.identity_files.at, kept to detect whether the caller replaced that list */
    const char **identities;
};

/* ---- client_keywords.c ---- */

enum client_kind {
    KIND_FLAG,
    KIND_CHOICE,
    KIND_SESSION,
    KIND_PORT,
    KIND_NUMBER,
    KIND_MASK,
    KIND_SECONDS,
    KIND_WORD,
    KIND_OPTIONAL_WORD, /* the value "none" leaves the field NULL */
    KIND_ALGORITHMS,
    KIND_FILE_MORE,
    /* The remaining kinds take several arguments. */
    KIND_COMMAND,
    KIND_JUMPS,
    KIND_FILES,
    KIND_NAMES,
    KIND_PERMISSIONS,
    KIND_REKEY,
    KIND_ADDING,
    KIND_FORWARD,
};

struct client_keyword {
    const char *name;
    enum client_kind kind;
    size_t at; /* offset of the keyword's field in struct client_draft */
    const char *initial;
    const char *choices; /* the allowed values in enum order; synonyms are comma-separated */
    enum ssh_purpose purpose;
};

extern const struct client_keyword client_keywords[]; /* ends with an entry without a name */

/* Return the comma-separated spellings of the keyword's value at this index, or an empty slice if
 * the index is out of range. */
struct slice client_keyword_choice(const struct client_keyword *k, unsigned number);
/* Return true if the word matches a comma-separated list of patterns, ignoring case. */
bool client_word_is(const char *word, const char *patterns);

/* Validate a setting, and store it if `applies` is true and it has no earlier value. Error messages
 * do not include the file and line. */
MUST_USE enum rc client_draft_set(struct client_draft *d, const struct sshconf_setting *s,
                                  bool applies, struct err *err);
MUST_USE enum rc client_draft_set_line(struct client_draft *d, const char *line, struct err *err);
void client_draft_set_defaults(struct client_draft *d);
void client_draft_note(struct client_draft *d, const char *sentence);
void client_draft_warn(struct client_draft *d, const char *sentence);

/* ---- client_ignored.c ---- */

/* Like client_draft_set, for a keyword that is not in client_keywords. */
MUST_USE enum rc client_draft_ignore(struct client_draft *d, const struct sshconf_setting *s,
                                     bool applies, struct err *err);
/* Return true if ControlPath is "none". */
bool client_draft_shares_nothing(const struct client_draft *d);
/* After all files are read, report each setting that moat ignores, or fail if one is not safe to
 * ignore. */
MUST_USE enum rc client_draft_report_ignored(struct client_draft *d, struct err *err);

/* ---- client_match.c ---- */

bool client_host_applies(const struct client_draft *d, const struct sshconf_setting *s);
/* Evaluate a Match line and update *applies. If *applies is already false, only the syntax is
 * checked. Error messages do not include the file and line. */
MUST_USE enum rc client_match_applies(struct client_draft *d, const struct sshconf_setting *s,
                                      bool *applies, struct err *err);

/* ---- client_names.c ---- */

struct client_destination {
    const char *user; /* NULL if not given */
    const char *host;
    const char *port; /* NULL if not given */
};

/* Split [USER@]HOST or ssh://[USER@]HOST[:PORT] into its parts. With has_port, [USER@]HOST:PORT is
 * also accepted. */
struct client_destination client_destination_split(const struct client_draft *d, const char *text,
                                                   bool has_port);
/* Apply ssh's checks for shell metacharacters to a host or user name that may be passed to a
 * shell. */
bool client_host_is_harmless(const char *name);
MUST_USE enum rc client_user_check(const char *name, struct err *err);
/* Compute the final host.hostname after the first pass over the files. This may block on DNS. */
MUST_USE enum rc client_draft_canonicalize(struct client_draft *d, struct err *err);
/* Return true if a local interface has an address in one of these comma-separated networks. */
bool client_is_in_network(struct slice networks);

/* ---- client_tokens.c ---- */

enum client_expansion {
    EXPAND_TOKENS = 1,
    EXPAND_VARIABLES = 2,
    EXPAND_TILDE = 4,
    EXPAND_PATH = EXPAND_TOKENS | EXPAND_VARIABLES | EXPAND_TILDE,
    EXPAND_FOR_MATCH = 8, /* in Match exec and Include, %k defaults to the Hostname */
    /* leave the host key tokens (such as %f) unexpanded, and write other percent signs as %% */
    EXPAND_FOR_KEY = 16,
};

char *client_draft_lower(const struct client_draft *d, const char *text);
/* Return the host name according to the settings read so far. */
const char *client_draft_hostname(const struct client_draft *d);
/* Expand *text, which may be NULL. `how` is a combination of enum client_expansion flags. */
MUST_USE enum rc client_draft_expand(const struct client_draft *d, unsigned how, const char **text,
                                     struct err *err);
/* Expand tokens, variables and ~ in all settings that support them. */
MUST_USE enum rc client_draft_expand_all(struct client_draft *d, struct err *err);

#endif
