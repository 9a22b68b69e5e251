/* Examines what `moat init` and `moat join` leave besides a server: the client directory, and the
 * CA directory. */
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/diag/cert_text.h"
#include "core/diag/pem_file.h"
#include "doctor/machine/inner.h"
#include "pki/ca/verify.h"
#include "pki/trust/recovery_key.h"
#include "setup/attendant/rotation.h"
#include "setup/authority/authority.h"
#include "setup/authority/cluster_file.h"
#include "setup/node/ports.h"
#include "setup/profile/local_ports.h"
#include "setup/profile/places.h"
#include "setup/profile/profile.h"
#include "setup/profile/renew.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ABOUT_DAMAGE = 1, ABOUT_CLIENT = 2, ABOUT_FAULT = 4, ABOUT_CA = 8 };

struct subject {
    const struct scan *scan;
    const char *dir;
    const char *text; /* a message from the code that reads the directory */
    const struct profile *profile;
    X509 *cert;
    const struct ca_dir *ca;
};

static bool quote(const void *subject, struct rule_values *w)
{
    WORD(w->got, "%s", ((const struct subject *)subject)->text);
    return true;
}

/* ---- The rules about a client directory ---- */

static bool has_expired(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const ASN1_TIME *end = X509_get0_notAfter(s->cert);
    WORD(w->who, "%s", s->profile->settings.user);
    cert_text_date(end, s->scan->opt->now_s, w->got, sizeof(w->got));
    if (cert_text_seconds_until(end, s->scan->opt->now_s) > 0)
        return false;
    w->fix = edit_shell("moat invite --user %s", s->profile->settings.user);
    return true;
}

static bool is_overdue(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    int64_t age_s = -cert_text_seconds_until(X509_get0_notBefore(s->cert), s->scan->opt->now_s);
    WORD(w->who, "%s", s->profile->settings.user);
    WORD(w->want, "%lld", (long long)(age_s / 86400));
    return age_s > RENEW_AGE_S + RENEW_GRACE_S;
}

static bool is_writable_by_others(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    struct stat st;
    (void)w;
    return stat(s->dir, &st) == 0 && st.st_mode & (S_IWGRP | S_IWOTH);
}

/* A test connection would reach a member, which would log a failed TLS handshake. */
static bool has_closed_port(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    struct local_ports ports;
    (void)!local_ports_parse(s->profile->listen, &ports, NULL);
    for (const struct io_address *a = ports.v; a < ports.v + ports.n; a++) {
        int error = ports_try(io_host_is_localhost(a->host) ? "127.0.0.1" : a->host, a->port);
        if (error != 0 && error != EADDRNOTAVAIL)
            continue;
        io_address_text(a, w->got, sizeof(w->got));
        w->fix = error == 0 ? edit_shell("moat join --ssh --listen %s --dir %s", s->profile->listen,
                                         s->dir)
                            : edit_shell("moat join --ssh --listen ADDRESS:PORT --dir %s  # this "
                                         "machine does not have the stored address",
                                         s->dir);
        return true;
    }
    return false;
}

/* ---- The rules about a CA directory ---- */

/* The sentences of `moat pki verify` have the form "FILE: CAUSE: FIX". */
static bool quote_fault(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const char *command = strstr(s->text, ": chmod ");
    size_t n = command ? (size_t)(command - s->text) : strlen(s->text);
    WORD(w->got, "%.*s", (int)n, s->text);
    if (command && strlen(command) > strlen(": chmod 600 ")) {
        AUTO(mem_free_at) char *mode = mem_printf("%.3s", command + strlen(": chmod "));
        w->fix = edit_shell("chmod %s %s", mode, command + strlen(": chmod 600 "));
    } else {
        w->fix =
            edit_shell("moat pki verify --dir %s  # restore damaged files from your copy", s->dir);
    }
    return true;
}

static bool has_late_list(const struct subject *s)
{
    for (size_t i = 0; i < s->ca->cas_n; i++)
        if (!s->ca->cas[i].retired && s->ca->cas[i].crl_until_s < s->ca->now_s + RENEW_GRACE_S)
            return true;
    return false;
}

static bool has_passphrase(const struct ca_dir *ca)
{
    struct pki_key *key = NULL;
    struct err unused = {0};
    enum rc rc = ca_read_key(ca, ca->cas[ca->cas_n - 1].id, NULL, &key, &unused);
    pki_key_free(key);
    return rc == RC_PERMISSION;
}

