/* tls_config - TLS of a server's URLs of one kind: who may connect, and what the log says of those
 * who may not. Certificates, CAs and revocation lists are read again when their files have changed.
 */
#ifndef MOAT_DAEMON_LISTEN_TLS_CONFIG_H
#define MOAT_DAEMON_LISTEN_TLS_CONFIG_H

#include "core/env/env.h"
#include "daemon/listen/auto_tls.h"
#include "daemon/listen/peer_san.h"
#include "daemon/listen/tls_rescan.h"
#include "etcd/conf/conf.h"
#include "net/http/http.h"
#include "net/tls/tls.h"

#define TLS_CONFIG_CHECK_S      10u /* between looks at the files, also when nobody connects */
#define TLS_CONFIG_OUTGOING_S   1u  /* the same for a member, which dials its peers at any time */
#define TLS_CONFIG_RENEW_H      12u /* then sessions are sealed with new keys */
#define TLS_CONFIG_OUTGOING_MAX 2u  /* settings that tls_config_watch accepts */

struct secure {
    struct io_loop *loop;
    struct env *env;
    const struct conf *all;
    const struct conf_tls *conf;
    const char *cert; /* the files in use, … */
    const char *key;
    struct auto_tls own;                           /* … if we made them */
    struct tls *tls;                               /* NULL: no URL needs it */
    struct tls *outgoing[TLS_CONFIG_OUTGOING_MAX]; /* borrowed: see tls_config_watch */
    size_t outgoing_count;
    struct timer look;
    struct timer glance; /* every TLS_CONFIG_OUTGOING_S */
    uint64_t renew_ns;   /* when keys are due */
    bool upkeep_wanted;  /* the next scan renews our own certificate and the keys, if due */
    bool reload_wanted;  /* by the next scan, even if no file has changed */
    struct rescan rescan;
    struct tls_config_scan { /* the worker's while a scan runs */
        bool upkeep;
        bool keys_due;
        bool renews; /* our own certificate */
        struct auto_tls own;
        enum rc own_rc;
        struct err own_err;
        struct tls_reading served; /* tls NULL: none */
        struct tls_reading outgoing[TLS_CONFIG_OUTGOING_MAX];
        size_t outgoing_count;
    } scan;
    bool stuck;   /* our own certificate could not be renewed */
    char *issuer; /* the file with whose certificate that is; NULL: it signs itself */
    struct tls_config_file {
        struct tls_end end;
        unsigned days; /* it was last told that it ends within so many */
    } files[TLS_ENDS_MAX];
    size_t file_count;
    struct refusals refusals;
    bool proxy; /* set by a proxy, after tls_config_open */
};

/* Read the files for the client URLs, or the peers'. A key that all users can read is refused if
 * strict, else told. After a failure call tls_config_close, too. */
MUST_USE enum rc tls_config_open(struct secure *s, struct io_loop *loop, const struct conf *conf,
                                 bool peers, bool strict, struct err *err);
/* Once there is a data directory: make a certificate if none was given. */
MUST_USE enum rc tls_config_begin(struct secure *s, struct err *err);
/* TLS towards other members, with the pair that is for that (--peer-client-cert-file), or the one
 * that we show them when they connect. *out is NULL where there is neither pair nor CA. It is
 * watched as by tls_config_watch. */
MUST_USE enum rc tls_config_outgoing(struct secure *peers, struct tls **out, struct err *err);
/* The revocation list and the allowed names of these flags, for either direction. */
struct tls_clients secure_rules(const struct conf_tls *conf);
/* Reload these settings for outgoing connections when their files change, and end the connections
 * that they would refuse now. Free them after tls_config_close. */
void tls_config_watch(struct secure *s, struct tls *outgoing);
/* Have a worker read them again, whether or not they seem to have changed. What does not work
 * changes nothing, and the log says why. */
void tls_config_reload(struct secure *s);
/* Append the metrics of both kinds, each of which may be without TLS. */
void tls_config_metrics(const struct secure *clients, const struct secure *peers, struct buf *out);
enum tls_version secure_version(const char *text); /* of --tls-min-version, and its like */
void tls_config_close(struct secure *s);           /* connections go on */

/* The bottom layer of a connection from address, which must live as long as that. */
struct layer *tls_config_accept(struct secure *s, struct slice address, listen_serve_fn *serve,
                                void *arg);
/* The same where more than the address is known before the handshake. */
struct layer *tls_config_accept_peer(struct secure *s, const struct http_peer *peer,
                                     listen_serve_fn *serve, void *arg);

#endif
