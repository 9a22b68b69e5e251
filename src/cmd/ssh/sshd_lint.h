/* sshd_lint - what a stock sshd still allows a key that was meant to be confined to one tunnel. */
#ifndef MOAT_CMD_SSH_SSHD_LINT_H
#define MOAT_CMD_SSH_SSHD_LINT_H

#include "core/diag/rule.h"
#include "ssh/config/authorized_keys.h"
#include "ssh/config/server.h"

struct sshd_lint_case {
    const struct sshconf_rules *rules;
    struct sshconf_authorized key; /* {0}: any key without options */
    bool has_no_shell;             /* the account's is nologin */
    bool has_neighbours;           /* other keys log in to the account */
};

/* A key that nothing confines is taken for an administrator's, and has no leaks. */
void sshd_lint_check(const struct sshd_lint_case *c, struct rule_report *out);

#endif
