/* profile - the client directory: the settings, certificate and key with which one user reaches one
 * cluster (docs/internals/formats/client-directory.md).
 *
 * Each file is replaced atomically. Writers lock the directory, and readers need no lock. New files
 * belong to the directory's owner, also when root writes them. */
#ifndef MOAT_SETUP_PROFILE_PROFILE_H
#define MOAT_SETUP_PROFILE_PROFILE_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "ssh/client/url.h"

#include <sys/types.h>

#define PROFILE_SETTINGS_FILE "client.yaml"
#define PROFILE_CERT_FILE     "cert.pem"
#define PROFILE_KEY_FILE      "key.pem"
#define PROFILE_SERVERS_FILE  "servers.pem"
#define PROFILE_SSH_KEY_FILE  "hub-key"
#define PROFILE_LISTEN_FILE   "listen"
#define PROFILE_REFUSALS_FILE "ssh-refusals"
#define PROFILE_ENDPOINTS_MAX 256

/* The contents of client.yaml. profile_read never leaves a string NULL; for writing, NULL means
 * "". */
struct profile_settings {
    const char *cluster; /* the cluster's ID in hexadecimal */
    const char *user;
    const struct slice *endpoints; /* client URLs, at least one; NUL-terminated after reading */
    size_t endpoints_n;
    /* A learner rejects most requests, so it is used only if a command names its client URL. */
    const struct slice *learners; /* optional: from the last member list */
    size_t learners_n;
    const char *standby_url;  /* optional: the client URL of the standby that has joined here */
    const char *outbound_url; /* optional: the loopback URL of the outbound member that is here */
    const char *ssh_url; /* optional: the value of --ssh-url with which to reach the endpoints */
    const char *ssh_id;  /* optional: the value of --ssh-id that belongs to ssh_url */
    const char *ssh_hostkey; /* optional: the value of --ssh-hostkey that belongs to ssh_url */
    const char *tunnel;      /* optional: the configuration file of the tunnel from --listen */
    const char *ca_dir; /* optional: the CA directory that `moat init` created on this machine */
    bool ssh_route;     /* use the cluster's SSH route (pki/trust/route.h) once it is active */
};

struct profile { /* {0} is empty */
    struct profile_settings settings;
    const char *dir; /* this and the following paths are absolute */
    const char *cert;
    const char *key;
    const char *servers;
    const char *listen;    /* the value of `moat join --listen`, or "" */
    struct tunnel_url ssh; /* how to reach the endpoints; ssh.url is NULL for direct connections */
    bool routed;           /* `ssh` is the cluster's route */
    bool tests_route;      /* a renewal must not use the local member or a local port */
    struct arena arena;    /* owns all strings */
};

/* Read the client directory dir, or the default one (places_client_dir) if dir is NULL. Call
 * profile_fini afterwards, even on failure. Returns RC_NOT_FOUND if there is no client.yaml, and
 * another code if the directory is damaged or unreadable. The PEM files must be readable, but are
 * not parsed. */
MUST_USE enum rc profile_read(struct profile *p, const char *dir, struct err *err);
void profile_fini(struct profile *p);

/* Parse the text of client.yaml. The strings are allocated in arena. err gives only the reason. */
MUST_USE enum rc profile_parse(struct slice text, struct arena *arena, struct profile_settings *out,
                               struct err *err);

/* Return true if url can be stored as an endpoint: an https URL without blanks or commas. */
bool profile_endpoint_valid(struct slice url);

/* Return true if url is one of the directory's learners, or its standby. */
bool profile_knows_learner(const struct profile_settings *s, struct slice url);

/* Set err to `why` and the way to repair the directory. Returns RC_CORRUPT. */
enum rc profile_damaged(const struct profile *p, const struct err *why, struct err *err);

struct url_list {
    struct slice *v;
    size_t n;
};

/* Return true if url names one of the https endpoints v. The scheme may be missing in url. */
bool endpoints_contain(const struct slice *v, size_t n, struct slice url);

/* Return true unless the two lists have the same URLs in the same order. */
bool endpoints_differ(const struct url_list *now, const struct slice *stored, size_t n);

