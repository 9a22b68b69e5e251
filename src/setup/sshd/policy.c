/* policy - reports the administrator's settings that keep the account out.
 *
 * moat does not override them, but prints an exception for the administrator to add. They are found
 * before the trial login, because sshd and fail2ban block an address after failed logins. */
#include "setup/sshd/inner.h"

#define EXCEPTIONS DROP_IN_DIR "/00-allow-" ROUTE_ACCOUNT ".conf"

enum rc sshd_policy_refuse(struct sshd_job *j, const struct sshd_login *login)
{
    struct setup *s = &j->s;
    const char *causes = "";
    const char *lines = "";
    for (size_t i = 0; i < login->causes.n; i++) {
        const struct sshd_line *cause = &login->causes.v[i];
        const struct sshd_line *exception = &login->exceptions.v[i];
        causes =
            setup_text(s, "%s%s\"%s %s\"", causes, i ? ", " : "", cause->keyword, cause->value);
        lines = setup_text(s, "%s '%s %s'", lines, exception->keyword, exception->value);
    }
    if (login->lifts_address_limit)
        setup_advise(s,
                     "The exception admits the account from every address. To limit that, use "
                     "AllowUsers " ROUTE_ACCOUNT "@%s,NETWORK.",
                     j->sshd.host);
    if (sshd_file_read(j, EXCEPTIONS))
        setup_advise(s, "If a Match block has this setting, append `User *,!" ROUTE_ACCOUNT
                        "` to its Match line. " MATCH_ALL_ADVICE);
    setup_advise(s, "To make an exception for this account only, run this and repeat the command:");
    setup_advise(s,
                 "  mkdir -p " DROP_IN_DIR " && printf '%%s\\n' 'Match User " ROUTE_ACCOUNT
                 "'%s >>" EXCEPTIONS,
                 lines);
    return err_set(&s->err, RC_PERMISSION,
                   "sshd would not forward connections for the account " ROUTE_ACCOUNT
                   ", because its configuration has %s",
                   causes);
}

void sshd_policy_report_replaced(struct sshd_job *j)
{
    const struct sshd_lines limits =
        sshd_decide_replaced_limits(j->before, j->drop_in, &j->s.arena);
    for (size_t i = 0; i < limits.n; i++)
        j->opt->say("That file overrides sshd's \"%s %s\" for " ROUTE_ACCOUNT " only.",
                    limits.v[i].keyword, limits.v[i].value);
}
