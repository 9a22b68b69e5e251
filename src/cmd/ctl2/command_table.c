/* command_table - every v2 command of etcdctl 3.4, with its options, in the order of etcdctl's
 * help. */
#include "cmd/ctl2/inner.h"
#include "ssh/client/bastion.h"

static const struct flag global_flags[] = {
    {"debug", FLAG_BOOL, NULL, "print an equivalent curl command for each request"},
    {"no-sync", FLAG_BOOL, NULL,
     "use the given endpoints, not the client URLs that the cluster advertises"},
    {"output", FLAG_STRING, "simple", "output format: simple, extended, json", 'o'},
    {"discovery-srv", FLAG_STRING, NULL, "domain whose DNS SRV records list the endpoints", 'D'},
    {"discovery-srv-name", FLAG_STRING, NULL,
     "suffix of the service name to look up in DNS SRV records"},
    {"discovery-srv-require-domain", FLAG_BOOL, "true",
     "require each server's certificate to be valid for the --discovery-srv domain; to turn this "
     "check off, you must also give --ca-file"},
    {"insecure-discovery", FLAG_BOOL, NULL,
     "accept SRV records that point to endpoints without TLS"},
    {"peers", FLAG_STRING, NULL, "deprecated alias of --endpoints", 'C'},
    {"endpoint", FLAG_STRING, NULL, "deprecated alias of --endpoints"},
    {"endpoints", FLAG_STRING, NULL, "comma-separated server URLs; default: " CTL2_ENDPOINTS},
    {"cert-file", FLAG_STRING, NULL, "client certificate file for mutual TLS"},
    {"key-file", FLAG_STRING, NULL, "private key file for --cert-file"},
    {"ca-file", FLAG_STRING, NULL, "CA bundle used to verify server certificates"},
    {"username", FLAG_STRING, NULL, "log in as name[:password]; prompts if the password is omitted",
     'u'},
    {"timeout", FLAG_DURATION, "2s", "timeout for an endpoint to start its response"},
    {"total-timeout", FLAG_DURATION, "5s", "timeout for the whole command, except for watches"},
    BASTION_FLAGS,
    {"version", FLAG_BOOL, NULL, "print the version", 'v'},
};

/* clang-format off */
#define TTL    {"ttl", FLAG_INT, "0", "seconds until the key expires; 0 means never"}
#define SORT   {"sort", FLAG_BOOL, NULL, "sort the result by key"}
#define QUORUM {"quorum", FLAG_BOOL, NULL, "read through a quorum: the result is never stale", 'q'}
#define AFTER  {"after-index", FLAG_INT, "0", "start with the first change after this index"}
#define BELOW  {"recursive", FLAG_BOOL, NULL, "include all keys below the directory", 'r'}
/* clang-format on */

static const struct flag backup_flags[] = {
    {"data-dir", FLAG_STRING, NULL, "data directory of the server"},
    {"wal-dir", FLAG_STRING, NULL, "the server's WAL directory, if outside --data-dir"},
    {"backup-dir", FLAG_STRING, NULL, "data directory to create for the backup"},
    {"backup-wal-dir", FLAG_STRING, NULL, "WAL directory of the backup, if outside --backup-dir"},
    {"with-v3", FLAG_BOOL, NULL, "ignored; v3 data is always copied"},
};
static const struct flag health_flags[] = {
    {"forever", FLAG_BOOL, NULL, "repeat the check every 10 seconds until interrupted", 'f'},
};
static const struct flag mk_flags[] = {
    {"in-order", FLAG_BOOL, NULL, "create a sequentially numbered key in the directory <key>"},
    TTL,
};
static const struct flag ttl_flags[] = {TTL};
static const struct flag rm_flags[] = {
    {"dir", FLAG_BOOL, NULL, "also allow <key> to be an empty directory"},
    BELOW,
    {"with-value", FLAG_STRING, NULL, "remove the key only if it has this value"},
    {"with-index", FLAG_INT, "0", "remove the key only if it was last modified at this index"},
};
static const struct flag get_flags[] = {SORT, QUORUM};
static const struct flag ls_flags[] = {
    SORT,
    BELOW,
    {"p", FLAG_BOOL, NULL, "append a slash to each directory name"},
    QUORUM,
};
static const struct flag set_flags[] = {
    TTL,
    {"swap-with-value", FLAG_STRING, NULL, "write the key only if it currently has this value"},
    {"swap-with-index", FLAG_INT, "0", "write the key only if it was last modified at this index"},
};
static const struct flag watch_flags[] = {
    {"forever", FLAG_BOOL, NULL, "keep watching after the first change, until interrupted", 'f'},
    AFTER,
    BELOW,
};
static const struct flag exec_flags[] = {AFTER, BELOW};
static const struct flag roles_flags[] = {
    {"roles", FLAG_STRINGS, NULL, "comma-separated role names"},
};
static const struct flag rights_flags[] = {
    {"path", FLAG_STRING, NULL, "key, or key prefix followed by *, that the permission covers"},
    {"read", FLAG_BOOL, NULL, "read permission"},
    {"write", FLAG_BOOL, NULL, "write permission"},
    {"readwrite", FLAG_BOOL, NULL, "read and write permission"},
    {"rw", FLAG_BOOL, NULL, "short for --readwrite"},
};

