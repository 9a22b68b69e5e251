/* The rules for a host from a host list (ssh/client/host_list.h): whether its key is known, what a
 * failed login means, and when a session has to be replaced. */
#include "core/text/outbound.h"
#include "ssh/client/bastion_inner.h"
#include "ssh/client/pause.h"
#include "ssh/proto/revoked.h"

static uint64_t now_ns(const struct bastion_host *h)
{
    return env_now_ns(h->bastion->env);
}

enum rc bastion_listed_admit(struct bastion_host *h, struct sshconf_host *settings, struct err *err)
{
    struct bastion_listed *l = &h->listed;
    if (settings->pinned_host_key) {
        l->unlisted_ns = 0;
        return RC_OK;
    }
    if (outbound_is_host(slice_str(h->name))) /* a stranger may have the address on this LAN */
        return err_set(err, RC_NOT_FOUND, "ssh: no host key is known for %s", h->name);
    if (!l->unlisted_ns)
        l->unlisted_ns = now_ns(h);
    settings->any_host_key =
        h->bastion->accepts_unlisted &&
        now_ns(h) - l->unlisted_ns >= (uint64_t)BASTION_UNLISTED_MS * NS_PER_MS;
    if (settings->any_host_key)
        return RC_OK;
    return err_set(
        err, RC_FOREIGN, "ssh: no host key is known for %s%s", h->name,
        h->bastion->accepts_unlisted ? " yet" : "; if it is a new member, run: moat join --renew");
}

struct err bastion_listed_explain(const struct bastion_host *h, enum rc rc, const char *why,
                                  struct link_outcome outcome)
{
    const struct sshconf_host *host = h->settings.host;
    struct err original = {0};
    struct err err = {0};
    bastion_join_lines(&original, rc, slice_str(why));
    /* Keep the original error text if a jump host or proxy may have caused the failure. */
    if (host->jump || host->proxy_url)
        return original;
    if (rc == RC_FOREIGN)
        err_set(&err, rc,
                "ssh: the host key of %s " BASTION_KEY_UNKNOWN
                ". If that member has a new host key, run `moat join --ssh` there%s",
                h->name,
                h->bastion->accepts_unlisted ? ", and also here if this member was down meanwhile"
                                             : "");
    else if (rc == RC_PERMISSION && strstr(why, LINK_CLOSED_ON_LOGIN))
        err_set(&err, rc,
                "ssh: sshd on %s " LINK_CLOSED_ON_LOGIN
                ", for example because of a PAM rule. Run `moat doctor` there",
                h->name);
    else if (rc == RC_PERMISSION && strstr(why, SSH_REVOKED_TEXT))
        err_set(&err, rc, "ssh: %s refuses the login" SSH_REVOKED_TEXT, h->name);
    else if (rc == RC_PERMISSION)
        err_set(&err, rc,
                "ssh: %s " BASTION_CERT_REFUSED
                " (Permission denied). If that host is still a member, run `moat doctor` there",
                h->name);
    else if (rc == RC_CLOSED && outcome.result == SSH_ATTEMPT_FAILED && !outcome.is_greeted)
        err_set(&err, rc, "%s. If sshd runs there, " BASTION_RATE_LIMIT "%s", original.text,
                bastion_host_share(h) == SSH_SHARE_CLIENT
                    ? ": wait 30 s. To share one connection among commands, run `moat join --ssh "
                      "--listen 12379`"
                : h->bastion->is_member ? ""
                                        : ": wait 30 s");
    return err.rc != RC_OK ? err : original;
}

/* sshd decides at login which ports a session may use, and permits none while the member's server
 * is stopped. Only a new session can reach the server once it has started, so a login has worked
 * only if sshd permits a channel. */
void bastion_listed_note_channel(struct bastion_host *h, const char *prohibited)
{
    struct bastion_listed *l = &h->listed;
    struct link_outcome outcome = link_outcome(h->link);
    struct err failure = {0};
    if (l->channels == (prohibited ? BASTION_PROHIBITED : BASTION_PERMITTED))
        return;
    l->channels = prohibited ? BASTION_PROHIBITED : BASTION_PERMITTED;
    if (prohibited) {
        outcome.result = SSH_ATTEMPT_EARLY;
        err_set(&failure, RC_CLOSED, "%s", prohibited);
    }
    pause_end(h->bastion->env, h->name, outcome, prohibited ? &failure : NULL);
}

bool bastion_listed_needs_login(const struct bastion_host *h)
{
    return !h->bastion->one_attempt && h->listed.channels == BASTION_PROHIBITED &&
           ssh_session_facts(link_session(h->link))->channels == 0 &&
           pause_is_over(h->bastion->env, h->name, bastion_host_share(h));
}
