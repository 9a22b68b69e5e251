#include "cmd/backup/flags.h"

#include "setup/connect/flags.h"

const char backup_about[] =
    "Copies every revision of a moat or etcd cluster to an S3 bucket or a directory, encrypted "
    "and\n"
    "signed, and restores any of these revisions.\n\n"
    "  moat backup init s3://acme/etcd     write backup.yaml and restore.key\n"
    "  moat backup run                     follow the cluster; run this as a service\n"
    "  moat backup status                  show what can be restored\n"
    "  moat backup restore --key restore.key --time '2026-12-26 14:02' --out at.db\n\n"
    "Without backup.yaml, give the backup's URL as an argument, and --key. See moat-backup(1).";

const struct flag backup_flags[] = {
    CONNECT_FLAGS(CONNECT_SHORT_HELP),
    CONNECT_KEY_FLAG("cert-key"),
    {"accept-compaction-gaps", FLAG_BOOL, NULL, "accept all gaps that compaction causes"},
    {"accept-gaps-before", FLAG_STRING, NULL, "accept gaps and lost data from before this time"},
    {"command-timeout", FLAG_DURATION, NULL, "timeout of a request to the cluster (default 10s)"},
    {"config", FLAG_STRING, NULL, "settings (default: ./backup.yaml, then /etc/moat/backup.yaml)"},
    {"password-file", FLAG_STRING, NULL, "file with the password for --user"},
    BACKUP_SOURCE_FLAGS,
    {"s3-sse", FLAG_STRING, NULL, "request server-side encryption of uploads: AES256, aws:kms"},
    {"s3-sse-kms-key-id", FLAG_STRING, NULL, "the KMS key for --s3-sse aws:kms"},
};
