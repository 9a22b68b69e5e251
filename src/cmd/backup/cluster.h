/* cluster - connects a subcommand of `moat backup` to the cluster.
 *
 * Each setting comes from the first of: a flag, an ETCDCTL_ variable, backup.yaml, the client
 * directory. Functions that return an int return 0, or print an error and return the exit
 * status. */
#ifndef MOAT_CMD_BACKUP_CLUSTER_H
#define MOAT_CMD_BACKUP_CLUSTER_H

#include "cmd/backup/common.h"
#include "cmd/ctl/survey_options.h"
#include "etcd/client/client.h"
#include "ssh/client/bastion.h"

#define BACKUP_CALL_MS 10000u /* timeout of a call, unless --command-timeout is set */

struct backup_cluster { /* {0} is valid for backup_cluster_close; must not be moved */
    /* settings.loop goes through --ssh-url, and settings.survey has the endpoints. */
    struct ctl_connection settings;
    struct bastion_options route; /* for bastion_open on another loop */
    uint64_t timeout_ms;          /* for one call */
    /* The following fields are used by backup_cluster_connect and backup_cluster_call. */
    struct client *client;
    struct client_status status;
    struct err trouble; /* why no endpoint has answered */
};

/* Resolve the settings, and create no client. An SSH host that is unreachable is only a warning,
 * because each new connection tries it again. This changes the environment, so no other thread may
 * be running. Call backup_cluster_close in either case. */
MUST_USE int backup_cluster_open(struct backup_cluster *c, const struct backup_session *s);
/* Fill in the options for client_new(c->settings.loop, out): endpoints, credentials, TLS, timeouts
 * and keepalive. The caller may then set the callbacks. Call this once for each client, because
 * the client takes over out->tls. Any thread may call this. */
MUST_USE enum rc backup_cluster_options(const struct backup_cluster *c, struct client_options *out,
                                        struct err *err);
/* After backup_cluster_open, reject settings that cannot work with any cluster, such as a malformed
 * endpoint or an unreadable certificate. No request is made. */
MUST_USE int backup_cluster_check(const struct backup_cluster *c);

/* Call backup_cluster_open, create c->client for blocking calls, log in, and check that an endpoint
 * answers. */
MUST_USE int backup_cluster_connect(struct backup_cluster *c, const struct backup_session *s);
/* The same after backup_cluster_open, without printing. */
MUST_USE enum rc backup_cluster_login(struct backup_cluster *c, struct err *err);
/* Make a unary call on c->client. On failure, c->status has the details, and err gives the reason
 * without saying what was attempted. Returns RC_PERMISSION if the server refused the caller,
 * RC_CLOSED if no endpoint answered, and RC_IO for other errors. */
MUST_USE enum rc backup_cluster_call(struct backup_cluster *c, enum wire_method_id m,
                                     const void *request, struct arena *arena, void *response,
                                     struct err *err);
/* Describe the failure in c->status as backup_cluster_call does, and return the same code. */
enum rc backup_cluster_failed(const struct backup_cluster *c, struct err *err);

/* If the certificate comes from the client directory and is due for renewal, try briefly to renew
 * it, on c->settings.loop. A command that runs for months must call this regularly. */
void backup_cluster_renew(struct backup_cluster *c);

/* Free all other clients on the loop first. */
void backup_cluster_close(struct backup_cluster *c);

#endif
