/* Evaluates the Host and Match lines of ssh_config(5) to decide which blocks apply to a host. */
#include "ssh/config/client_draft.h"
#include "ssh/config/shell.h"
#include "ssh/proto/pattern.h"

bool client_host_applies(const struct client_draft *d, const struct sshconf_setting *s)
{
    const char *name = d->is_final ? d->host.hostname : d->host.alias;
    bool applies = false;
    for (size_t i = 0; i < s->n; i++) {
        bool negated = s->words[i][0] == '!';
        if (!ssh_pattern_matches(slice_str(s->words[i] + negated), slice_str(name), false))
            continue;
        if (negated)
            return false;
        applies = true;
    }
    return applies;
}

static const char *session_type(const struct client_draft *d)
{
    if (d->host.subsystem)
        return "subsystem";
    if (d->host.no_session)
        return "none";
    return d->query->command ? "exec" : "shell";
}

/* Return the string that a Match criterion compares with its patterns, or NULL if the criterion is
 * unknown or does not compare strings. */
static const char *subject_of(const struct client_draft *d, const char *criterion)
{
    if (client_word_is(criterion, "host"))
        return client_draft_hostname(d);
    if (client_word_is(criterion, "originalhost"))
        return d->host.alias;
    if (client_word_is(criterion, "user") && d->host.user)
        return d->host.user;
    if (client_word_is(criterion, "user,localuser"))
        return d->local_user;
    if (client_word_is(criterion, "tagged"))
        return d->tag ? d->tag : "";
    if (client_word_is(criterion, "command"))
        return d->query->command ? d->query->command : "";
    if (client_word_is(criterion, "sessiontype"))
        return session_type(d);
    return client_word_is(criterion, "version") ? "moat" : NULL;
}

/* Evaluate "Match exec". `matters` is false if an earlier criterion has already failed; the
 * command's tokens are then validated, but the command is not run. */
static enum rc run_exec(const struct client_draft *d, const char *command, bool matters,
                        bool *holds, struct err *err)
{
    struct err why = {0};
    int status = 1;
    enum rc rc = client_draft_expand(d, EXPAND_TOKENS | EXPAND_FOR_MATCH, &command, err);
    if (rc != RC_OK || !matters || d->is_dry)
        return rc;
    const char *const argv[] = {sshconf_shell(), "-c", command, NULL};
    if (sshconf_run(argv, &status, &why) != RC_OK)
        return err_set(err, why.rc, "match exec '%s' error: %s", command, why.text);
    *holds = status == 0;
    return RC_OK;
}

static enum rc check_criterion(const struct client_draft *d, const char *name, const char *value,
                               bool matters, bool *holds, struct err *err)
{
    const char *subject = subject_of(d, name);
    if (!subject && !client_word_is(name, "exec,localnetwork"))
        return err_set(
            err, RC_INVALID,
            "Unsupported Match attribute %s: expected host, originalhost, user, localuser, "
            "localnetwork, exec, tagged, command, sessiontype, version, canonical, final or all",
            name);
    if (!value || (!*value && !client_word_is(name, "tagged,command")))
        return err_set(err, RC_INVALID, "Missing Match criteria for %s", name);
    if (client_word_is(name, "exec"))
        return run_exec(d, value, matters, holds, err);
    if (!subject && ssh_patterns_have_bad_network(slice_str(value)))
        return err_set(err, RC_INVALID,
                       "Match localnetwork \"%s\" has an invalid network: use CIDR notation, such "
                       "as 192.0.2.0/24",
                       value);
    if (!subject)
        *holds = client_is_in_network(slice_str(value));
    else if (!*subject) /* an unset tag or command matches the pattern "", but not "*" */
        *holds = !*value;
    else
        *holds = ssh_patterns_match(slice_str(value), slice_str(subject),
                                    client_word_is(name, "*host")) == SSH_MATCH_YES;
    return RC_OK;
}

enum rc client_match_applies(struct client_draft *d, const struct sshconf_setting *s, bool *applies,
                             struct err *err)
{
    for (size_t i = 0; i < s->n; i++) {
        bool negated = s->words[i][0] == '!';
        char *rest = arena_printf(d->arena, "%s", s->words[i] + negated);
        const char *name = strsep(&rest, "=");
        bool holds = false;
        if (client_word_is(name, "all,canonical,final")) {
            d->wants_final |= client_word_is(name, "final") && !negated;
            holds = client_word_is(name, "all") || d->is_final;
        } else {
            const char *value = rest ? rest : ++i < s->n ? s->words[i] : NULL;
            if (!rest && value && *value == '=') /* "Match host =name": skip the '=' */
                value++;
            enum rc rc = check_criterion(d, name, value, *applies, &holds, err);
            if (rc != RC_OK)
                return rc;
        }
        *applies &= holds != negated;
    }
    return RC_OK;
}
