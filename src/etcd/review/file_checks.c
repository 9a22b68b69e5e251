/* The checks of single files. */
#include "core/base/mem.h"
#include "core/diag/cert_text.h"
#include "core/os/disk.h"
#include "core/x509/member.h"
#include "etcd/client/discover.h"
#include "etcd/review/inner.h"
#include "pki/doctor/cert_rules.h"
#include "pki/doctor/name.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

/* Enough of a PEM file to see whether it is an encrypted key, and too little to contain any of the
 * key itself. */
#define KEY_HEAD_BYTES 36

static X509 *leaf_of(const struct subject *s)
{
    return sk_X509_value(s->file->certs, 0);
}

/* Return the command that lets the server's group read a file, and enter its directory. */
static char *grant_group(const struct subject *s)
{
    const struct origin *o = s->r->origin;
    AUTO(mem_free_at) char *group = mem_printf("%u", (unsigned)o->groups[0]);
    AUTO(mem_free_at) char *dir = os_disk_parent(s->path);
    if (origin_may(o, dir, X_OK))
        return edit_shell("chgrp %s %s && chmod 640 %s", group, s->path, s->path);
    return edit_shell("chgrp %s %s %s && chmod g+x %s && chmod 640 %s", group, dir, s->path, dir,
                      s->path);
}

bool file_is_denied(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (origin_may(s->r->origin, s->path, R_OK))
        return false;
    origin_account(s->r->origin, w->who, sizeof(w->who));
    w->fix = grant_group(s);
    return true;
}

bool file_is_not_an_issuer(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    w->fix = s->issuer->ca ? NULL : reissue_as_member(s);
    return w->fix;
}

/* ---- Dates ---- */

static bool describe_date(const struct subject *s, int64_t at_s, struct rule_values *w)
{
    ASN1_TIME *at = ASN1_TIME_set(NULL, at_s);
    cert_text_name(s->file->role == ROLE_CRL
                       ? X509_CRL_get_issuer(sk_X509_CRL_value(s->file->crls, 0))
                       : X509_get_subject_name(leaf_of(s)),
                   w->who, sizeof(w->who));
    if (at)
        cert_text_date(at, s->r->now_s, w->got, sizeof(w->got));
    ASN1_TIME_free(at);
    return true;
}

static bool fix_by_reissue(const struct subject *s, const char *host, struct rule_values *w)
{
    w->fix = reissue_command(s, host);
    return true;
}

bool file_has_expired(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return s->until_s <= s->r->now_s && describe_date(s, s->until_s, w) &&
           fix_by_reissue(s, NULL, w);
}

bool file_is_not_yet_valid(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return s->from_s > s->r->now_s && describe_date(s, s->from_s, w);
}

/* Short-lived certificates are renewed in the last third of their lifetime. */
bool file_expires_soon(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    int64_t left_s = s->until_s - s->r->now_s;
    return left_s > 0 && left_s <= (int64_t)CERT_SOON_DAYS * DAY_S &&
           left_s <= (s->until_s - s->from_s) / 4 && describe_date(s, s->until_s, w) &&
           fix_by_reissue(s, NULL, w);
}

/* ---- Hosts ---- */

bool file_has_no_host(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    cert_text_name(X509_get_subject_name(leaf_of(s)), w->who, sizeof(w->who));
    return name_check(leaf_of(s), NULL) == NAME_ABSENT && fix_by_reissue(s, NULL, w);
}

bool file_misses_url(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    AUTO(pki_list_fini) struct pki_list hosts = {0};
    if (s->issuer)
        pki_member_hosts(s->issuer, &hosts);
    else
        name_list(leaf_of(s), w->got, sizeof(w->got));
    for (size_t i = 0, n = 0; i < hosts.n && n < sizeof(w->got); i++)
        n += (size_t)snprintf(w->got + n, sizeof(w->got) - n, "%s%s", i ? ", " : "",
                              hosts.v[i].text);
    WORD(w->want, "%s", s->url->text);
    return fix_by_reissue(s, s->url->host, w);
}