/* No service can attend to a CA that has a passphrase, or that is outside the service's sandbox.
 * Such a CA is reported only when work is overdue. A service that has stopped has its own rule. */
/* `moat leave` keeps the CA of a cluster that has ended, and the machine may have joined another.
 */
static bool is_of_other_cluster(const char *dir)
{
    AUTO(profile_fini) struct profile own = {0};
    struct cluster_file ca;
    return profile_read(&own, NULL, NULL) == RC_OK &&
           cluster_file_read(dir, &own.arena, &ca, &(struct err){0}) == RC_OK &&
           strcmp(ca.id, own.settings.cluster) != 0;
}

static bool is_unattended(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    bool service = units_are_managed() && strcmp(s->dir, PLACES_SYSTEM_CA) == 0;
    for (size_t i = 0; i < s->scan->program_count; i++)
        if (s->scan->programs[i].kind == PROGRAM_ATTENDANT)
            return false;
    /* The fix for a first member that has stopped is `moat init`, which also attends. */
    for (size_t i = 0; i < s->scan->out->server_count; i++)
        if (!s->scan->out->servers[i].running &&
            strstr(s->scan->out->servers[i].start, "moat init"))
            return false;
    bool by_hand = has_passphrase(s->ca);
    if ((by_hand || (units_are_managed() && geteuid() == 0 && !service)) && !has_late_list(s))
        return false;
    w->fix = service && !by_hand ? mem_strdup("systemctl enable --now moat-ca.service")
                                 : edit_shell("moat pki attend --dir %s", s->dir);
    if (is_of_other_cluster(s->dir)) {
        AUTO(mem_free_at) char *attend = w->fix;
        w->fix = mem_printf("this machine uses another cluster, so remove this directory and its "
                            "recovery key; if the cluster of this CA still exists: %s",
                            attend);
    }
    return true;
}

static bool is_superseded(const void *subject, struct rule_values *w)
{
    (void)w;
    return authority_is_superseded(((const struct subject *)subject)->dir);
}

static bool is_rotation_blocked(const void *subject, struct rule_values *w)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct rotation_file f;
    struct err why = {0};
    enum rc rc = rotation_file_read(((const struct subject *)subject)->dir, &arena, &f, &why);
    WORD(w->got, "%s", rc == RC_OK ? f.waits_for : why.text);
    return rc != RC_OK || f.blocked;
}

static const struct diag_rule rules[] = {
    {"client-dir-damaged", quote, "{got}", "`moat ctl` needs all files of the client directory",
     "run `moat invite --user NAME` on the CA's machine, and the `moat join` command that it "
     "prints "
     "on this one",
     ABOUT_DAMAGE},
    {"client-cert-expired", has_expired, "the certificate of the user {who} has expired: {got}",
     "an expired certificate cannot be used to fetch a new one",
     "{fix}  # on the CA's machine, with the user's rights or --root; then run the `moat join` "
     "command that it prints",
     ABOUT_CLIENT, .last = true},
    {"client-renewal-overdue", is_overdue,
     "the certificate of the user {who} is {want} days old, and has not been renewed",
     "client certificates are renewed when they are 90 days old", "moat join --renew --dir {path}",
     ABOUT_CLIENT, .warning = true},
    {"client-dir-exposed", is_writable_by_others,
     "other users can replace the files in the client directory",
     "only its owner should be able to change a client directory", "chmod go-w {path}",
     ABOUT_CLIENT},
    {"client-port-closed", has_closed_port, "nothing listens on the local port {got}",
     "programs without SSH reach the cluster only through the ports of `moat join --listen`",
     "{fix}", ABOUT_CLIENT},
    {"ca-superseded", is_superseded,
     "this CA directory is superseded: the cluster uses a newer copy, as it does after a recovery "
     "or a restore",
     "commands on this machine should not use an outdated CA directory",
     "mv -T {path} {path}.superseded  # it still contains keys", ABOUT_CA, .warning = true,
     .last = true},
    {"ca-rotation-blocked", is_rotation_blocked, "the rotation of the CAs waits, because {got}",
     "the old CAs stay trusted until the rotation has finished",
     "moat pki rotate-ca --status --dir {path}", ABOUT_CA, .warning = true},
    {"ca-damaged", quote_fault, "{got}",
     "the files of a CA directory must match its record file, and its keys must be private",
     "{fix}", ABOUT_FAULT},
    {"ca-unattended", is_unattended,
     "`moat pki attend` is not running for this CA, so tokens cannot be used, and client "
     "certificates and revocation lists are not renewed",
     "`moat pki attend` should run on the machine that has the CA directory", "{fix}", ABOUT_CA,
     .warning = true},
};

