#include "pki/ca/ssh.h"

#include "core/base/mem.h"
#include "core/base/wr.h"
#include "pki/ca/create.h"
#include "pki/ca/issue.h"
#include "pki/ca/names.h"
#include "ssh/proto/krl.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

/* ---- The CAs ---- */

enum rc ca_ssh_create(struct ca_dir *a, const char *passphrase, bool *made, struct err *err)
{
    enum rc rc = RC_OK;
    *made = false;
    for (enum ssh_cert_kind k = SSH_CERT_USER; k < SSH_CERT_KINDS && rc == RC_OK; k++) {
        if (a->ssh_cas[k])
            continue;
        rc = ca_add_ssh(a, ca_ssh_ids[k], passphrase, err);
        *made = rc == RC_OK;
    }
    return rc;
}

/* Append the SSH CA's public key to blob, in SSH wire format. */
static void write_ca(const struct ca_dir *a, enum ssh_cert_kind kind, struct buf *blob)
{
    if (a->ssh_cas[kind])
        (void)!ssh_line_read(slice_str(a->ssh_cas[kind]), blob, NULL);
}

static enum rc unlock(const struct ca_dir *a, const struct ssh_request *r, struct pki_key **out,
                      struct err *err)
{
    const char *ca = ca_ssh_ids[r->kind];
    AUTO(buf_fini) struct buf is = {0};
    AUTO(buf_fini) struct buf want = {0};
    if (!a->ssh_cas[r->kind])
        return err_set(err, RC_NOT_FOUND,
                       "%s has no SSH CAs yet: run `moat pki ssh init` to create them", a->dir);
    enum rc rc = ca_read_key(a, ca, r->passphrase, out, err);
    if (rc != RC_OK)
        return rc;
    ssh_key_write(*out, &is);
    write_ca(a, r->kind, &want);
    return slice_eq(buf_slice(&is), buf_slice(&want))
               ? RC_OK
               : err_set(err, RC_INVALID, "%s/ca/%s/key.pem: the key does not belong to this CA",
                         a->dir, ca);
}

/* ---- Checking the request and building the certificate ---- */

/* Return true for an IP address, or for a network whose host bits are zero. sshd rejects a network
 * with host bits set. */
static bool is_source(const char *text)
{
    AUTO(mem_free_at) char *address = mem_strdup(text);
    char *slash = strchr(address, '/');
    char *end = NULL;
    uint8_t bytes[16];
    unsigned long size = strchr(text, ':') ? 128 : 32;
    if (slash)
        *slash = '\0';
    unsigned long bits = slash && isdigit((uint8_t)slash[1]) ? strtoul(slash + 1, &end, 10) : size;
    if (inet_pton(size == 32 ? AF_INET : AF_INET6, address, bytes) != 1 || bits > size ||
        (slash && (!end || *end)))
        return false;
    for (unsigned long i = bits; i < size; i++)
        if (bytes[i / 8] & 0x80 >> i % 8)
            return false;
    return true;
}

static enum rc check_host(const char *host, struct err *err)
{
    if (*host == '*')
        return err_set(
            err, RC_INVALID,
            "\"%s\" is a wildcard: list each host, because old SSH clients do not accept patterns",
            host);
    if (names_is_domain(host) || (!strchr(host, '/') && is_source(host)))
        return RC_OK;
    return err_set(err, RC_INVALID, "\"%s\" is not a valid host: %s", host, names_host_hint(host));
}

/* Append a principal. Host names are converted to lower case, because ssh looks them up in lower
 * case. Account names keep their case, because sshd compares them exactly. */
static enum rc add_principal(const struct ssh_request *r, const char *text, struct buf *out,
                             struct err *err)
{
    bool host = r->kind == SSH_CERT_HOST;
    if (!host && (!*text || text[strcspn(text, " \t\r\n,*?\"")]))
        return err_set(err, RC_INVALID, "\"%s\" is not a valid account name: %s", text,
                       strchr(text, ' ')
                           ? "it contains a space; separate accounts with commas only, as in a,b"
                           : "specify an account that exists on the servers");
    enum rc rc = host ? check_host(text, err) : RC_OK;
    if (rc != RC_OK)
        return rc;
    buf_append_u32_big(out, (uint32_t)strlen(text));
    for (; *text; text++)
        buf_append_u8(out, host ? (uint8_t)tolower((uint8_t)*text) : (uint8_t)*text);
    return RC_OK;
}