bool file_misses_domain(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    if (!s->conf || !s->side->peers)
        return false;
    const struct conf_discovery *d = &s->conf->discovery;
    bool required = d->require_domain && !s->r->origin->real_etcd;
    WORD(w->want, "%s", client_required_domain(d->domain, s->side->tls->ca, required));
    size_t n = strlen(w->want);
    if (n > 0 && w->want[n - 1] == '.')
        w->want[n - 1] = '\0';
    if (n == 0 || name_check(leaf_of(s), w->want) == NAME_MATCHES)
        return false;
    if (!*s->side->tls->ca)
        return fix_by_reissue(s, w->want, w);
    return settings_fix(s, w,
                        (const struct edit[]){{"discovery-srv-require-domain", "false"}, {0}});
}

/* ---- Keys ---- */

bool file_key_is_exposed(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct origin *o = s->r->origin;
    struct stat st;
    if (stat(s->path, &st) != 0 || !(st.st_mode & S_IROTH))
        return false;
    bool owns = o->uid == 0 || o->uid == st.st_uid;
    w->fix = os_disk_is_secret_mount(s->path) ? edit_shell("set defaultMode: 0440 and an fsGroup")
             : owns                           ? edit_shell("chmod 600 %s", s->path)
                                              : grant_group(s);
    return true;
}

static bool is_plain_key(const char *path)
{
    char head[KEY_HEAD_BYTES + 1] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return false;
    ssize_t n = read(fd, head, KEY_HEAD_BYTES);
    close(fd);
    return n > 0 && !strstr(head, "ENCRYPTED") && !strstr(head, "\nProc") &&
           (strstr(head, "PRIVATE KEY") || strstr(head, "EC PARAMETERS"));
}

bool file_is_ca_key(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct origin *o = s->r->origin;
    AUTO(mem_free_at) char *next = mem_printf("%s.new", s->path);
    struct stat st;
    if (stat(s->path, &st) != 0 || !origin_may(o, s->path, R_OK) || !is_plain_key(s->path))
        return false;
    if (o->uid != 0 && o->uid != st.st_uid)
        w->fix = edit_shell("chmod 600 %s", s->path);
    else
        w->fix = edit_shell("openssl pkey -aes256 -in %s -out %s && mv %s %s  # or move the key to "
                            "another machine",
                            s->path, next, next, s->path);
    return true;
}

bool file_is_empty(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const char *method = s->conf->jwt.sign_method;
    struct stat st;
    if (stat(s->path, &st) == 0 ? st.st_size > 0 || !S_ISREG(st.st_mode) : errno != ENOENT)
        return false;
    const char *make = "genpkey -algorithm RSA";
    if (strncmp(method, "HS", 2) == 0)
        make = "rand -hex 32";
    else if (strcmp(method, "EdDSA") == 0)
        make = "genpkey -algorithm ED25519";
    else if (strncmp(method, "ES", 2) == 0)
        make = strcmp(method, "ES256") == 0   ? "ecparam -genkey -noout -name prime256v1"
               : strcmp(method, "ES384") == 0 ? "ecparam -genkey -noout -name secp384r1"
                                              : "ecparam -genkey -noout -name secp521r1";
    AUTO(mem_free_at) char *file = edit_shell("%s", s->path);
    w->fix = mem_printf("(umask 077; openssl %s >%s)  # all members need the same key, and any "
                        "pub-key must match it",
                        make, file);
    return true;
}

bool file_trusts_issuer(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const STACK_OF(X509) *cas = s->file->certs;
    for (int i = 0; s->conf && i < sk_X509_num(cas); i++) {
        X509 *ca = sk_X509_value(cas, i);
        if (X509_self_signed(ca, 0) == 1 || !X509_check_ca(ca))
            continue;
        for (int k = 0; k < sk_X509_num(cas); k++) {
            if (X509_check_issued(sk_X509_value(cas, k), ca) != X509_V_OK)
                continue;
            cert_text_name(X509_get_subject_name(ca), w->who, sizeof(w->who));
            cert_text_name(X509_get_issuer_name(ca), w->got, sizeof(w->got));
            w->fix = reissue_without_issuer(s, k);
            return true;
        }
    }
    return false;
}
