#include "setup/profile/refusals.h"

#include "core/base/text.h"
#include "core/base/value.h"
#include "etcd/client/calls.h"
#include "ssh/client/pause.h"

#include <inttypes.h>

#define ERROR_MAX 300u /* leaves room for an explanation within ERR_TEXT_MAX */

enum sshd_refusal sshd_refusal_of(const char *error)
{
    if (strstr(error, "kex_exchange_identification") ||
        (strstr(error, "ssh: connect to host ") && strstr(error, "Connection refused")))
        return SSHD_REFUSES_CONNECTION;
    /* The last text is how a server of an earlier release reports a refusal by PAM. */
    if (strstr(error, BASTION_CERT_REFUSED) || strstr(error, LINK_CLOSED_ON_LOGIN) ||
        strstr(error, "Connection closed by "))
        return SSHD_REFUSES_LOGIN;
    return SSHD_NO_REFUSAL;
}

int64_t refusals_pause_s(const char *error)
{
    const enum sshd_refusal refusal = sshd_refusal_of(error);
    const bool is_revoked = strstr(error, "refuses the login: revoked certificate");
    if (refusal == SSHD_REFUSES_LOGIN || is_revoked)
        return REFUSALS_LOGIN_S;
    return refusal == SSHD_REFUSES_CONNECTION ? REFUSALS_CONNECTION_S : 0;
}

/* ---- The notes ---- */

struct note {
    struct slice host;
    char error[ERROR_MAX];
    int64_t left_s; /* not positive if the line is invalid or has expired */
};

static struct note parse_note(struct slice line)
{
    const int64_t now_s = calls_now_s();
    uint64_t at_s;
    if (value_digits(slice_take_until(&line, ' '), 10, INT64_MAX, &at_s) != RC_OK ||
        (int64_t)at_s > now_s) /* the clock was set back */
        return (struct note){0};
    struct note n = {.host = slice_take_until(&line, ' ')};
    text_show(line, n.error, sizeof(n.error));
    const int64_t pause_s = refusals_pause_s(n.error);
    if (pause_s > 0)
        n.left_s = pause_s + 1 - (now_s - (int64_t)at_s); /* the times are rounded down */
    return n;
}

/* Return the host's note that lasts longest, and count its refused logins. */
static struct note find_note(const char *dir, const char *host, unsigned *logins)
{
    AUTO(buf_fini) struct buf text = {0};
    struct note found = {0};
    profile_read_refusals(dir, &text);
    for (struct slice rest = buf_slice(&text); rest.n > 0;) {
        const struct note n = parse_note(slice_take_until(&rest, '\n'));
        if (n.left_s <= 0 || !slice_is(n.host, host))
            continue;
        *logins += refusals_pause_s(n.error) == REFUSALS_LOGIN_S;
        found = n.left_s > found.left_s ? n : found;
    }
    found.host = slice_str(host);
    return found;
}

int64_t refusals_find(const char *dir, const char *host, char error[ERR_TEXT_MAX])
{
    const struct note n = find_note(dir, host, &(unsigned){0});
    memcpy(error, n.error, sizeof(n.error));
    return n.left_s;
}

void refusals_add(const char *dir, const char *host, const char *error)
{
    AUTO(buf_fini) struct buf old = {0};
    AUTO(buf_fini) struct buf text = {0};
    if (refusals_pause_s(error) == 0)
        return;
    profile_read_refusals(dir, &old);
    for (struct slice rest = buf_slice(&old); rest.n > 0;) {
        const struct slice line = slice_take_until(&rest, '\n');
        if (parse_note(line).left_s > 0)
            buf_printf(&text, "%.*s\n", (int)line.n, (const char *)line.p);
    }
    buf_printf(&text, "%" PRId64 " %s %.*s\n", calls_now_s(), host, (int)strcspn(error, "\n"),
               error);
    (void)!profile_set_refusals(dir, buf_slice(&text), NULL);
}

/* ---- Commands ---- */

/* A refused connection does not stop a command, because sshd may only have been restarted. */
static bool find_login(const char *dir, const char *host, struct err *why)
{
    unsigned logins = 0;
    struct note n = find_note(dir, host, &logins);
    /* A booting machine also closes the connection, so only a repetition causes the long pause. */
    if (logins == 1 && strstr(n.error, LINK_CLOSED_ON_LOGIN))
        n.left_s -= REFUSALS_LOGIN_S - REFUSALS_CONNECTION_S;
    if (logins == 0 || n.left_s <= 0)
        return false;
    err_set(why, RC_PERMISSION,
            "%s. To avoid a ban, commands do not log in there again for %" PRId64
            " s, unless you delete %s/" PROFILE_REFUSALS_FILE,
            n.error, n.left_s, dir);
    return true;
}

struct bastion_notes refusals_of_logins(const struct profile *p)
{
    if (!p->routed || p->tests_route || pause_is_exempt())
        return (struct bastion_notes){0};
    return (struct bastion_notes){find_login, refusals_add, p->dir};
}
