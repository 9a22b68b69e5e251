/* tls_config - the TLS settings of a daemon's client listeners or of its peer listeners.
 *
 * It performs the handshake of incoming connections, reloads certificates, CAs and revocation lists
 * when their files change, and warns before they expire. */
#ifndef MOAT_DAEMON_LISTEN_TLS_CONFIG_H
#define MOAT_DAEMON_LISTEN_TLS_CONFIG_H

#include "core/env/env.h"
#include "daemon/listen/auto_tls.h"
#include "daemon/listen/peer_san.h"
#include "daemon/listen/tls_rescan.h"
#include "net/http/http.h"
#include "net/tls/lost_crl.h"
#include "net/tls/tls.h"

#define TLS_CONFIG_CHECK_S 10u /* seconds between checks for changed or expired files */
/* seconds between checks for changed TLS files on a member that connects to peers with TLS */
#define TLS_CONFIG_OUTGOING_S   1u
#define TLS_CONFIG_RENEW_H      12u /* hours between rotations of the session ticket keys */
#define TLS_CONFIG_OUTGOING_MAX 2u  /* maximum number of calls to tls_config_watch */

/* The strings and URL lists must outlive the tls_config. */
struct tls_config_options {
    bool enabled; /* if false, no file is loaded, because no listener uses TLS */
    /* The TLS files, the rules for client certificates, the TLS versions and the cipher suites.
     * cert and cacert must not be NULL. If cert is empty, a certificate is created as auto_tls
     * specifies. */
    struct tls_options tls;
    struct auto_tls_options auto_tls;
    /* The CRL file is that of the --pki directory, and the caller applies and stores the lists that
     * the cluster publishes. These replace the file if it is lost (net/tls/lost_crl.h). */
    bool follows_crls;
    bool peers;       /* the settings are for peer listeners, not client listeners */
    bool any_address; /* do not check a peer's address against its certificate */
    /* Peers arrive through this machine's SSH server, which hides their addresses, so the address
     * of a connection from this machine is not checked. */
    bool behind_sshd;
    bool proxy;  /* report a verified client's name even without tls.clients.ask */
    bool strict; /* a world-readable private key is an error, not a warning */
    /* The caller logs the warnings about the files as they are at the start (etcd/review), so only
     * later changes are warned about. */
    bool reviewed;
    /* A warning is logged for each of these URLs that the certificate does not cover. Any of the
     * lists may be NULL. */
    const struct conf_urls *advertised_urls;
    const struct conf_urls *listen_urls[2];
    /* Optional: an ALPN protocol besides HTTP, and the function that serves it. `serve_http` is the
     * function of the listener that has accepted the connection. */
    const char *protocol;
    struct layer *(*serve_protocol)(void *arg, const struct http_peer *peer,
                                    listen_serve_fn *serve_http);
};

struct tls_config {
    struct io_loop *loop;
    struct env *env;
    struct tls_config_options opt;
    const char *cert; /* path of the certificate in use, whether configured or generated */
    const char *key;
    struct auto_tls own;                           /* the generated certificate, if any */
    struct tls *tls;                               /* NULL if no listener uses TLS */
    struct tls *outgoing[TLS_CONFIG_OUTGOING_MAX]; /* borrowed from callers of tls_config_watch */
    size_t outgoing_count;
    struct timer check;          /* fires every TLS_CONFIG_CHECK_S seconds */
    struct timer outgoing_check; /* fires every TLS_CONFIG_OUTGOING_S seconds */
    uint64_t renew_ns;           /* time of the next rotation of the session ticket keys */
    /* the next file check also renews the generated certificate and ticket keys if due */
    bool upkeep_wanted;
    bool reload_wanted; /* the next scan reloads the files even if they have not changed */
    struct tls_rescan rescan;
    struct tls_config_scan { /* owned by the worker thread while a scan runs */
        bool upkeep;
        bool keys_due;
        bool renews; /* this scan renews the generated certificate if it is due */
        struct auto_tls own;
        enum rc own_rc;
        struct err own_err;
        struct buf published;
        enum rc kept_rc;
        struct err kept_err;
        enum rc restore_rc; /* RC_END unless a lost CRL file was written */
        struct err restore_err;
        struct tls_reading served; /* served.tls is NULL if no listener uses TLS */
        struct tls_reading outgoing[TLS_CONFIG_OUTGOING_MAX];
        size_t outgoing_count;
    } scan;
    struct tls_crl_fallback crl_fallback; /* with opt.follows_crls */
    bool restore_failed;                  /* the failure to restore the CRL file has been logged */
    bool renewal_failed;                  /* the generated certificate could not be renewed */
    char *issuer; /* path of the issuer's certificate with --pki; otherwise NULL */
    /* For clients with --pki, the lists of files in which the CA's server certificate
     * (daemon/listen/kept_cert.h) precedes the generated one; otherwise NULL. */
    char *both_certs;
    char *both_keys;
    bool serves_both;
    struct buf published; /* from tls_config_offer */
    struct tls_config_file {
        struct tls_expiry end;
        unsigned days; /* the threshold, in days, of the last expiry warning for this file */
    } files[TLS_EXPIRIES_MAX];
    size_t file_count;
    struct tls_errors errors;
};

/* Load the configured certificate, key, CA and revocation list. The caller must call
 * tls_config_close even if this fails, and s must not move until then. */
MUST_USE enum rc tls_config_open(struct tls_config *s, struct io_loop *loop,
                                 const struct tls_config_options *opt, struct err *err);
/* Generate and load a certificate if none was configured. Call this once the data directory may be
 * written to. */
MUST_USE enum rc tls_config_begin(struct tls_config *s, struct err *err);
/* Create the TLS settings for connections to other members from `to`, and watch them as
 * tls_config_watch does. If `to` has no certificate, the peer listeners' certificate is used. *out
 * is NULL if there is neither a certificate nor a CA. */
MUST_USE enum rc tls_config_outgoing(struct tls_config *peers, const struct tls_options *to,
                                     struct tls **out, struct err *err);
/* Reload TLS settings for outgoing connections when their files change, and close connections that
 * are no longer trusted. The caller frees `outgoing` after tls_config_close. */
void tls_config_watch(struct tls_config *s, struct tls *outgoing);
/* Reload the listeners' TLS files on a worker thread, even if they appear unchanged. If loading
 * fails, the old settings stay in use and a warning is logged. */
void tls_config_reload(struct tls_config *s);
/* Like tls_config_reload, but only if the files or the issuer have changed. */
void tls_config_rescan(struct tls_config *s);
/* Offer the server certificates that are published in the cluster. The PEM text is copied, and
 * verified on a worker thread. */
void tls_config_offer(struct tls_config *s, struct slice published);
/* Update the expiry times and warn about them, after the published revocation lists have been
 * loaded or have changed (net/tls/published.h). Also begin to restore a lost CRL file. */
void tls_config_check_expiry(struct tls_config *s);
/* Append the certificate expiry and handshake failure metrics of the client and peer listeners to
 * out. Settings that do not use TLS are skipped. */
void tls_config_metrics(const struct tls_config *clients, const struct tls_config *peers,
                        struct buf *out);
/* Stop watching the files and free the settings. Established connections stay open. */
void tls_config_close(struct tls_config *s);

/* Create the TLS layer for an incoming connection; serve is called after a successful handshake.
 * peer->address must stay valid until the connection closes. */
struct layer *tls_config_accept(struct tls_config *s, const struct http_peer *peer,
                                listen_serve_fn *serve, void *arg);

#endif
