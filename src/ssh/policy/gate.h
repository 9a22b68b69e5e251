/* gate - what a forward in either direction must pass before any right counts: the switches and
 * ceilings of OpenSSH's files. For this folder only. */
#ifndef MOAT_SSH_POLICY_GATE_H
#define MOAT_SSH_POLICY_GATE_H

#include "ssh/policy/match.h"
#include "ssh/policy/reach.h"

struct permit_gate {
    const struct permit_hub *hub;
    const struct permit_login *login;
    enum sshconf_permit_use use;
    struct address asked; /* a path in it is clean once it has passed */
    struct permit_verdict *verdict;
    /* Set by permit_gate_pass: */
    char shown[ADDRESS_TEXT_MAX];
    const char *keyword; /* of the ceiling */
    struct sshconf_at ceiling_at;
    struct permit_match by_ceiling;
    struct permit_match by_key;
};

/* False: the verdict is a refusal. */
MUST_USE bool permit_gate_pass(struct permit_gate *g);

/* Would sshd let the key's own list pass it? */
bool permit_gate_key_passes(const struct permit_gate *g);

/* Is the key's line made for the other direction alone? It is if it takes the shell away, names
 * places for that direction, and none for this one. sshd would allow everything here. */
bool permit_gate_is_one_way(const struct permit_gate *g);

/* Say which line decides … */
void permit_gate_cite(const struct permit_gate *g, struct sshconf_at at, const char *fmt, ...)
    PRINTF(3, 4);
void permit_gate_cite_key(const struct permit_gate *g); /* its list, or that it has none */
/* … and then what follows from it. They return whether it is allowed. */
bool permit_gate_allow(const struct permit_gate *g, const char *fmt, ...) PRINTF(2, 3);
bool permit_gate_refuse(const struct permit_gate *g, enum permit_cause cause, const char *fmt, ...)
    PRINTF(3, 4);

/* Has the login a line that accepts options? A line of TrustedUserCAKeys accepts none. */
bool permit_gate_has_line(const struct permit_gate *g);
const char *permit_gate_file(const struct permit_gate *g); /* of that line, without directories */

#endif
