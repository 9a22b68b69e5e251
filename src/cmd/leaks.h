/* leaks - what a stock sshd still allows a key that was meant to be confined to one tunnel. */
#ifndef MOAT_CMD_LEAKS_H
#define MOAT_CMD_LEAKS_H

#include "doctor/rule.h"
#include "sshconf/authorized_keys.h"
#include "sshconf/server.h"

struct leaks_case {
    const struct sshconf_rules *rules;
    struct sshconf_authorized key; /* {0}: any key without options */
    bool has_no_shell;             /* the account's is nologin */
    bool has_neighbours;           /* other keys log in to the account */
};

/* A key that nothing confines is taken for an administrator's, and has no leaks. */
void leaks_find(const struct leaks_case *c, struct doctor_report *out);

#endif
