/* client_draft - a host's settings while they are read. Only for the files of client.h. */
#ifndef MOAT_SSHCONF_CLIENT_DRAFT_H
#define MOAT_SSHCONF_CLIENT_DRAFT_H

#include "sshconf/client.h"
#include "sshconf/lines.h"

struct client_draft {
    struct sshconf_host host; /* first, so that offsets into both are the same */
    struct arena *arena;
    uint64_t settled; /* a bit for each keyword that has its value */
    const char *local_user;
    const char *ignore_unknown;
    const char *tag;
    const char *refusal;
    bool clear_forwards;
};

/* ---- client_keywords.c ---- */

/* Check a setting, and take it if it applies and is the first. err has the reason alone. */
MUST_USE enum rc client_draft_set(struct client_draft *d, const struct sshconf_setting *s,
                                  bool applies, struct err *err);
MUST_USE enum rc client_draft_set_line(struct client_draft *d, const char *line, struct err *err);
void client_draft_set_defaults(struct client_draft *d);
void client_draft_note(struct client_draft *d, const char *sentence);

/* ---- client_tokens.c ---- */

char *client_draft_printf(const struct client_draft *d, const char *fmt, ...) PRINTF(2, 3);
const char *client_draft_hostname(const struct client_draft *d); /* as far as it is known */
/* Replace the tokens in *text, which may be NULL; in a path also ~ and ${NAME}. */
MUST_USE enum rc client_draft_expand(const struct client_draft *d, bool is_path, const char **text,
                                     struct err *err);
/* The same in all settings that may have some. */
MUST_USE enum rc client_draft_expand_all(struct client_draft *d, struct err *err);

#endif
