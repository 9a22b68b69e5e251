/* client_draft - a host's settings while they are read. Only for the files of client.h. */
#ifndef MOAT_SSH_CONFIG_CLIENT_DRAFT_H
#define MOAT_SSH_CONFIG_CLIENT_DRAFT_H

#include "ssh/config/client.h"
#include "ssh/config/lines.h"
#include "ssh/proto/algorithms.h"

#define CLIENT_KEYWORDS_MAX 80
#define CLIENT_IGNORED_MAX  20

enum client_canonicalize { CANONICALIZE_NO, CANONICALIZE_YES, CANONICALIZE_ALWAYS };

struct client_draft {
    struct sshconf_host host; /* first, so that offsets into both are the same */
    struct arena *arena;
    const struct sshconf_query *query; /* only while the host is resolved */
    bool is_dry;                       /* no command is run, and no name is looked up */
    bool is_final;                     /* the first pass is over, and host.hostname is final */
    bool wants_final;                  /* a line has asked for a second pass */
    bool in_file;                      /* the command line has been read */
    const char *local_user;
    const char *literal_user; /* of -l or the destination; tokens in it are not replaced */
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

    const char *words[CLIENT_KEYWORDS_MAX];  /* each keyword's first word; NULL: not set yet */
    const char *ignored[CLIENT_IGNORED_MAX]; /* likewise, for those of client_ignored.c */
    const struct sshconf_host *written;      /* with the tokens that ssh replaces only to connect */
    const char **identities; /* host.identity_files.at, unless the caller has replaced them */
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
    KIND_OPTIONAL_WORD, /* "none" leaves it NULL */
    KIND_ALGORITHMS,
    KIND_FILE_MORE,
    /* These take several words. */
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
    size_t at; /* of its field in the draft */
    const char *initial;
    const char *choices; /* in the order of their enum; the spellings of each are comma-separated */
    enum ssh_purpose purpose;
};

extern const struct client_keyword client_keywords[]; /* the last one has no name */

/* The spellings of the choice with this number; empty: there is none. */
struct slice client_keyword_choice(const struct client_keyword *k, unsigned number);
/* Does the word match this comma-separated list of patterns, in either case? */
bool client_word_is(const char *word, const char *patterns);

/* Check a setting, and take it if it applies and is the first. err has the reason alone. */
MUST_USE enum rc client_draft_set(struct client_draft *d, const struct sshconf_setting *s,
                                  bool applies, struct err *err);
MUST_USE enum rc client_draft_set_line(struct client_draft *d, const char *line, struct err *err);
void client_draft_set_defaults(struct client_draft *d);
void client_draft_note(struct client_draft *d, const char *sentence);
void client_draft_warn(struct client_draft *d, const char *sentence);

/* ---- client_ignored.c ---- */

/* As client_draft_set, for a keyword that is not in client_keywords. */
MUST_USE enum rc client_draft_ignore(struct client_draft *d, const struct sshconf_setting *s,
                                     bool applies, struct err *err);
bool client_draft_shares_nothing(const struct client_draft *d); /* ControlPath is "none" */
/* Once all is read: report each setting that has no effect, or refuse it. */
MUST_USE enum rc client_draft_report_ignored(struct client_draft *d, struct err *err);

/* ---- client_match.c ---- */

bool client_host_applies(const struct client_draft *d, const struct sshconf_setting *s);
/* If *applies is false already, the line is only checked. err has the reason alone. */
MUST_USE enum rc client_match_applies(struct client_draft *d, const struct sshconf_setting *s,
                                      bool *applies, struct err *err);

/* ---- client_names.c ---- */

struct client_destination {
    const char *user; /* NULL: none */
    const char *host;
    const char *port; /* NULL: none */
};

/* [USER@]HOST or ssh://[USER@]HOST[:PORT]; with has_port also [USER@]HOST:PORT. */
struct client_destination client_destination_split(const struct client_draft *d, const char *text,
                                                   bool has_port);
/* ssh's rules for names that may reach a shell. */
bool client_host_is_harmless(const char *name);
MUST_USE enum rc client_user_check(const char *name, struct err *err);
/* After the first pass: make host.hostname final. This may block on DNS. */
MUST_USE enum rc client_draft_canonicalize(struct client_draft *d, struct err *err);
/* Is the address of a local interface in one of these comma-separated networks? */
bool client_is_in_network(struct slice networks);

/* ---- client_tokens.c ---- */

enum client_expansion {
    EXPAND_TOKENS = 1,
    EXPAND_VARIABLES = 2,
    EXPAND_TILDE = 4,
    EXPAND_PATH = EXPAND_TOKENS | EXPAND_VARIABLES | EXPAND_TILDE,
    EXPAND_FOR_MATCH = 8, /* in Match exec and Include, %k defaults to the Hostname */
    EXPAND_FOR_KEY = 16,  /* keep the tokens for a host key, and write other percent signs as %% */
};

char *client_draft_printf(const struct client_draft *d, const char *fmt, ...) PRINTF(2, 3);
char *client_draft_lower(const struct client_draft *d, const char *text);
const char *client_draft_hostname(const struct client_draft *d); /* as far as it is known */
/* Replace in *text, which may be NULL, what `how` says: bits of enum client_expansion. */
MUST_USE enum rc client_draft_expand(const struct client_draft *d, unsigned how, const char **text,
                                     struct err *err);
/* The same in all settings that may have some. */
MUST_USE enum rc client_draft_expand_all(struct client_draft *d, struct err *err);

#endif