static enum rc add_options(const struct ssh_request *r, struct buf *critical,
                           struct buf *extensions, struct err *err)
{
    AUTO(buf_fini) struct buf sources = {0};
    for (size_t i = 0; i < r->source_count; i++) {
        if (!is_source(r->sources[i]))
            return err_set(
                err, RC_INVALID, "\"%s\" is neither an address nor a network such as 10.0.0.0/8%s",
                r->sources[i],
                strchr(r->sources[i], ' ')   ? ": remove the space"
                : strchr(r->sources[i], '/') ? ": the host bits of a network address must be zero"
                                             : "");
        buf_printf(&sources, "%s%s", i ? "," : "", r->sources[i]);
    }
    buf_append_u8(&sources, '\0');
    if (r->command)
        ssh_option_write(critical, "force-command", r->command);
    if (r->source_count > 0)
        ssh_option_write(critical, "source-address", (const char *)sources.p);
    for (const char *const *p = r->permit; p && *p; p++)
        ssh_option_write(extensions, *p, NULL);
    return RC_OK;
}

/* A name may have host certificates or user certificates, but not both, so that revoking by name is
 * unambiguous. */
static enum rc check_name(const struct ca_dir *a, const struct ssh_request *r, struct err *err)
{
    const struct issued *is = issued_find(&a->ssh, r->name);
    enum rc rc = names_check(r->name, err);
    if (rc == RC_OK && is && strcmp(is->ca, ca_ssh_ids[r->kind]) != 0)
        rc = err_set(err, RC_EXISTS, "%s already has an SSH %s certificate: choose another name",
                     r->name, r->kind == SSH_CERT_HOST ? "user" : "host");
    return rc;
}

/* Buffers for the encoded fields that a struct ssh_cert points to. */
struct parts {
    struct buf key;
    struct buf principals;
    struct buf critical;
    struct buf extensions;
};

static enum rc read_key(const struct ssh_request *r, struct buf *blob, struct ssh_key *out,
                        struct err *err)
{
    struct pki_key *key = NULL;
    struct err why = {0};
    enum rc rc = ssh_line_read(r->key, blob, &why);
    if (rc == RC_OK)
        rc = ssh_key_parse(buf_slice(blob), out, &why);
    if (rc == RC_OK)
        rc = ssh_key_load(out, &key, &why);
    pki_key_free(key);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "%s: %s", r->path, why.text);
}

static enum rc build_certificate(const struct ca_dir *a, const struct ssh_request *r,
                                 struct parts *of, struct ssh_cert *out, struct err *err)
{
    enum rc rc = check_name(a, r, err);
    if (rc == RC_OK && r->principal_count == 0)
        rc = err_set(err, RC_INVALID, "an SSH certificate needs at least one principal: add %s",
                     r->kind == SSH_CERT_HOST ? "--host" : "--principal");
    if (rc == RC_OK)
        rc = read_key(r, &of->key, &out->key, err);
    for (size_t i = 0; i < r->principal_count && rc == RC_OK; i++)
        rc = add_principal(r, r->principals[i], &of->principals, err);
    if (rc == RC_OK)
        rc = add_options(r, &of->critical, &of->extensions, err);
    out->kind = r->kind;
    out->id = slice_str(r->name);
    out->principals = buf_slice(&of->principals);
    out->critical = buf_slice(&of->critical);
    out->extensions = buf_slice(&of->extensions);
    out->from_s = (uint64_t)(a->now_s - CA_BACKDATE_S);
    out->until_s = (uint64_t)(a->now_s + r->life_s);
    return rc;
}

/* ---- Issuing and revoking ---- */

static enum rc record_certificate(struct ca_dir *a, const struct ssh_request *r, struct slice blob,
                                  struct err *err)
{
    AUTO(buf_fini) struct buf line = {0};
    struct ssh_cert cert;
    enum rc rc = ssh_cert_read(blob, &cert, err);
    if (rc != RC_OK)
        return rc;
    AUTO(mem_free_at) char *serial = mem_printf("%" PRIu64, cert.serial);
    ssh_line_write(blob, r->name, &line);
    buf_append_u8(&line, '\0');
    struct event e = {.kind = EVENT_ISSUE,
                      .name = r->name,
                      .profile = r->kind == SSH_CERT_HOST ? "ssh-host" : "ssh-user",
                      .ca = ca_ssh_ids[r->kind],
                      .serial = serial,
                      .until_s = (int64_t)cert.until_s,
                      .cert = (const char *)line.p};
    rc = issue_check_room(a, err);
    return rc == RC_OK ? ca_log_event(a, &e, err) : rc;
}