static bool apply(struct scan *scan, struct subject s, unsigned about)
{
    s.scan = scan;
    return rule_apply(rules, ARRAY_LEN(rules), about, &s, s.dir, scan->report);
}

/* ---- The directories ---- */

static bool is_denied(struct scan *s, const char *dir)
{
    bool denied = access(dir, R_OK | X_OK) != 0 && errno == EACCES;
    if (denied)
        rule_report_skipped(s->report, dir, USE_SUDO);
    return denied;
}

static void examine_client_files(struct scan *s, const struct profile *p)
{
    AUTO(origin_fini) struct origin own;
    AUTO(pem_file_fini) struct pem_file cert = {0};
    origin_init(&own);
    pem_file_read(&cert, p->cert, ROLE_CERT);
    X509 *leaf = sk_X509_num(cert.certs) > 0 ? sk_X509_value(cert.certs, 0) : NULL;
    if (leaf &&
        !apply(s, (struct subject){.dir = p->dir, .profile = p, .cert = leaf}, ABOUT_CLIENT))
        return;
    review_tls_files(&(struct review){.origin = &own, .now_s = s->opt->now_s},
                     &(struct conf_tls){.cert = arena_string(&own.arena, slice_str(p->cert)),
                                        .key = arena_string(&own.arena, slice_str(p->key)),
                                        .ca = arena_string(&own.arena, slice_str(p->servers))},
                     false, s->report);
}

static void examine_client(struct scan *s)
{
    AUTO(mem_free_at) char *dir = places_client_dir();
    AUTO(mem_free_at) char *settings = dir ? mem_printf("%s/" PROFILE_SETTINGS_FILE, dir) : NULL;
    AUTO(profile_fini) struct profile p = {0};
    struct err why = {0};
    if (!dir || is_denied(s, dir) || access(settings, F_OK) != 0)
        return;
    if (profile_read(&p, dir, &why) == RC_OK)
        examine_client_files(s, &p);
    else
        (void)apply(s, (struct subject){.dir = dir, .text = why.text}, ABOUT_DAMAGE);
    rule_report_checked(s->report, "the client directory %s", dir);
}

static void verify(struct ca_dir *ca, const char *dir, int64_t now_s, struct pki_list *faults)
{
    int lock = ca_lock_shared(dir);
    struct err why = {0};
    if (ca_open(ca, dir, CHAIN_LOG_READ, now_s, &why) == RC_OK)
        ca_verify(ca, faults);
    else
        pki_list_add(faults, 0, slice_str(why.text));
    fd_close_at(&lock);
}

static void examine_ca(struct scan *s)
{
    AUTO(mem_free_at) char *dir = profile_find_ca();
    AUTO(pki_list_fini) struct pki_list faults = {0};
    AUTO(mem_free_at) char *record = dir ? mem_printf("%s/record", dir) : NULL;
    struct ca_dir ca;
    if (!dir || is_denied(s, dir) || access(record, F_OK) != 0)
        return;
    verify(&ca, dir, s->opt->now_s, &faults);
    if (ca.cas_n > 0)
        (void)apply(s, (struct subject){.dir = dir, .ca = &ca}, ABOUT_CA);
    for (size_t i = 0; i < faults.n; i++)
        (void)apply(s, (struct subject){.dir = dir, .text = faults.v[i].text}, ABOUT_FAULT);
    ca_close(&ca);
    rule_report_checked(s->report, "the CA directory %s", dir);
}

static void find_recovery_key(struct machine *m)
{
    for (size_t i = 0; i < m->server_count && !m->note; i++) {
        const char *config = m->servers[i].where;
        if (*config != '/' || m->servers[i].stranger)
            continue;
        int n = (int)(strrchr(config, '/') - config);
        AUTO(mem_free_at) char *path = mem_printf("%.*s/" RECOVERY_KEY_FILE, n, config);
        if (access(path, F_OK) == 0)
            m->note = mem_printf("the recovery key is still in %s, and would be lost with this "
                                 "machine. Move it to a safe place outside the cluster.",
                                 path);
    }
}

void enrolment_examine(struct scan *s)
{
    find_recovery_key(s->out);
    examine_client(s);
    examine_ca(s);
}
