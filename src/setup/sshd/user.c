/* user - creates and deletes the forwarding account. */
#include "core/os/account.h"
#include "setup/sshd/inner.h"

#include <unistd.h>

/* After `su` or in cron, root's PATH may lack /usr/sbin. */
static const char *system_program(struct sshd_job *j, const char *name, const char *otherwise)
{
    const char *path = setup_text(&j->s, "/usr/sbin/%s", name);
    return access(path, X_OK) == 0 ? path : otherwise;
}

static bool is_ours(const struct os_account *a)
{
    return a->uid != 0 && strcmp(a->home, ACCOUNT_HOME) == 0;
}

enum rc sshd_user_check(struct sshd_job *j)
{
    AUTO(os_account_fini) struct os_account a = {0};
    if (os_account_find(ROUTE_ACCOUNT, &a, NULL) != RC_OK || is_ours(&a))
        return RC_OK;
    setup_advise(&j->s, "Rename that account, and repeat the command:");
    setup_advise(&j->s, "  usermod --login " ROUTE_ACCOUNT "-old " ROUTE_ACCOUNT);
    return err_set(&j->s.err, RC_EXISTS,
                   "the account " ROUTE_ACCOUNT " exists, but moat did not create it");
}

/* No password matches "*". With useradd's default, "!", an sshd without PAM also refuses keys. */
enum rc sshd_user_create(struct sshd_job *j, bool *created)
{
    AUTO(os_account_fini) struct os_account a = {0};
    *created = os_account_find(ROUTE_ACCOUNT, &a, NULL) != RC_OK;
    if (!*created)
        return RC_OK;
    const char *group = os_group_is_absent(ROUTE_ACCOUNT) ? "--user-group" : "--gid=" ROUTE_ACCOUNT;
    const char *home = ACCOUNT_HOME;
    return tool_run(&j->s,
                    ARGV(system_program(j, "useradd", "useradd"), "--system", group,
                         "--no-create-home", "--home-dir", home, "--password", "*", "--shell",
                         system_program(j, "nologin", "/bin/false"), ROUTE_ACCOUNT));
}

/* userdel needs --force, because systemd's user manager outlives the last session. */
enum rc sshd_user_remove(struct sshd_job *j)
{
    AUTO(os_account_fini) struct os_account a = {0};
    if (os_account_find(ROUTE_ACCOUNT, &a, NULL) != RC_OK || !is_ours(&a))
        return RC_OK;
    sshd_end_sessions(j, a.uid);
    enum rc rc =
        tool_run(&j->s, ARGV(system_program(j, "userdel", "userdel"), "--force", ROUTE_ACCOUNT));
    sshd_end_sessions(j, a.uid); /* a login may have been in progress */
    if (rc == RC_OK && !os_group_is_absent(ROUTE_ACCOUNT))
        tool_try(ARGV(system_program(j, "groupdel", "groupdel"), ROUTE_ACCOUNT));
    return rc;
}
