/* inner - the subject that the rules examine, and their checks. Private to this folder. */
#ifndef MOAT_ETCD_REVIEW_INNER_H
#define MOAT_ETCD_REVIEW_INNER_H

#include "core/diag/pem_file.h"
#include "core/x509/template.h"
#include "etcd/conf/table.h"
#include "etcd/review/edit.h"
#include "etcd/review/review.h"

#include <stdio.h>

#define DAY_S         86400
#define WORD(to, ...) snprintf((to), sizeof(to), __VA_ARGS__)

/* The bits of diag_rule.about. The comments name the fields of struct subject that are set. */
enum about {
    ABOUT_SERVER = 1 << 0,
    ABOUT_NOTE = 1 << 1,       /* note */
    ABOUT_CLIENTS = 1 << 2,    /* side */
    ABOUT_PEERS = 1 << 3,      /* side */
    ABOUT_URL = 1 << 4,        /* side, url */
    ABOUT_FILE = 1 << 5,       /* side, path: a file that has not been read yet */
    ABOUT_CERT = 1 << 6,       /* side, path, file, from_s, until_s */
    ABOUT_SERVED = 1 << 7,     /* the same, for a certificate that a listener presents */
    ABOUT_ISSUER = 1 << 8,     /* the same and issuer, for the certificate of --pki */
    ABOUT_KEY = 1 << 9,        /* side, path, file */
    ABOUT_CA = 1 << 10,        /* side, path, file, from_s, until_s */
    ABOUT_CRL = 1 << 11,       /* the same */
    ABOUT_UNCOVERED = 1 << 12, /* as ABOUT_CERT, and a url that no certificate covers */
    ABOUT_CA_KEY = 1 << 13,    /* path: a file that has the usual name of a CA's key */
    ABOUT_JWT_KEY = 1 << 14,   /* path */
    ABOUT_DATA = 1 << 15,      /* path: the data directory */
};

/* The listeners for clients, or those for peers. */
struct side {
    const struct conf_tls *tls;
    bool peers;
    const struct conf_urls *listen[2]; /* neither is NULL */
    const struct conf_urls *advertised;
};

struct subject {
    const struct review *r;
    const struct conf *conf; /* NULL in review_tls_files */
    struct rule_report *out;
    const char *where; /* the source of the settings */
    const struct conf_note *note;
    const struct side *side;
    const struct conf_url *url;
    const char *path;
    const struct pem_file *file;
    const char *key_path; /* of the certificate in `file`, or NULL */
    const struct pki_template *issuer;
    int64_t from_s; /* the validity period of the file's contents */
    int64_t until_s;
};

typedef bool check_fn(const void *subject, struct rule_values *w);

/* ---- rules.c ---- */

/* Apply the table's rules, and log the findings if the review has a log. A finding that the report
 * already has is not added again. Returns false if an error was found. */
bool rules_apply(const struct subject *s, unsigned about);

/* ---- findings.c ---- */

/* Log the findings of `found`, move the new ones to s->out, and free `found`. borrowed: they
 * come from the rules of `moat doctor tls`. */
void findings_take(const struct subject *s, struct rule_report *found, bool borrowed);

/* ---- trial.c ---- */

/* Return false, with the reason, if the server would not start after the edits. A failure that the
 * server also has without them does not count, because it has a finding of its own. */
bool trial_allows_edits(const struct subject *s, const struct edit *edits, struct err *why);
/* Return true if the server would start with this text as its configuration file. why stays empty
 * if only a real start can tell, because of the setting that changed. */
bool trial_allows_text(const struct subject *s, const struct buf *text,
                       const struct conf_flag *changed, struct err *why);

/* Read the settings that the server would have with this text. Call conf_fini in any case. */
bool trial_read_text(const struct subject *s, const struct buf *text, struct conf *out);

/* ---- settings.c ---- */

/* Return the first listen URL that uses TLS, or NULL. */
const struct conf_url *side_tls_url(const struct side *side);
/* Return true if the side's certificate comes from --pki. */
bool side_uses_pki(const struct subject *s);
bool url_is_wildcard(const struct conf_url *url);
bool settings_are_local(const struct conf *conf); /* clients connect only from this machine */
bool settings_are_kubeadms(const struct review *r);
/* Set w->fix to the command that makes the edits, or to the reason why the server would not start
 * after them. Returns true. */
bool settings_fix(const struct subject *s, struct rule_values *w, const struct edit *edits);

check_fn settings_note_matters, settings_force_new_cluster, settings_v2_open,
    settings_no_compaction, settings_proxy_ignored, settings_discovery_unverified,
    settings_plaintext, settings_auto_tls, settings_no_certificates, settings_pki_without_users,
    settings_no_crl, settings_any_address, settings_shared_ca, settings_http_with_pki,
    settings_http_with_files, settings_http_with_cert_auth, settings_limits_unchecked;

/* ---- files.c, file_checks.c, reissue.c ---- */

void files_review(const struct subject *s);
/* Examine one certificate and key, and the side's CA file and revocation list. */
void files_review_plain(const struct subject *s, bool server);

check_fn file_is_denied, file_is_not_an_issuer, file_has_expired, file_is_not_yet_valid,
    file_expires_soon, file_has_no_host, file_misses_url, file_misses_domain, file_key_is_exposed,
    file_is_ca_key, file_is_empty, file_trusts_issuer;

/* Return the command that replaces the subject's file with a new one. host is a host to add to a
 * certificate, or NULL. The caller frees the result. */
char *reissue_command(const struct subject *s, const char *host);
/* Return the command that issues a member's directory in place of the subject's. */
char *reissue_as_member(const struct subject *s);
/* Return the command that removes the certificate at an index from the subject's CA file. */
char *reissue_without_issuer(const struct subject *s, int index);

/* ---- data.c ---- */

check_fn data_is_etcds, data_is_foreign, data_is_denied, data_is_another_members, data_is_copy,
    data_is_alone, data_cannot_bootstrap, data_is_exposed, data_lacks_space;

#endif