static const struct ctl2_command commands[] = {
    {"backup", NULL, "Backs up a data directory; the copy starts as a new cluster",
     COMMAND_FLAGS(backup_flags), .run = ctl2_backup},
    {"cluster-health", NULL, "Checks the health of each member", COMMAND_FLAGS(health_flags),
     .run = ctl2_cluster_health},
    {"mk", "<key> <value>", "Creates a key; fails if the key exists", COMMAND_FLAGS(mk_flags),
     .takes = 2, .run = ctl2_mk},
    {"mkdir", "<key>", "Creates a directory; fails if it exists", COMMAND_FLAGS(ttl_flags),
     .takes = 1, .run = ctl2_mkdir},
    {"rm", "<key>", "Removes a key or a directory", COMMAND_FLAGS(rm_flags), .takes = 1,
     .run = ctl2_rm},
    {"rmdir", "<key>", "Removes an empty directory, or a key", .takes = 1, .run = ctl2_rmdir},
    {"get", "<key>", "Prints the value of a key", COMMAND_FLAGS(get_flags), .takes = 1,
     .run = ctl2_get},
    {"ls", "[key]", "Lists a directory", COMMAND_FLAGS(ls_flags), .takes = 1, .run = ctl2_ls},
    {"set", "<key> <value>", "Writes a key",
     .is.text = "If <value> is omitted, it is read from standard input. Put -- before a key\n"
                "   that begins with a dash, or before a value that looks like an option.",
     COMMAND_FLAGS(set_flags), .takes = 2, .run = ctl2_set},
    {"setdir", "<key>", "Creates a directory, replacing a key of the same name",
     COMMAND_FLAGS(ttl_flags), .takes = 1, .run = ctl2_setdir},
    {"update", "<key> <value>", "Updates the value of an existing key", COMMAND_FLAGS(ttl_flags),
     .takes = 2, .run = ctl2_update},
    {"updatedir", "<key>", "Updates the TTL of an existing directory", COMMAND_FLAGS(ttl_flags),
     .takes = 1, .run = ctl2_updatedir},
    {"watch", "<key>", "Prints the next change of a key", COMMAND_FLAGS(watch_flags), .takes = 1,
     .run = ctl2_watch},
    {"exec-watch", "<key> -- <command> [args...]", "Runs a program for each change of a key",
     .is.text = "The change is passed to the program in ETCD_WATCH_ACTION, ETCD_WATCH_KEY,\n"
                "   ETCD_WATCH_VALUE and ETCD_WATCH_MODIFIED_INDEX.",
     COMMAND_FLAGS(exec_flags), .takes = SIZE_MAX, .run = ctl2_exec_watch},
    {"member", NULL, "Lists and changes the members"},
    {"member list", NULL, "Lists the members", .run = ctl2_member_list},
    {"member add", "<name> <peerURL>", "Adds a member", .takes = 2, .run = ctl2_member_add},
    {"member remove", "<memberID | name>", "Removes a member", .takes = 1,
     .run = ctl2_member_remove},
    {"member update", "<memberID | name> <peerURLs>", "Changes the peer URLs of a member",
     .takes = 2, .run = ctl2_member_update},
    {"user", NULL, "Lists and changes the users"},
    {"user add", "<user>[:<password>]", "Adds a user", .takes = 1, .run = ctl2_user_add},
    {"user get", "<user>", "Prints the roles of a user", .takes = 1, .run = ctl2_user_get},
    {"user list", NULL, "Lists the users", .run = ctl2_user_list},
    {"user remove", "<user>", "Removes a user", .takes = 1, .run = ctl2_user_remove},
    {"user grant", "<user>", "Grants roles to a user", COMMAND_FLAGS(roles_flags), .takes = 1,
     .run = ctl2_user_grant},
    {"user revoke", "<user>", "Revokes roles from a user", COMMAND_FLAGS(roles_flags), .takes = 1,
     .run = ctl2_user_revoke},
    {"user passwd", "<user>", "Changes the password of a user", .takes = 1,
     .run = ctl2_user_passwd},
    {"role", NULL, "Lists and changes the roles"},
    {"role add", "<role>", "Adds a role", .takes = 1, .run = ctl2_role_add},
    {"role get", "<role>", "Prints the permissions of a role", .takes = 1, .run = ctl2_role_get},
    {"role list", NULL, "Lists the roles", .run = ctl2_role_list},
    {"role remove", "<role>", "Removes a role", .takes = 1, .run = ctl2_role_remove},
    {"role grant", "<role>", "Grants a permission to a role", COMMAND_FLAGS(rights_flags),
     .takes = 1, .run = ctl2_role_grant},
    {"role revoke", "<role>", "Revokes a permission from a role", COMMAND_FLAGS(rights_flags),
     .takes = 1, .run = ctl2_role_revoke},
    {"auth", NULL, "Enables and disables authentication"},
    {"auth enable", NULL, "Enables authentication", .run = ctl2_auth_enable},
    {"auth disable", NULL, "Disables authentication", .run = ctl2_auth_disable},
};

const struct program ctl2_program = {
    .about = "A command line client for etcd's v2 API.",
    .commands = &commands[0].is,
    .commands_n = ARRAY_LEN(commands),
    .row_size = sizeof(commands[0]),
    .flags = global_flags,
    .flags_n = ARRAY_LEN(global_flags),
    .variables = "ETCDCTL_",
};
