/* sshd_lint - finds what OpenSSH's sshd would still allow for a key that is meant to be restricted
 * to one tunnel. */
#ifndef MOAT_SSH_CONFIG_SSHD_LINT_H
#define MOAT_SSH_CONFIG_SSHD_LINT_H

#include "core/diag/rule.h"
#include "ssh/config/authorized_keys.h"
#include "ssh/config/server.h"

struct sshd_lint_case {
    const struct sshconf_rules *rules;
    /* the parsed authorized_keys line; zeroed for a key without options */
    struct sshconf_authorized key;
    bool has_no_shell;   /* the account's shell is nologin */
    bool has_neighbours; /* other keys can log in to the same account */
};

/* Add a finding to out for each gap in the key's restrictions. A key with no restrictions at all is
 * assumed to be an administrator's and is not reported. */
void sshd_lint_check(const struct sshd_lint_case *c, struct rule_report *out);

#endif
