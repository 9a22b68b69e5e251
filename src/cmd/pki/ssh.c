/* ssh - the `moat pki ssh` commands, which issue and revoke OpenSSH certificates. */
#include "pki/ca/ssh.h"
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/text/json_write.h"
#include "pki/ca/revoke.h"
#include "setup/authority/authority.h"
#include "ssh/proto/wire.h"

#include <stdio.h>
#include <string.h>

#define VALID_MIN_S 60

/* ---- Output ---- */

/* Append the next entry of a certificate's list: a principal, or an option as NAME or NAME=VALUE.
 */
static void append_entry(struct rd *list, bool is_option, struct buf *out)
{
    buf_append_slice(out, ssh_rd_string(list));
    struct rd value = {.in = is_option ? ssh_rd_string(list) : (struct slice){0}};
    if (value.in.n > 0) {
        buf_append_u8(out, '=');
        buf_append_slice(out, ssh_rd_string(&value));
    }
}

void pki_ssh_json(const struct pki *p, const struct issued *i, const char *file, struct buf *out)
{
    static const char *const names[] = {"principals", "critical", "extensions"};
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf entry = {0};
    struct ssh_cert cert = {0};
    (void)!ca_ssh_read(&p->a, i, &blob, &cert, NULL);
    struct rd lists[] = {{.in = cert.principals}, {.in = cert.critical}, {.in = cert.extensions}};
    struct json_writer w = json_begin(out, JSON_PROTO);
    JSON_PUT(&w, "name", STR(i->name), "profile", STR(i->profile), "state", STR(pki_state(p, i)),
             "ca", STR(i->ca), "serial", STR(i->serial));
    pki_time(&w, "until", i->until_s);
    if (i->revoked_s)
        pki_time(&w, "revoked", i->revoked_s);
    for (size_t k = 0; k < ARRAY_LEN(lists); k++) {
        json_begin_array(&w, names[k]);
        for (; lists[k].in.n > 0 && !lists[k].failed; buf_clear(&entry)) {
            append_entry(&lists[k], k > 0, &entry);
            json_put_value(&w, NULL, BYTES(buf_slice(&entry)));
        }
        json_end(&w);
    }
    if (file)
        JSON_PUT(&w, "file", STR(file));
    json_finish(&w);
}

void pki_ssh_text(const struct pki *p, const struct issued *i, struct buf *out)
{
    static const char *const titles[] = {"for      ", "\nlimits   ", "\nallows   "};
    AUTO(buf_fini) struct buf blob = {0};
    struct ssh_cert cert = {0};
    char until[EVENT_TIME_LEN + 1];
    (void)!ca_ssh_read(&p->a, i, &blob, &cert, NULL);
    struct rd lists[] = {{.in = cert.principals}, {.in = cert.critical}, {.in = cert.extensions}};
    event_time(i->until_s, until);
    buf_printf(out,
               "name     %s\nstate    %s\nprofile  %s\nuntil    %s\nserial   %s\nca       %s\n",
               i->name, pki_state(p, i), i->profile, until, i->serial, i->ca);
    for (size_t k = 0; k < ARRAY_LEN(lists); k++) {
        for (const char *before = titles[k]; lists[k].in.n > 0 && !lists[k].failed; before = ", ") {
            buf_append_str(out, before);
            append_entry(&lists[k], k > 0, out);
        }
    }
}

/* ---- init ---- */

static void print_lines(const struct pki *p, bool made)
{
    struct buf known = {0};
    struct buf user = {0};
    struct buf out = {0};
    ssh_files[0].write(&p->a, &known);
    ssh_files[1].write(&p->a, &user);
    if (p->json) {
        JSON_WRITE(&out, JSON_PROTO, "known_hosts", BYTES(slice_of(known.p, known.n - 1)),
                   "user_ca", BYTES(slice_of(user.p, user.n - 1)), "made", BOOL(made));
        buf_append_u8(&out, '\n');
    } else {
        buf_printf(&out,
                   "The SSH CAs %s. To make clients trust the host CA, add this line to their "
                   "known_hosts (you can replace * with a pattern such as *.example.org):\n\n"
                   "%.*s\n"
                   "To make servers trust the user CA, copy %s/ssh/user_ca.pub and revoked_keys to "
                   "/etc/ssh, and add these lines to sshd_config:\n\n"
                   "TrustedUserCAKeys /etc/ssh/user_ca.pub\n"
                   "RevokedKeys /etc/ssh/revoked_keys\n",
                   made ? "are ready" : "already exist", (int)known.n, (const char *)known.p,
                   p->dir);
    }
    buf_fini(&known);
    buf_fini(&user);
    cli_print(&out, stdout);
}

