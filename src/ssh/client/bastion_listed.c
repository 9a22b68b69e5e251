/* Decides when to log in to a host from a host list (ssh/client/host_list.h).
 *
 * The host list and the user's SSH certificate can change at any moment, so both are read again
 * soon after a failure. sshd penalizes failed logins, so a rejected login is retried early only if
 * the list or the certificate has changed. */
#include "ssh/client/bastion_inner.h"

/* If sshd prohibits a channel, moat logs in again after a delay. The delay grows by RELOGIN_STEP_MS
 * each time, up to RELOGIN_MS_MAX. */
#define RELOGIN_STEP_MS 100u
#define RELOGIN_MS_MAX  3000u
/* Each rejected login, up to this many, adds BASTION_BACKOFF_MS to the wait before the next. */
#define REJECTIONS_MAX 12u
/* Replaces REJECTIONS_MAX when a cluster member logs in. It is lower because the quorum may depend
 * on the next login. */
#define MEMBER_REJECTIONS_MAX 3u

static uint64_t now_ns(const struct bastion_host *h)
{
    return env_now_ns(h->bastion->env);
}

enum rc bastion_listed_admit(struct bastion_host *h, struct sshconf_host *settings, uint64_t stamp,
                             struct err *err)
{
    struct bastion_listed *l = &h->listed;
    if (l->rejection.rc != RC_OK && stamp == l->stamp &&
        now_ns(h) - l->rejected_ns < (uint64_t)l->rejections * BASTION_BACKOFF_MS * NS_PER_MS)
        return err_set(err, l->rejection.rc, "%s", l->rejection.text);
    if (stamp != l->stamp || l->rejection.rc == RC_OK)
        l->rejections = 0;
    l->stamp = stamp;
    l->rejection = (struct err){0};
    if (settings->pinned_host_key) {
        l->unlisted_ns = 0;
        return RC_OK;
    }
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

const char *bastion_listed_closed(struct bastion_host *h, enum rc rc, const char *why)
{
    struct bastion_listed *l = &h->listed;
    const struct sshconf_host *host = h->settings.host;
    l->relogin_ns = 0;
    if (rc != RC_FOREIGN && rc != RC_PERMISSION && rc != RC_INVALID)
        return why;
    l->rejected_ns = now_ns(h);
    l->rejections +=
        l->rejections < (h->bastion->accepts_unlisted ? MEMBER_REJECTIONS_MAX : REJECTIONS_MAX);
    /* Keep the original error text if a jump host or proxy may have caused the failure. */
    if (rc == RC_INVALID || host->jump || host->proxy_url)
        bastion_join_lines(&l->rejection, rc, slice_str(why));
    else if (rc == RC_FOREIGN)
        err_set(&l->rejection, rc,
                "ssh: the host key of %s " BASTION_KEY_UNKNOWN
                ". If that member has a new host key, run `moat join --ssh` there%s",
                h->name,
                h->bastion->accepts_unlisted ? ", and also here if this member was down meanwhile"
                                             : "");
    else
        err_set(&l->rejection, rc,
                "ssh: %s " BASTION_CERT_REFUSED
                " (Permission denied). If that host is still a member, run `moat doctor` there",
                h->name);
    return l->rejection.text;
}

/* Schedule a new login if a channel was prohibited. sshd decides at login which ports a session may
 * use, and permits none while the member's server is stopped. Only a new session can reach the
 * server once it has started. */
void bastion_listed_note_channel(struct bastion_host *h, bool permitted)
{
    struct bastion_listed *l = &h->listed;
    if (permitted) {
        l->relogin_ns = 0;
        l->relogins = 0;
    } else if (!l->relogin_ns) {
        l->relogins += l->relogins < RELOGIN_MS_MAX / RELOGIN_STEP_MS;
        l->relogin_ns = now_ns(h) + (uint64_t)l->relogins * RELOGIN_STEP_MS * NS_PER_MS;
    }
}

bool bastion_listed_needs_login(const struct bastion_host *h)
{
    return h->listed.relogin_ns && now_ns(h) >= h->listed.relogin_ns &&
           ssh_session_facts(link_session(h->link))->channels == 0;
}