enum rc ca_ssh_issue(struct ca_dir *a, const struct ssh_request *r, struct err *err)
{
    struct pki_key *ca = NULL;
    struct parts parts = {0};
    struct ssh_cert cert = {0};
    AUTO(buf_fini) struct buf blob = {0};
    enum rc rc = build_certificate(a, r, &parts, &cert, err);
    if (rc == RC_OK)
        rc = unlock(a, r, &ca, err);
    if (rc == RC_OK) {
        ssh_cert_issue(&cert, ca, &blob);
        rc = record_certificate(a, r, buf_slice(&blob), err);
    }
    pki_key_free(ca);
    buf_fini(&parts.key);
    buf_fini(&parts.principals);
    buf_fini(&parts.critical);
    buf_fini(&parts.extensions);
    return rc;
}

enum rc ca_ssh_revoke(struct ca_dir *a, const char *name, size_t *count, struct err *err)
{
    enum rc rc = RC_OK;
    *count = 0;
    if (!issued_find(&a->ssh, name))
        return err_set(err, RC_NOT_FOUND,
                       "no SSH certificate was issued for %s: `moat pki list` shows all names",
                       name);
    for (size_t i = 0; i < a->ssh.n && rc == RC_OK; i++) {
        const struct issued *is = &a->ssh.v[i]; /* revoking does not reorder the list */
        if (!is->name || strcmp(is->name, name) != 0 || is->revoked_s)
            continue;
        struct event e = {.kind = EVENT_REVOKE,
                          .name = is->name,
                          .ca = is->ca,
                          .serial = is->serial,
                          .until_s = is->until_s};
        rc = ca_log_event(a, &e, err);
        *count += rc == RC_OK;
    }
    return rc;
}

/* ---- Files for ssh and sshd ---- */

static void write_known_hosts(const struct ca_dir *a, struct buf *out)
{
    buf_printf(out, "@cert-authority * %s", a->ssh_cas[SSH_CERT_HOST]);
}

static void write_user_ca(const struct ca_dir *a, struct buf *out)
{
    buf_append_str(out, a->ssh_cas[SSH_CERT_USER]);
}

/* Write the key revocation list (KRL). It includes expired certificates, so that its content
 * depends only on the CA's record file and not on the current time. */
static void write_revoked(const struct ca_dir *a, struct buf *out)
{
    uint64_t *serials = mem_calloc(a->ssh.n + 1, sizeof(*serials));
    uint64_t number = 0;
    int64_t last_s = 0;
    for (size_t i = 0; i < a->ssh.n; i++) {
        number += a->ssh.v[i].revoked_s != 0;
        last_s = a->ssh.v[i].revoked_s > last_s ? a->ssh.v[i].revoked_s : last_s;
    }
    ssh_krl_begin(number, (uint64_t)last_s, out);
    for (enum ssh_cert_kind k = SSH_CERT_USER; k < SSH_CERT_KINDS; k++) {
        AUTO(buf_fini) struct buf ca = {0};
        size_t n = 0;
        for (size_t i = 0; i < a->ssh.n; i++)
            if (a->ssh.v[i].revoked_s && strcmp(a->ssh.v[i].ca, ca_ssh_ids[k]) == 0)
                serials[n++] = strtoull(a->ssh.v[i].serial, NULL, 10);
        write_ca(a, k, &ca);
        if (n > 0)
            ssh_krl_revoke(buf_slice(&ca), serials, n, out);
    }
    free(serials);
}

const struct ssh_file ssh_files[SSH_FILES] = {{"ssh/known_hosts", write_known_hosts},
                                              {"ssh/user_ca.pub", write_user_ca},
                                              {"ssh/revoked_keys", write_revoked}};

enum rc ca_ssh_read(const struct ca_dir *a, const struct issued *i, struct buf *blob,
                    struct ssh_cert *out, struct err *err)
{
    AUTO(buf_fini) struct buf ca = {0};
    enum rc rc = ssh_line_read(slice_str(i->cert), blob, err);
    if (rc == RC_OK)
        rc = ssh_cert_read(buf_slice(blob), out, err);
    if (rc != RC_OK)
        return err_set(err, RC_CORRUPT, "the certificate is corrupt");
    write_ca(a, out->kind, &ca);
    if (!slice_eq(out->signer, buf_slice(&ca)) || strcmp(i->ca, ca_ssh_ids[out->kind]) != 0)
        return err_set(err, RC_CORRUPT, "the certificate was signed by a different CA");
    if (out->serial != strtoull(i->serial, NULL, 10) || (int64_t)out->until_s != i->until_s)
        return err_set(err, RC_CORRUPT,
                       "the certificate's serial number or expiry time differs from its line in "
                       "the CA's record file");
    return RC_OK;
}