int moat_pki_ssh_init(struct cli *cli)
{
    struct pki p;
    int status = 0;
    bool made = false;
    if (!pki_begin(&p, cli, 0, 0, &status))
        return status;
    enum rc rc = pki_open(&p, CHAIN_LOG_READ);
    if (rc == RC_OK && !(p.a.ssh_cas[SSH_CERT_USER] && p.a.ssh_cas[SSH_CERT_HOST])) {
        ca_close(&p.a);
        rc = pki_unlock(&p);
        if (rc == RC_OK)
            rc = ca_ssh_create(&p.a, (const char *)p.passphrase.p, &made, &p.err);
        if (rc == RC_OK)
            rc = ca_finish(&p.a, &p.err);
    }
    if (rc == RC_OK)
        print_lines(&p, made);
    return pki_end(&p, rc);
}

/* ---- host, user ---- */

/* Return the certificate's path: --out, or by default next to the key, as with ssh-keygen
 * (id_ed25519-cert.pub). The caller frees the result. */
static char *output_path(const struct cli *cli)
{
    const char *to = flag_given(&cli->flags, "out");
    const char *key = flag_string(&cli->flags, "key");
    size_t n = strlen(key);
    if (to || strcmp(key, "-") == 0)
        return mem_strdup(to ? to : "-");
    n -= n > 4 && strcmp(key + n - 4, ".pub") == 0 ? 4 : 0;
    return mem_printf("%.*s-cert.pub", (int)n, key);
}

static enum rc write_certificate(struct pki *p, const struct issued *is, const char *to)
{
    AUTO(buf_fini) struct buf line = {0};
    struct buf out = {0};
    char until[EVENT_TIME_LEN + 1];
    buf_printf(&line, "%s\n", is->cert);
    if (strcmp(to, "-") == 0) {
        fwrite(line.p, 1, line.n, stdout);
        return RC_OK;
    }
    ca_owner_leave(&p->owner);
    enum rc rc = atomic_file_write(to, buf_slice(&line), ATOMIC_FILE_PUBLIC, &p->err);
    if (rc != RC_OK)
        return rc;
    event_time(is->until_s, until);
    if (p->json) {
        pki_ssh_json(p, is, to, &out);
        buf_append_u8(&out, '\n');
    } else {
        buf_printf(
            &out,
            "%s: certificate written to %s, valid until %s.\n"
            "%s%s\n",
            is->name, to, until,
            strcmp(is->profile, "ssh-host") == 0
                ? "Add this line to the host's sshd_config: HostCertificate "
                : "ssh finds the certificate next to the key; otherwise set: CertificateFile ",
            to);
    }
    cli_print(&out, stdout);
    return RC_OK;
}

static enum rc sign(struct pki *p, struct ssh_request *r)
{
    r->passphrase = (const char *)p->passphrase.p;
    enum rc rc = pki_open(p, CHAIN_LOG_WRITE);
    return rc == RC_OK ? ca_ssh_issue(&p->a, r, &p->err) : rc;
}

/* Sign the request. Decrypt only the key of the SSH CA that signs, because the keys of the other
 * CAs may be stored elsewhere. */
static enum rc unlock_and_sign(struct pki *p, struct ssh_request *r)
{
    enum rc rc = RC_OK;
    if (flag_changed(&p->cli->flags, "passphrase-file"))
        rc = pki_passphrase(p, PKI_CA_KEY, false, &p->passphrase);
    if (rc == RC_OK)
        rc = sign(p, r);
    if (rc != RC_PERMISSION || p->a.record.fd < 0 || p->passphrase.n > 0)
        return rc;
    ca_close(&p->a); /* release the CA's lock while prompting for the passphrase */
    p->err = (struct err){0};
    rc = pki_passphrase(p, PKI_CA_KEY, false, &p->passphrase);
    return rc == RC_OK ? sign(p, r) : rc;
}