/* What profile_write stores. */
struct profile_contents {
    struct profile_settings settings;
    struct slice cert; /* PEM, as are key and servers */
    struct slice key;
    struct slice servers;
    struct slice trust;   /* the pin (pki/trust/bundle.h); if empty, an earlier pin is deleted */
    struct slice ssh_key; /* optional */
    struct slice route;   /* optional: an offer (pki/trust/route_files.h) */
    bool replace_user;    /* replace the files of another user of the same cluster */
    bool owned;           /* give a new or empty directory to uid and gid; only root can */
    uid_t uid;
    gid_t gid;
};

/* Check, without writing, that profile_write would not destroy anything. Before the enrolment,
 * c->settings.cluster and c->settings.user are enough. Returns RC_FOREIGN if dir belongs to another
 * cluster, RC_EXISTS if it belongs to another user of this cluster or holds other files with the
 * same names, and another code if it cannot be written. A directory belongs to this cluster if it
 * has the same cluster ID or trusts a CA of c->servers (the ID changes in a restore). */
MUST_USE enum rc profile_check(const char *dir, const struct profile_contents *c, struct err *err);

/* Create or replace the client directory. Fails like profile_check. An interrupted call can be
 * repeated. */
MUST_USE enum rc profile_write(const char *dir, const struct profile_contents *c, struct err *err);

/* Delete the client's files, and the directory if it is then empty. This can be repeated. */
MUST_USE enum rc profile_delete(const char *dir, struct err *err);

/* Replace the endpoints in client.yaml, and keep the other settings. Nothing is written if they are
 * the same. Returns RC_FOREIGN if the directory now belongs to another cluster than p does. p is
 * not updated. */
MUST_USE enum rc profile_set_endpoints(const struct profile *p, const struct slice *v, size_t n,
                                       struct err *err);

/* Replace the certificate, provided that cert.pem still contains `old`; otherwise another process
 * has replaced it, and RC_AGAIN is returned. */
MUST_USE enum rc profile_set_cert(const struct profile *p, struct slice old, struct slice cert,
                                  struct err *err);

/* Make the bundle the directory's pin, and copy its CAs to servers.pem. Unless an operator has
 * `approved` it, the bundle must pass trust_check_next, whose result is returned, and servers.pem
 * changes only if the bundle's number rises above 1: the first bundle adds no CA. */
struct trust_bundle;
MUST_USE enum rc profile_set_trust(const struct profile *p, const struct trust_bundle *b,
                                   bool approved, struct err *err);

/* Store the route and the SSH certificate of an offer. Fails like route_files_plan. */
MUST_USE enum rc profile_set_route(const char *dir, struct slice offer, struct err *err);
MUST_USE enum rc profile_use_route(const char *dir, bool use, struct err *err); /* sets ssh_route */

MUST_USE enum rc profile_set_ssh_url(const char *dir, const char *url, struct err *err);
MUST_USE enum rc profile_set_outbound_url(const char *dir, const char *url, struct err *err);
MUST_USE enum rc profile_set_listen(const char *dir, const char *ports, struct err *err);
MUST_USE enum rc profile_set_refusals(const char *dir, struct slice text, struct err *err);
/* Append the text of profile_set_refusals, unless the SSH certificate or the route is newer. */
void profile_read_refusals(const char *dir, struct buf *out);
MUST_USE enum rc profile_set_tunnel(const char *dir, const char *config, struct err *err);
/* Return the comma-separated URLs at which the tunnel listens, or "" if there is no tunnel. */
const char *profile_tunnel_urls(const struct profile_settings *s, struct arena *arena);

/* Store ca_dir, if dir (as for profile_read) is a writable client directory of this cluster. */
void profile_set_ca_dir(const char *dir, const char *cluster, const char *ca_dir);
/* Return the CA directory that `moat init` created for this account: the one that the default
 * client directory names, or else places_default_ca. Returns NULL if neither exists. The caller
 * frees the result. */
char *profile_find_ca(void);

#endif
