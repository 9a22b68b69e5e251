#include "cmd/backup/flags.h"

#include "ssh/client/bastion.h"

const char backup_about[] =
    "Copies every revision of a moat or etcd cluster to an S3 bucket or a directory, encrypted "
    "and\n"
    "signed, and restores any of these revisions.\n\n"
    "  moat backup init s3://acme/etcd     write backup.yaml and restore.key\n"
    "  moat backup run                     follow the cluster; run this as a service\n"
    "  moat backup status                  show what can be restored\n"
    "  moat backup restore --key restore.key --time '2026-12-26 14:02' --out at.db\n\n"
    "Without backup.yaml, give the backup's URL as an argument, and --key. See moat-backup(1).";

/* Those without a help text are accepted so that the options of `moat ctl` can be reused. */
const struct flag backup_flags[] = {
    {"auth-jwt-token", FLAG_STRING, NULL, NULL},
    {"cacert", FLAG_STRING, NULL, "CA bundle used to verify the cluster's certificates"},
    {"cert", FLAG_STRING, NULL, "client certificate file for mutual TLS with the cluster"},
    {"cert-key", FLAG_STRING, NULL, "private key file for --cert"},
    {"command-timeout", FLAG_DURATION, NULL, "timeout of a request to the cluster (default 10s)"},
    {"config", FLAG_STRING, NULL, "settings (default: ./backup.yaml, then /etc/moat/backup.yaml)"},
    {"dial-timeout", FLAG_DURATION, NULL, NULL},
    {"discovery-srv", FLAG_STRING, NULL, "domain whose DNS SRV records list the endpoints", 'd'},
    {"discovery-srv-name", FLAG_STRING, NULL, "suffix of the service name in the SRV records"},
    {"discovery-srv-require-domain", FLAG_BOOL, "true", NULL},
    {"endpoints", FLAG_STRINGS, NULL, "comma-separated addresses of the cluster's members"},
    {"insecure-discovery", FLAG_BOOL, "true", NULL},
    {"insecure-skip-tls-verify", FLAG_BOOL, NULL, "do not verify the cluster's certificates"},
    {"insecure-transport", FLAG_BOOL, "true", NULL},
    {"keepalive-time", FLAG_DURATION, NULL, NULL},
    {"keepalive-timeout", FLAG_DURATION, NULL, NULL},
    {"key", FLAG_STRINGS, NULL, "the backup's restore.key; - reads standard input",
     .unsplit = true},
    {"password", FLAG_STRING, NULL, NULL},
    {"password-file", FLAG_STRING, NULL, "file with the password for --user"},
    {"s3-cacert", FLAG_STRING, NULL, "CA bundle used to verify the S3 server's certificate"},
    {"s3-credential-command", FLAG_STRING, NULL,
     "command that prints S3 credentials, like AWS's credential_process"},
    {"s3-endpoint", FLAG_STRING, NULL, "URL of the S3 server (default: AWS)"},
    {"s3-path-style", FLAG_BOOL, NULL, "put the bucket's name in the path, not in the host name"},
    {"s3-profile", FLAG_STRING, NULL, "profile in ~/.aws/credentials and ~/.aws/config"},
    {"s3-region", FLAG_STRING, NULL, "region of the bucket"},
    {"seeds", FLAG_STRINGS, NULL, NULL},
    BASTION_FLAGS,
    {"user", FLAG_STRING, NULL, "log in to the cluster as name[:password]"},
};
