#include "server/run/pki_dir.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/x509/member.h"
#include "net/io/address.h"

#include <errno.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define CLIENT_PORT 2379

static bool read_certificate(const char *dir, struct pki_template *out)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/cert.pem", dir);
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_cert *cert = NULL;
    bool read = atomic_file_read(path, &pem, NULL) == RC_OK &&
                pki_cert_read(buf_slice(&pem), &cert, NULL) == RC_OK &&
                pki_cert_template(cert, out, NULL) == RC_OK;
    pki_cert_free(cert);
    return read;
}

static bool lacks_file(const char *dir, const char *name)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    return access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

/* Reject a --pki directory that was not issued to a member. A directory that lacks only cert.pem is
 * accepted, because the server may still have an earlier certificate. */
static enum rc check_is_issued(const struct conf *conf, struct err *err)
{
    const char *dir = conf->pki;
    struct stat st;
    if (!lacks_file(dir, "cert.pem"))
        return RC_OK;
    if (!lacks_file(dir, "record"))
        return err_set(err, RC_INVALID,
                       "cannot use --pki %s: this is a CA directory, which a server must not "
                       "read. Pass the member's own directory, %s/issued/NAME, or a copy of it",
                       dir, dir);
    if (!lacks_file(dir, "members.pem") || !lacks_file(dir, "ca.pem") ||
        !slice_has_prefix(slice_str(conf->peer_tls.ca), slice_str(dir)))
        return RC_OK;
    return err_set(err, RC_NOT_FOUND,
                   "cannot use --pki %s: %s. Pass the directory issued/NAME that this command "
                   "creates in the CA directory, or a copy of it: moat pki issue NAME --profile "
                   "member --host HOST",
                   dir,
                   stat(dir, &st) != 0   ? "the directory does not exist"
                   : S_ISDIR(st.st_mode) ? "the directory has no cert.pem"
                                         : "it is a file, not a directory");
}

static void append_url(struct buf *list, const char *host)
{
    bool v6 = strchr(host, ':');
    buf_printf(list, "%shttps://%s%s%s:%d", list->n ? "," : "", v6 ? "[" : "", host, v6 ? "]" : "",
               CLIENT_PORT);
}

static enum rc replace_urls(struct conf_urls *urls, const struct buf *list, struct err *err)
{
    conf_urls_fini(urls);
    return conf_urls_parse(buf_slice(list), urls, err);
}

/* Report whether `host` is the --discovery-srv domain. Every member's certificate covers that
 * domain, so the domain does not identify a member. */
static bool is_srv_domain(const struct conf *conf, const char *host)
{
    const char *domain = conf->discovery.domain;
    size_t n = strlen(host);
    return strncasecmp(domain, host, n) == 0 && (domain[n] == '\0' || strcmp(domain + n, ".") == 0);
}

static enum rc default_urls(struct conf *conf, const struct pki_list *hosts, struct err *err)
{
    static const char *const loopback[] = {"localhost", "127.0.0.1", "::1"};
    AUTO(buf_fini) struct buf advertise = {0};
    AUTO(buf_fini) struct buf listen = {0};
    /* If the certificate covers a loopback host, listen only on loopback by default. */
    for (size_t i = 0; i < ARRAY_LEN(loopback); i++) {
        if (pki_list_contains(hosts, loopback[i])) {
            append_url(&advertise, loopback[i]);
            append_url(&listen, loopback[i]);
            break;
        }
    }
    bool stays_local = advertise.n > 0;
    for (size_t i = 0; !stays_local && i < hosts->n && i < CONF_URLS_MAX; i++) {
        if (hosts->n > 1 && is_srv_domain(conf, hosts->v[i].text))
            continue;
        append_url(&advertise, hosts->v[i].text);
        if (hosts->v[i].kind == PKI_IP && io_host_is_own(hosts->v[i].text))
            append_url(&listen, hosts->v[i].text);
    }
    if (listen.n == 0)
        append_url(&listen, "0.0.0.0");
    enum rc rc = replace_urls(&conf->advertise_client_urls, &advertise, err);
    return rc == RC_OK ? replace_urls(&conf->listen_client_urls, &listen, err) : rc;
}

enum rc pki_dir_apply(struct conf *conf, struct err *err)
{
    struct pki_template issuer = {0};
    struct pki_list hosts = {0};
    const char *dir = conf->pki;
    if (!*dir || (*conf->client_tls.cert && *conf->peer_tls.cert))
        return RC_OK;
    if (!read_certificate(dir, &issuer))
        return check_is_issued(conf, err);
    enum rc rc = RC_OK;
    pki_member_hosts(&issuer, &hosts);
    if (!issuer.ca && lacks_file(dir, "members.pem"))
        rc = err_set(err, RC_INVALID,
                     "cannot use --pki %s: the directory was not issued with the member profile. "
                     "Issue one with `moat pki issue NAME --profile member --host HOST`, or pass "
                     "its files with --cert-file, --key-file and --trusted-ca-file (for peers: "
                     "--peer-cert-file, --peer-key-file, --peer-trusted-ca-file)",
                     dir);
    else if (conf->default_client_urls && hosts.n > 0)
        rc = default_urls(conf, &hosts, err);
    pki_list_fini(&hosts);
    pki_template_fini(&issuer);
    return rc;
}
