/* gate - the checks that every local or remote forward must pass before any grant is considered:
 * the on/off switches in sshd_config and authorized_keys, and the ceiling (sshd_config's
 * PermitOpen, PermitListen or PermitStreamLocal… list). Private to this folder. */
#ifndef MOAT_SSH_POLICY_GATE_H
#define MOAT_SSH_POLICY_GATE_H

#include "ssh/policy/match.h"
#include "ssh/policy/reach.h"

struct permit_gate {
    const struct permit_hub *hub;
    const struct permit_login *login;
    enum sshconf_permit_use use;
    /* the requested address; a path is normalized after permit_gate_pass succeeds */
    struct address asked;
    struct permit_verdict *verdict;
    /* permit_gate_pass sets the remaining fields. */
    char shown[ADDRESS_TEXT_MAX];
    /* the sshd_config keyword whose list limits all keys, such as PermitOpen */
    const char *keyword;
    struct sshconf_at ceiling_at;
    struct permit_match by_ceiling;
    struct permit_match by_key;
};

/* Run the checks. Returns false if the request is denied; the verdict then has the reason. */
MUST_USE bool permit_gate_pass(struct permit_gate *g);

/* Return true if sshd would allow the request under the key's own permitopen or permitlisten
 * list. */
bool permit_gate_key_passes(const struct permit_gate *g);

/* Return true if the key's authorized_keys line is meant only for the opposite forwarding direction
 * (-L versus -R). Such a line disables the shell and lists addresses only for the opposite
 * direction. sshd would allow every address in the requested direction. */
bool permit_gate_is_one_way(const struct permit_gate *g);

/* Record in the verdict the location and text of the rule that decides the request. */
void permit_gate_cite(const struct permit_gate *g, struct sshconf_at at, const char *fmt, ...)
    PRINTF(3, 4);
/* Record the key's permitopen or permitlisten list, or its absence, as the deciding rule. */
void permit_gate_cite_key(const struct permit_gate *g);
/* Allow or deny the request and set the verdict's message; call permit_gate_cite first. Both
 * functions return whether the request is allowed. */
bool permit_gate_allow(const struct permit_gate *g, const char *fmt, ...) PRINTF(2, 3);
bool permit_gate_refuse(const struct permit_gate *g, enum permit_cause cause, const char *fmt, ...)
    PRINTF(3, 4);

/* Return true if key options can be added to the line that authorized the login. A line in
 * TrustedUserCAKeys cannot have options. */
bool permit_gate_has_line(const struct permit_gate *g);
/* Return the base name of the file that contains the line that authorized the login. */
const char *permit_gate_file(const struct permit_gate *g);

/* Refuse a key whose line lacks the address and must not be edited (is_generated or is_enrolled).
 */
bool permit_gate_refuse_generated(const struct permit_gate *g);

#endif
