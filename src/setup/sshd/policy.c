/* policy - finds the administrator's settings that keep the account out.
 *
 * moat does not override them, but prints an exception for the administrator to add. They are found
 * before the trial login, because sshd and fail2ban block an address after failed logins. */
#include "setup/sshd/inner.h"
#include "ssh/proto/pattern.h"

#define EXCEPTIONS DROP_IN_DIR "/00-allow-" ROUTE_ACCOUNT ".conf"
/* Members and clients have ECDSA keys; tokens and the CA have Ed25519 keys. */
#define CERTIFICATES "ecdsa-sha2-nistp256-cert-v01@openssh.com,ssh-ed25519-cert-v01@openssh.com"

enum test { LISTS_ACCOUNT, OMITS_ACCOUNT, HAS_WORD, HAS_NAMES };

static const struct policy {
    const char *keyword;
    enum test test;
    const char *exception; /* in a Match block, a list replaces the global list */
} policies[] = {
    {"AllowUsers", LISTS_ACCOUNT, ROUTE_ACCOUNT},
    {"AllowGroups", LISTS_ACCOUNT, ROUTE_ACCOUNT},
    {"DenyUsers", OMITS_ACCOUNT, "nobody"},
    {"DenyGroups", OMITS_ACCOUNT, "nobody"},
    {"DisableForwarding", HAS_WORD, "no"},
    {"RefuseConnection", HAS_WORD, "no"},
    {"PubkeyAuthentication", HAS_WORD, "yes"},
    {"AuthenticationMethods", HAS_WORD, "publickey"},
    {"ChrootDirectory", HAS_WORD, "none"},
    {"PubkeyAcceptedAlgorithms", HAS_NAMES, CERTIFICATES},
    {"CASignatureAlgorithms", HAS_NAMES, "ssh-ed25519"},
};

/* The patterns have the form NAME or NAME@HOSTS. The account's only group has the same name. */
static bool lists_account(const struct sshd_job *j, struct slice patterns)
{
    while (patterns.n > 0) {
        struct slice hosts = slice_take_until(&patterns, ' ');
        if (ssh_pattern_matches(slice_take_until(&hosts, '@'), SLICE_LIT(ROUTE_ACCOUNT), false) &&
            (hosts.n == 0 || ssh_patterns_match_client(hosts, j->sshd.host) == SSH_MATCH_YES))
            return true;
    }
    return false;
}

static bool admits(struct sshd_job *j, const struct policy *p, const char *value)
{
    struct slice name;
    if (p->test == HAS_WORD)
        return strcmp(value, "any") == 0 ||
               strstr(setup_text(&j->s, " %s ", value), setup_text(&j->s, " %s ", p->exception));
    if (p->test != HAS_NAMES)
        return lists_account(j, slice_str(value)) == (p->test == LISTS_ACCOUNT);
    for (struct slice needed = slice_str(p->exception); ssh_names_next(&needed, &name);)
        if (ssh_patterns_match(slice_str(value), name, false) != SSH_MATCH_YES)
            return false;
    return true;
}

enum rc sshd_policy_check(struct sshd_job *j, const char *settings)
{
    struct setup *s = &j->s;
    const char *causes = "";
    const char *lines = "";
    for (const struct policy *p = policies; p < policies + ARRAY_LEN(policies); p++) {
        const char *value = sshd_setting(j, settings, p->keyword);
        if (!*value || admits(j, p, value))
            continue;
        causes = setup_text(s, "%s%s\"%s %s\"", causes, *causes ? ", " : "", p->keyword, value);
        lines = setup_text(s, "%s '%s %s'", lines, p->keyword, p->exception);
    }
    if (!*causes)
        return RC_OK;
    if (strstr(lines, "AllowUsers") && strchr(sshd_setting(j, settings, "AllowUsers"), '@'))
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

/* The drop-in must set these two keywords in order to restrict the account. */
void sshd_policy_report_exceptions(struct sshd_job *j)
{
    static const char *const defaults[][2] = {{"AllowTcpForwarding", "yes"}, {"PermitOpen", "any"}};
    for (size_t i = 0; i < ARRAY_LEN(defaults); i++) {
        const char *value = sshd_setting(j, j->before, defaults[i][0]);
        if (strcmp(value, defaults[i][1]) != 0 &&
            strcmp(value, sshd_setting(j, j->drop_in, defaults[i][0])) != 0)
            j->opt->say("That file overrides sshd's \"%s %s\" for " ROUTE_ACCOUNT " only.",
                        defaults[i][0], value);
    }
}
