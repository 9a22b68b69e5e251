/* connect - connects the commands of `moat access` to a cluster, with the flags, the variables and
 * the client directory of `moat ctl`. */
#ifndef MOAT_CMD_ACCESS_CONNECT_H
#define MOAT_CMD_ACCESS_CONNECT_H

#include "access/cluster/read.h"
#include "cmd/ctl/survey_options.h"
#include "core/cli/cli.h"
#include "ssh/client/bastion.h"

/* Rows for a command's table of flags. Those without a help text are accepted so that the options
 * of `moat ctl` can be reused. */
/* clang-format off */
#define ACCESS_CONNECTION_FLAGS                                                                    \
    {"auth-jwt-token", FLAG_STRING, NULL, "authentication token, instead of --user"},              \
    {"cacert", FLAG_STRING, NULL, "CA bundle used to verify server certificates"},                 \
    {"cert", FLAG_STRING, NULL, "client certificate file for mutual TLS"},                         \
    {"command-timeout", FLAG_DURATION, NULL, "timeout of each request (default 5s)"},              \
    {"dial-timeout", FLAG_DURATION, NULL, NULL},                                                   \
    {"discovery-srv", FLAG_STRING, NULL, "domain whose DNS SRV records list the endpoints", 'd'},  \
    {"discovery-srv-name", FLAG_STRING, NULL, "suffix of the service name in the SRV records"},    \
    {"discovery-srv-require-domain", FLAG_BOOL, "true", NULL},                                     \
    {"endpoints", FLAG_STRINGS, NULL, "comma-separated server addresses"},                         \
    {"insecure-discovery", FLAG_BOOL, "true", NULL},                                               \
    {"insecure-skip-tls-verify", FLAG_BOOL, NULL, "do not verify server certificates"},            \
    {"insecure-transport", FLAG_BOOL, "true", NULL},                                               \
    {"keepalive-time", FLAG_DURATION, NULL, NULL},                                                 \
    {"keepalive-timeout", FLAG_DURATION, NULL, NULL},                                              \
    {"key", FLAG_STRING, NULL, "private key file for --cert"},                                     \
    {"password", FLAG_STRING, NULL, "password for --user"},                                        \
    {"seeds", FLAG_STRINGS, NULL, NULL},                                                           \
    BASTION_FLAGS,                                                                                 \
    {"user", FLAG_STRING, NULL, "log in as name[:password]; prompts if the password is omitted"}
/* clang-format on */

struct access_connection {
    struct ctl_connection settings;
    struct calls calls;
    struct access_cluster cluster;
    /* For suggested commands: the connection flags that were given, without secrets. Each has a
     * blank before it. */
    const char *ctl_flags;
    struct err trouble; /* why no endpoint has answered */
};

/* Connect, log in, and read c->cluster. Returns false after printing an error; the exit status is
 * then 2. Call access_disconnect in either case. {0} is valid for access_disconnect. */
MUST_USE bool access_connect(struct access_connection *c, const struct cli *cli);
/* Like access_connect, but if the server refuses the caller, call `recover`, which may be NULL. If
 * it returns true, read the cluster again. */
MUST_USE bool access_connect_or_recover(struct access_connection *c, const struct cli *cli,
                                        bool (*recover)(struct access_connection *c));
void access_disconnect(struct access_connection *c);

/* Create another client for the same endpoints, which has no certificate unless `certificate` is
 * set. It logs in with client_login if user is not empty. Returns NULL and sets err on failure. */
struct client *access_connect_as(struct access_connection *c, struct slice user,
                                 struct slice password, bool certificate, struct err *err);

#endif
