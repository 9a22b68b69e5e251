/* config - backup.yaml: where a backup is, its keys, its schedule, and how to reach the cluster.
 *
 * man/moat-backup.yaml.5.md describes the file. Nothing in it decrypts. An unknown key is an
 * error, so that a misspelt setting cannot turn anything off. */
#ifndef MOAT_BACKUP_CONFIG_CONFIG_H
#define MOAT_BACKUP_CONFIG_CONFIG_H

#include "backup/seal/keys.h"
#include "core/base/arena.h"

#define BACKUP_CONFIG_FILE     "backup.yaml"
#define BACKUP_CONFIG_SYSTEM   "/etc/moat/backup.yaml"
#define BACKUP_CONFIG_VARIABLE "MOAT_BACKUP_CONFIG"
#define BACKUP_KEY_FILE        "restore.key"

#define BACKUP_EVERY_MS      (10 * INT64_C(1000)) /* the defaults */
#define BACKUP_BASE_EVERY_MS (24 * INT64_C(3600000))
#define BACKUP_KEEP_MS       (14 * INT64_C(86400000))

/* Each setting has the name of the flag that overrides it. No string is NULL: "" means not set.
 * Relative file names have been resolved against the directory of backup.yaml. */
struct backup_config {
    const char *path;   /* the file that was read, or "" */
    const char *target; /* s3://BUCKET/PREFIX, file:///DIR or DIR */
    const char *s3_endpoint;
    const char *s3_region;
    bool s3_path_style;
    const char *s3_cacert;
    const char *s3_profile;
    const char *s3_credential_command;
    bool s3_instance_role;
    const char *s3_sse;
    const char *s3_sse_kms_key_id;

    int64_t every_ms; /* all three are positive, but `prune --keep 0` is allowed */
    int64_t base_every_ms;
    int64_t keep_ms;
    bool no_prune;
    int64_t accept_gaps_before_ms; /* 0 if not set */
    bool accept_compaction_gaps;
    const char *listen_metrics_urls; /* comma-separated */

    struct backup_config_cluster {
        const char *endpoints; /* comma-separated, as are the seeds */
        const char *seeds;
        const char *discovery_srv;
        const char *discovery_srv_name;
        bool insecure_discovery; /* this and the next are true by default, as in etcdctl */
        bool discovery_srv_require_domain;
        const char *cacert;
        const char *cert;
        const char *cert_key;
        bool insecure_skip_tls_verify;
        bool insecure_transport; /* true by default, as in etcdctl */
        const char *user;
        const char *password_file;
        const char *ssh_url;
        const char *ssh_id;
        const char *ssh_hostkey;
        const char *ssh_command;
        const char *client_dir;     /* overridden by $MOAT_CLIENT_DIR; there is no flag */
        int64_t command_timeout_ms; /* 0 if not set */
    } cluster;

    /* From a file: can_verify is set, and there is either a recipient or `plaintext`. can_sign is
     * set if the file has the writer's signing key. There are no identities. */
    struct backup_keys keys;
    uint32_t marker_id; /* a checksum of the marker, set by backup_target_check; otherwise 0 */
    struct arena arena; /* owns the strings */
};

void backup_config_init(struct backup_config *c); /* sets the defaults */
void backup_config_fini(struct backup_config *c); /* accepts {0} */

/* Return the file to read if --config is not given: $MOAT_BACKUP_CONFIG, or else ./backup.yaml or
 * /etc/moat/backup.yaml if it exists, or else NULL. */
const char *backup_config_find(void);

/* Read a file into c, which backup_config_init has prepared. err names the file and the line. */
MUST_USE enum rc backup_config_read(struct backup_config *c, const char *path, struct err *err);
/* The same for a text. path is used for messages and for relative file names. */
MUST_USE enum rc backup_config_parse(struct backup_config *c, struct slice text, const char *path,
                                     struct err *err);

/* Append the text of backup.yaml. Free out with secret_buf_fini. */
void backup_config_format(const struct backup_config *c, struct buf *out);

#endif
