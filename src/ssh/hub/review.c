#include "ssh/hub/review.h"

#include "core/os/account.h"
#include "core/os/clock.h"
#include "ssh/config/wrappers.h"
#include "ssh/policy/lockout.h"

#include <unistd.h>

static void add_account(struct permit_survey *survey, const struct sshconf_server *server,
                        const char *name, const struct permit_attempt *attempt)
{
    AUTO(permit_account_fini) struct permit_account account = {0};
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    if (permit_account_find(name, &account, NULL) != RC_OK)
        return;
    permit_survey_add_keys(survey, permit_keys_new(server, &account, &files), account.name,
                           attempt);
}

void hub_review_add_accounts(struct permit_survey *survey, const struct sshconf_server *server,
                             const char *only, struct permit_attempt attempt)
{
    AUTO(buf_fini) struct buf names = {0};
    attempt.local_port = server->n_listens > 0 ? server->listens[0].port : 0;
    attempt.now_s = (uint64_t)os_clock_wall_ms() / 1000;
    if (!only && geteuid() == 0)
        os_account_names(&names);
    else
        add_account(survey, server, only, &attempt);
    for (size_t at = 0; at < names.n; at += strlen((const char *)names.p + at) + 1)
        add_account(survey, server, (const char *)names.p + at, &attempt);
}

void hub_review_finish(struct permit_survey *survey, struct sshconf_server *server)
{
    struct sshconf_at at;
    struct err why = {0};
    if (permit_lockout_check(server, &at, &why) != RC_OK)
        sshconf_note(&server->notes, SSHCONF_DEAD, at, "%s", why.text);
    permit_survey_review(survey);
    sshconf_wrappers_review(SSHCONF_WRAPPERS_DIR, &server->notes);
}