static int issue(struct cli *cli, struct ssh_request *r)
{
    const char *key = flag_string(&cli->flags, "key");
    AUTO(mem_free_at) char *to = output_path(cli);
    AUTO(buf_fini) struct buf text = {0};
    struct pki p;
    int status = 0;
    if (!pki_begin(&p, cli, 1, 1, &status))
        return status;
    r->name = cli->args.v[0];
    r->life_s = pki_seconds(cli, "valid");
    if (r->life_s < VALID_MIN_S)
        return cli_usage_error(cli, "--valid must be at least one minute");
    enum rc rc = atomic_file_read(key, &text, &p.err);
    r->path = key;
    r->key = buf_slice(&text);
    if (rc == RC_OK)
        rc = unlock_and_sign(&p, r);
    if (rc == RC_OK)
        rc = ca_update_files(&p.a, &p.err);
    if (rc == RC_OK)
        rc = write_certificate(&p, issued_find(&p.a.ssh, r->name), to);
    return pki_end(&p, rc);
}

int moat_pki_ssh_host(struct cli *cli)
{
    const struct flag_value *hosts = flag_strings(&cli->flags, "host");
    return issue(cli, &(struct ssh_request){.kind = SSH_CERT_HOST,
                                            .principals = hosts->list,
                                            .principal_count = hosts->list_n});
}

int moat_pki_ssh_user(struct cli *cli)
{
    /* Each flag, and the extension that it removes (OpenSSH's PROTOCOL.certkeys). Like ssh-keygen,
     * grant all of these extensions by default. */
    static const char *const all[][2] = {{"no-x11-forwarding", "permit-X11-forwarding"},
                                         {"no-agent-forwarding", "permit-agent-forwarding"},
                                         {"no-port-forwarding", "permit-port-forwarding"},
                                         {"no-pty", "permit-pty"},
                                         {"no-user-rc", "permit-user-rc"}};
    const struct flag_value *accounts = flag_strings(&cli->flags, "principal");
    const struct flag_value *sources = flag_strings(&cli->flags, "source-address");
    const char *permit[ARRAY_LEN(all) + 1] = {0};
    size_t n = 0;
    if (sources->changed && sources->list_n == 0)
        return cli_usage_error(
            cli, "--source-address is empty: the certificate would be accepted from any address");
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (!flag_bool(&cli->flags, all[i][0]))
            permit[n++] = all[i][1];
    return issue(cli, &(struct ssh_request){.kind = SSH_CERT_USER,
                                            .principals = accounts->list,
                                            .principal_count = accounts->list_n,
                                            .command = flag_given(&cli->flags, "force-command"),
                                            .sources = sources->list,
                                            .source_count = sources->list_n,
                                            .permit = permit});
}

/* ---- revoke ---- */

int moat_pki_ssh_revoke(struct cli *cli)
{
    struct pki p;
    struct buf out = {0};
    int status = 0;
    size_t count = 0;
    bool compared = false;
    if (!pki_begin(&p, cli, 1, 1, &status))
        return status;
    enum rc rc = pki_open(&p, CHAIN_LOG_WRITE);
    if (rc == RC_OK && authority_exists(p.dir)) {
        /* Synchronize with the cluster first, because this CA directory may be an outdated copy.
         * pki_publish also imports the certificates that are missing from the directory. */
        compared = pki_publish(&p, &(struct err){0}) == RC_OK;
        rc = pki_open(&p, CHAIN_LOG_WRITE);
    }
    if (rc == RC_OK)
        rc = ca_ssh_revoke(&p.a, cli->args.v[0], &count, &p.err);
    if (rc == RC_OK)
        rc = ca_update_files(&p.a, &p.err);
    if (rc == RC_OK && p.json)
        buf_printf(&out, "{\"revoked\":%zu}\n", count);
    else if (rc == RC_OK && count == 0)
        buf_printf(&out, "%s: no certificates left to revoke\n", cli->args.v[0]);
    else if (rc == RC_OK)
        buf_printf(&out,
                   "%s: %zu certificate(s) revoked\n"
                   "%s/ssh/revoked_keys was updated: copy it to all servers (RevokedKeys) and, if "
                   "a host was revoked, to its clients (RevokedHostKeys)\n",
                   cli->args.v[0], count, p.dir);
    cli_print(&out, stdout);
    if (rc == RC_OK)
        pki_print_scope(&p, compared);
    if (rc == RC_OK)
        pki_warn_of_valid(&p, cli->args.v[0]);
    return pki_end(&p, rc);
}
