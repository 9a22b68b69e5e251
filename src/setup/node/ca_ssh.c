#include "setup/node/ca_ssh.h"

#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/text/host_pattern.h"
#include "pki/ca/owner.h"
#include "setup/attendant/attendant.h"
#include "setup/node/config.h"
#include "setup/node/jobs.h"
#include "ssh/client/url.h"

#include <unistd.h>

#define SSH_DIR ATTENDANT_HOME "/.ssh"
#define READ_S  10u /* a FIFO in place of a file must not block the start of the service */

struct member {
    struct setup *s;
    struct account account;
    struct tunnel_url url;
    bool per_host;
};

/* ---- As the member's account ---- */

enum { ARG_DESTINATION, ARG_CONFIG, ARG_IDENTITY, ARG_COUNT }; /* "" selects the default */

static void append_known_hosts(const struct sshconf_texts *paths, struct buf *out)
{
    for (size_t i = 0; i < paths->n; i++)
        if (atomic_file_read(paths->at[i], out, NULL) == RC_OK)
            buf_append_u8(out, '\n');
}

static void append_keys(struct setup *s, const struct sshconf_texts *paths, struct buf *out)
{
    for (size_t i = 0; i < paths->n; i++) {
        if (atomic_file_read(paths->at[i], out, NULL) != RC_OK)
            continue;
        buf_append_u8(out, 0);
        (void)!atomic_file_read(setup_text(s, "%s-cert.pub", paths->at[i]), out, NULL);
        buf_append_u8(out, 0);
    }
}

/* Append the known hosts, and then each key and its certificate, all NUL-terminated. No setting is
 * passed on, because the member's account could otherwise run commands as the CA's account. */
static void read_files(const char *const *args, struct buf *out)
{
    AUTO(setup_free) struct setup s = {0};
    struct sshconf_host *host = NULL;
    /* This process has no sandbox, so it runs no command that the account has configured. */
    const struct sshconf_query query = {.destination = args[ARG_DESTINATION],
                                        .file = *args[ARG_CONFIG] ? args[ARG_CONFIG] : NULL,
                                        .is_dry = true};
    alarm(READ_S);
    if (sshconf_host_resolve(&query, &s.arena, &host, &s.err) != RC_OK)
        return;
    if (*args[ARG_IDENTITY])
        tunnel_use_identity(host, args[ARG_IDENTITY], &s.arena);
    for (const struct sshconf_host *h = host; h; h = h->jump) {
        append_known_hosts(&h->user_known_hosts, out);
        append_known_hosts(&h->global_known_hosts, out);
    }
    buf_append_u8(out, 0);
    for (const struct sshconf_host *h = host; h; h = h->jump)
        append_keys(&s, &h->identity_files, out);
}

const struct account_job job_read_ssh_files = {"read-ssh-files", ARG_COUNT, read_files};

/* ---- As the CA's account ---- */

static void put(struct setup *s, const char *path, struct slice text)
{
    if (text.n > 0 && s->err.rc == RC_OK)
        (void)!atomic_file_write(path, text, ATOMIC_FILE_SECRET, &s->err);
}

/* The system's ssh_config still applies to the service, and these settings add to it. */
static enum rc write_files(const struct member *m, struct slice files)
{
    CA_OWNER_SCOPE(ATTENDANT_HOME);
    AUTO(buf_fini) struct buf config = {0};
    AUTO(buf_fini) struct buf route = {0};
    struct setup *s = m->s;
    struct tunnel_url url = m->url;
    if (atomic_file_make_dir(SSH_DIR, &s->err) != RC_OK)
        return s->err.rc;
    put(s, SSH_DIR "/known_hosts", slice_take_until(&files, '\0'));
    if (files.n == 0)
        return err_set(&s->err, RC_NOT_FOUND,
                       "cannot find the member's SSH key for moat-ca.service. Set ssh-id "
                       "in " PLACES_SYSTEM_CONFIG ", and run: systemctl restart moat-ca");
    buf_append_str(&config,
                   "GlobalKnownHostsFile /etc/ssh/ssh_known_hosts " SSH_DIR "/known_hosts\n");
    for (unsigned k = 1; files.n > 0; k++) {
        const char *key = setup_text(s, SSH_DIR "/key-%u", k);
        put(s, key, slice_take_until(&files, '\0'));
        put(s, setup_text(s, "%s-cert.pub", key), slice_take_until(&files, '\0'));
        buf_printf(&config, "IdentityFile %s\n", key);
    }
    put(s, SSH_DIR "/config", buf_slice(&config));
    url.id = *url.id || !m->per_host ? SSH_DIR "/key-1" : "";
    fields_write(attendant_ssh_fields, &url, &route);
    put(s, ATTENDANT_SSH_FILE, buf_slice(&route));
    return s->err.rc;
}

enum rc ca_ssh_copy(struct setup *s)
{
    AUTO(secret_buf_fini) struct buf files = {0};
    struct member m = {s, account_for_service(s, "moat")};
    struct host_url parts;
    struct plan plan;
    const char *pin;
    char ssh_host[ADDRESS_NAME_MAX]; /* through which the member would reach its own address */
    if (m.account.uid == 0 || !ca_owner_is_service(ATTENDANT_HOME))
        return err_set(&s->err, RC_PERMISSION,
                       "only moat-ca.service can copy the member's SSH key. Run: systemctl restart "
                       "moat-ca");
    m.url = (struct tunnel_url){config_read_setting(s, PLACES_SYSTEM_CONFIG, "ssh-url"),
                                config_read_setting(s, PLACES_SYSTEM_CONFIG, "ssh-hostkey"),
                                config_read_setting(s, PLACES_SYSTEM_CONFIG, "ssh-id")};
    if (!*m.url.url)
        return RC_OK;
    if (plan_load(s, "/etc/moat", &plan, &s->err) != RC_OK ||
        tunnel_url_parse(&m.url, &s->arena, &parts, &pin, &s->err) != RC_OK)
        return s->err.rc;
    m.per_host = host_pattern_has_host(parts.addr.name);
    const char *address = plan_exists(&plan) ? plan.address : "localhost";
    if (host_pattern_expand(parts.addr.name, address, ssh_host, &s->err) != RC_OK)
        return s->err.rc;
    const char *destination = setup_text(s, "%s%s%s", parts.user, *parts.user ? "@" : "", ssh_host);
    const char *const args[ARG_COUNT] = {destination, m.per_host ? "" : "none", m.url.id};
    if (!account_job_call(&m.account, &job_read_ssh_files, args, &files))
        return err_set(&s->err, RC_INVALID,
                       "cannot read the SSH settings of the account moat for %s. To see the cause, "
                       "run: journalctl -u moat",
                       m.url.url);
    return write_files(&m, buf_slice(&files));
}
