#include "ssh/client/direct.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

#define NO_REASON "open failed" /* the only reason text that OpenSSH sends */

static const char *const loopback_names[] = {"localhost", "127.0.0.1", "::1"};

struct direct {
    struct direct_options opt;
    struct ssh_session *session;
    struct ssh_channel *channel;
    struct address trying;
    size_t next;       /* next index in loopback_names; 0 while the given name is tried */
    char *prohibition; /* the server's refusal text for the given name */
};

static void open_channel(struct direct *d);

static void direct_free(struct direct *d)
{
    free(d->prohibition);
    free(d);
}

/* Report the refusal to the caller and free d. Takes ownership of `cause`, which may be NULL. */
static void report_refusal(struct direct *d, enum ssh_refusal refusal, const char *text,
                           char *cause)
{
    /* moat's SSH server (the hub) may append an explanation to "open failed". Print it after the
     * closing parenthesis, so that scripts can still match OpenSSH's "(open failed)". */
    bool explained = slice_has_prefix(slice_str(text), SLICE_LIT(NO_REASON));
    int n = (int)strlen(explained ? NO_REASON : text);
    char *why = mem_printf("ssh: rejected: %s (%.*s)%s%s%s", ssh_refusal_text(refusal), n, text,
                           text + n, cause ? ": " : "", cause ? cause : "");
    d->opt.refused(d->opt.arg, refusal, explained ? NO_REASON : text,
                   refusal == SSH_REFUSAL_LOST ? text : why);
    free(why);
    free(cause);
    direct_free(d);
}

/* Explain that the server permits another loopback name, but not the one that was given. */
static char *of_other_name(const struct direct *d)
{
    char given[ADDRESS_TEXT_MAX];
    char other[ADDRESS_TEXT_MAX];
    address_format(&d->opt.addr, given);
    address_format(&d->trying, other);
    if (d->opt.names == DIRECT_TRY)
        return mem_printf("the SSH server accepts %s but not %s, because it compares host names "
                          "literally; using %s",
                          other, given, other);
    return mem_printf("the SSH server would accept %s but not %s, because it compares host names "
                      "literally; use the accepted name, or set --ssh-try-loopback-names, or add "
                      "permitopen=\"%s\" to this key's line in authorized_keys",
                      other, given, given);
}

static char *of_prohibition(const struct direct *d)
{
    char given[ADDRESS_TEXT_MAX];
    address_format(&d->opt.addr, given);
    if (strcmp(d->prohibition, NO_REASON) != 0)
        return NULL;
    if (d->opt.addr.is_path)
        return mem_printf("the SSH server does not allow this key to connect to %s; see "
                          "AllowStreamLocalForwarding in the server's sshd_config",
                          given);
    return mem_printf("the SSH server does not allow this key to connect to %s%s; if the key's "
                      "line in authorized_keys has permitopen, add permitopen=\"%s\" to it; "
                      "otherwise check that line for restrict and no-port-forwarding, and "
                      "sshd_config for AllowTcpForwarding, DisableForwarding and PermitOpen",
                      given, d->next > 0 ? " by any name (localhost, 127.0.0.1, ::1)" : "", given);
}

static struct layer *on_opened(void *arg, struct ssh_channel *c)
{
    struct direct *d = arg;
    char *note = d->next > 0 ? of_other_name(d) : NULL;
    if (note && d->opt.names == DIRECT_EXPLAIN) {
        report_refusal(d, SSH_REFUSAL_PROHIBITED, d->prohibition, note);
        return NULL;
    }
    struct layer *layer = d->opt.opened(d->opt.arg, c, &d->trying, note);
    free(note);
    direct_free(d);
    return layer;
}

/* Report whether the refusal applies equally to localhost, 127.0.0.1 and ::1. Only moat's SSH
 * server (the hub) sends these texts. Trying another of the names would only add a line to its
 * log. */
static bool is_final(const char *prohibition)
{
    return strstr(prohibition, "grants: [") || strstr(prohibition, "forwarding is disabled") ||
           strstr(prohibition, "forwards are off") /* the wording of moat 0.2 */ ||
           strstr(prohibition, "may not forward");
}

static bool take_next_name(struct direct *d)
{
    const struct address *given = &d->opt.addr;
    if (d->opt.names == DIRECT_LITERAL || given->is_path || !address_host_is_localhost(given->name))
        return false;
    while (d->next < ARRAY_LEN(loopback_names)) {
        snprintf(d->trying.name, sizeof(d->trying.name), "%s", loopback_names[d->next++]);
        if (!address_eq(&d->trying, given))
            return true;
    }
    return false;
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text)
{
    struct direct *d = arg;
    char addr[ADDRESS_TEXT_MAX];
    if (refusal == SSH_REFUSAL_PROHIBITED) {
        if (!d->prohibition)
            d->prohibition = mem_strdup(text);
        if (!is_final(text) && take_next_name(d))
            open_channel(d);
        else
            report_refusal(d, refusal, d->prohibition, of_prohibition(d));
    } else if (refusal != SSH_REFUSAL_CONNECT_FAILED) {
        report_refusal(d, refusal, text, NULL);
    } else if (d->next > 0 && d->opt.names == DIRECT_EXPLAIN) {
        report_refusal(d, SSH_REFUSAL_PROHIBITED, d->prohibition, of_other_name(d));
    } else if (d->trying.is_path && strcmp(text, NO_REASON) == 0) {
        /* For a Unix socket, sshd says only "open failed", whatever the cause. */
        report_refusal(d, refusal, text,
                       mem_printf("the SSH server could not reach %s, or does not permit it "
                                  "(AllowStreamLocalForwarding, or the key's options)",
                                  address_format(&d->trying, addr)));
    } else {
        report_refusal(
            d, refusal, text,
            mem_printf("the SSH server could not reach %s", address_format(&d->trying, addr)));
    }
}

static void open_channel(struct direct *d)
{
    static const struct ssh_opener opener = {on_opened, on_refused};
    const struct ssh_open open = {SSH_CHANNEL_DIRECT, d->trying, d->opt.origin};
    d->channel = ssh_channel_open(d->session, &open, &opener, d);
}

struct direct *direct_open(struct ssh_session *s, const struct direct_options *opt)
{
    struct direct *d = mem_alloc(sizeof(*d));
    *d = (struct direct){.opt = *opt, .session = s, .trying = opt->addr};
    open_channel(d);
    return d;
}

void direct_cancel(struct direct *d)
{
    ssh_channel_cancel(d->channel);
    direct_free(d);
}
