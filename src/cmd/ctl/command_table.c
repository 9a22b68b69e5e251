/* command_table - every command of etcdctl 3.4 to 3.7, with its options. */
#include "cmd/ctl/inner.h"
#include "core/cli/completion.h"
#include "setup/connect/flags.h"

enum group { GROUP_KV, GROUP_CLUSTER, GROUP_CONCURRENCY, GROUP_AUTH, GROUP_UTILITY, GROUP_COUNT };

static const char *const groups[GROUP_COUNT] = {
    [GROUP_KV] = "Key-value commands",
    [GROUP_CLUSTER] = "Cluster maintenance commands",
    [GROUP_CONCURRENCY] = "Concurrency commands",
    [GROUP_AUTH] = "Authentication commands",
    [GROUP_UTILITY] = "Utility commands",
};

static const struct flag global_flags[] = {
    CONNECT_FLAGS(CONNECT_FULL_HELP),
    CONNECT_KEY_FLAG("key"),
    {"command-timeout", FLAG_DURATION, "5s", "timeout for a short-running command"},
    {"debug", FLAG_BOOL, NULL, "print the effective client settings"},
    {"hex", FLAG_BOOL, NULL, "print keys and values in hexadecimal"},
    {"max-recv-bytes", FLAG_INT, NULL, "maximum response size in bytes (0 means 2147483647)"},
    {"max-request-bytes", FLAG_INT, NULL, "maximum request size in bytes (0 means 2097152)"},
    {"no-magic", FLAG_BOOL, NULL,
     "ignored; accepted for compatibility with the automation tool mgmt"},
    {"no-server", FLAG_BOOL, NULL,
     "ignored; accepted for compatibility with the automation tool mgmt"},
    {"write-out", FLAG_STRING, "simple", "output format: fields, json, protobuf, simple, table",
     'w'},
};

static const struct flag endpoint_flags[] = {
    {"cluster", FLAG_BOOL, NULL, "query every member of the cluster"},
};

#define CONSISTENCY                                                                                \
    {                                                                                              \
        "consistency", FLAG_STRING, "l", "read consistency: l (linearizable) or s (serializable)"  \
    }

static const struct flag get_flags[] = {
    CONSISTENCY,
    {"order", FLAG_STRING, NULL, "sort order: ASCEND or DESCEND"},
    {"sort-by", FLAG_STRING, NULL, "sort field: CREATE, KEY, MODIFY, VALUE or VERSION"},
    {"limit", FLAG_INT, NULL, "maximum number of keys to print"},
    {"prefix", FLAG_BOOL, NULL, "get all keys with the given prefix"},
    {"from-key", FLAG_BOOL, NULL, "get all keys greater than or equal to the given key"},
    {"rev", FLAG_INT, NULL, "read the keys as they were at this revision"},
    {"keys-only", FLAG_BOOL, NULL, "print keys without their values"},
    {"count-only", FLAG_BOOL, NULL, "print only the number of keys"},
    {"print-value-only", FLAG_BOOL, NULL, "print values without their keys (simple format only)"},
    {"min-create-rev", FLAG_INT, NULL, "get only keys created at or after this revision"},
    {"max-create-rev", FLAG_INT, NULL, "get only keys created at or before this revision"},
    {"min-mod-rev", FLAG_INT, NULL, "get only keys last modified at or after this revision"},
    {"max-mod-rev", FLAG_INT, NULL, "get only keys last modified at or before this revision"},
    {"stream", FLAG_BOOL, NULL, "stream the result with the RangeStream RPC (needs etcd API 3.7)"},
};

static const struct flag put_flags[] = {
    {"lease", FLAG_STRING, "0", "hexadecimal ID of the lease to attach to the key"},
    {"prev-kv", FLAG_BOOL, NULL, "print the previous key-value pair"},
    {"ignore-value", FLAG_BOOL, NULL, "keep the key's current value"},
    {"ignore-lease", FLAG_BOOL, NULL, "keep the key's current lease"},
};

static const struct flag del_flags[] = {
    {"prefix", FLAG_BOOL, NULL, "delete all keys with the given prefix"},
    {"prev-kv", FLAG_BOOL, NULL, "print the deleted key-value pairs"},
    {"from-key", FLAG_BOOL, NULL, "delete all keys greater than or equal to the given key"},
    {"range", FLAG_BOOL, NULL, "delete a key range without the two-second warning delay"},
};

static const struct flag txn_flags[] = {
    {"interactive", FLAG_BOOL, NULL, "prompt for each part of the transaction", 'i'},
};

static const struct flag compaction_flags[] = {
    {"physical", FLAG_BOOL, NULL, "wait until the old revisions are removed from the database"},
};

static const struct flag watch_flags[] = {
    {"interactive", FLAG_BOOL, NULL, "read watch commands from standard input", 'i'},
    {"prefix", FLAG_BOOL, NULL, "watch all keys with the given prefix"},
    {"rev", FLAG_INT, NULL, "start watching at this revision"},
    {"prev-kv", FLAG_BOOL, NULL, "print the previous key-value pair with each event"},
    {"progress-notify", FLAG_BOOL, NULL,
     "print the current revision periodically while there are no events"},
};

static const struct flag timetolive_flags[] = {
    {"keys", FLAG_BOOL, NULL, "list the keys attached to the lease"},
};

static const struct flag keep_alive_flags[] = {
    {"once", FLAG_BOOL, NULL, "renew the lease once and exit"},
};

static const struct flag member_add_flags[] = {
    {"peer-urls", FLAG_STRING, NULL, "comma-separated peer URLs of the new member"},
    {"learner", FLAG_BOOL, NULL, "add the member as a non-voting learner"},
};

static const struct flag member_update_flags[] = {
    {"peer-urls", FLAG_STRING, NULL, "comma-separated new peer URLs of the member"},
};

static const struct flag member_list_flags[] = {CONSISTENCY};

static const struct flag member_top_flags[] = {
    {"once", FLAG_BOOL, NULL, "print the status once and exit, even on a terminal"},
};

static const struct flag hashkv_flags[] = {
    {"rev", FLAG_INT, NULL, "hash the key history up to this revision"},
};

static const struct flag defrag_flags[] = {
    {"cluster", FLAG_BOOL, NULL, "defragment all members of the cluster"},
    {"data-dir", FLAG_STRING, NULL, "defragment this data directory of a stopped server, offline"},
};

static const struct flag restore_flags[] = {
    {"name", FLAG_STRING, NULL, "name of the restored member"},
    {"data-dir", FLAG_STRING, NULL, "data directory to create"},
    {"wal-dir", FLAG_STRING, NULL, "write-ahead log (WAL) directory (default: inside --data-dir)"},
    {"initial-cluster", FLAG_STRING, NULL,
     "comma-separated members of the new cluster, each name=peerURL"},
    {"initial-cluster-token", FLAG_STRING, NULL, "initial cluster token of the new cluster"},
    {"initial-advertise-peer-urls", FLAG_STRING, NULL,
     "comma-separated peer URLs of the restored member"},
    {"salvage", FLAG_BOOL, NULL,
     "keep the intact data of a damaged moat database, and list the losses"},
    {"skip-hash-check", FLAG_BOOL, NULL,
     "accept a snapshot file that has no trailing SHA-256 checksum"},
};

static const struct flag lock_flags[] = {
    {"ttl", FLAG_INT, "10", "seconds until the lock is released if its holder disconnects"},
};

static const struct flag elect_flags[] = {
    {"listen", FLAG_BOOL, NULL, "print the election's leaders without becoming a candidate", 'l'},
};

static const struct flag user_add_flags[] = {
    {"interactive", FLAG_BOOL, "true",
     "prompt for the password; if false, read it from standard input"},
    {"new-user-password", FLAG_STRING, NULL, "password of the new user"},
    {"no-password", FLAG_BOOL, NULL,
     "create a user without a password, for client certificate login"},
};

static const struct flag user_get_flags[] = {
    {"detail", FLAG_BOOL, NULL, "also print the permissions of each of the user's roles"},
};

static const struct flag user_passwd_flags[] = {
    {"interactive", FLAG_BOOL, "true",
     "prompt for the password; if false, read it from standard input"},
};

static const struct flag role_range_flags[] = {
    {"prefix", FLAG_BOOL, NULL, "the permission covers all keys with the given prefix"},
    {"from-key", FLAG_BOOL, NULL,
     "the permission covers all keys greater than or equal to the given key"},
};

static const struct flag check_perf_flags[] = {
    {"load", FLAG_STRING, "s", "workload size: s (small), m (medium), l (large) or xl (xLarge)"},
    {"prefix", FLAG_STRING, "/etcdctl-check-perf/", "key prefix for the test data"},
    {"auto-compact", FLAG_BOOL, NULL, "compact the key history after the test"},
    {"auto-defrag", FLAG_BOOL, NULL, "defragment the database after the test"},
};

static const struct flag check_datascale_flags[] = {
    {"load", FLAG_STRING, "s", "workload size: s (small), m (medium), l (large) or xl (xLarge)"},
    {"prefix", FLAG_STRING, "/etcdctl-check-datascale/", "key prefix for the test data"},
    {"auto-compact", FLAG_BOOL, NULL, "compact the key history after the test"},
    {"auto-defrag", FLAG_BOOL, NULL, "defragment the database after the test"},
};

static const struct flag mirror_flags[] = {
    {"prefix", FLAG_STRING, NULL, "mirror only keys with this prefix"},
    {"rev", FLAG_INT, NULL, "mirror changes from this revision on, and skip the initial copy"},
    {"max-txn-ops", FLAG_UINT, "128",
     "maximum number of operations per transaction at the destination"},
    {"dest-prefix", FLAG_STRING, NULL, "prefix that replaces --prefix in the destination's keys"},
    {"no-dest-prefix", FLAG_BOOL, NULL, "remove --prefix from the keys written to the destination"},
    {"dest-cert", FLAG_STRING, NULL, "client certificate file for the destination cluster"},
    {"dest-key", FLAG_STRING, NULL, "private key file for --dest-cert"},
    {"dest-cacert", FLAG_STRING, NULL, "CA bundle used to verify the destination's certificates"},
    {"dest-insecure-transport", FLAG_BOOL, "true", "connect to the destination without TLS"},
    {"dest-user", FLAG_STRING, NULL, "log in to the destination as name[:password]"},
    {"dest-password", FLAG_STRING, NULL, "password for --dest-user"},
};

static const struct flag du_flags[] = {
    {"delimiter", FLAG_STRING, "/", "single byte that separates the segments of a key"},
    {"limit", FLAG_INT, NULL,
     "maximum number of prefixes, 0 for all (default: 20 with -w simple or table, else all)"},
};

static const struct flag top_flags[] = {
    {"cluster", FLAG_BOOL, NULL, "show the status of all members instead, like `member top`"},
    {"limit", FLAG_INT, "10", "maximum number of lines in each list (at most 100)"},
    {"once", FLAG_BOOL, NULL, "with --cluster, print the status once, even on a terminal"},
    {"watch", FLAG_BOOL, NULL,
     "refresh every 2 seconds, or at the interval given; quit with q or Ctrl-C"},
};

static const struct flag web_flags[] = {
    {"access", FLAG_STRING, NULL, "add the SSH keys in this access file to the access graph"},
    {"backup", FLAG_STRING, NULL, "also read the backup that this backup.yaml describes"},
    {"out", FLAG_STRING, NULL, "write the page to this file and exit (- for standard output)"},
    {"port", FLAG_INT, NULL, "port on 127.0.0.1 for the page (default: any free port)"},
};

const struct ctl_command ctl_commands[] = {
    {"get", "[options] <key> [range_end]", "Prints a key or a range of keys", GROUP_KV,
     COMMAND_FLAGS(get_flags), .run = cmd_get},
    {"put", "[options] <key> <value> (<value> can also be given from stdin)", "Writes a key",
     GROUP_KV,
     "Writes a key.\n\n"
     "If neither <value> nor --ignore-value is given, the value is read from standard input.\n"
     "To write a value that begins with \"-\", put \"--\" before it:\n\n"
     "    put <key> -- <value>",
     COMMAND_FLAGS(put_flags), .run = cmd_put},
    {"del", "[options] <key> [range_end]",
     "Deletes a key, or all keys in the range [key, range_end)", GROUP_KV, COMMAND_FLAGS(del_flags),
     .run = cmd_del},
    {"txn", "[options]", "Runs requests as one transaction", GROUP_KV,
     "Reads a transaction from standard input in three parts: the comparisons, the requests to "
     "run\n"
     "if all comparisons are true, and the requests to run otherwise. An empty line ends each "
     "part.\n\n"
     "    mod(\"key1\") > \"0\"\n\n"
     "    put key1 \"overwritten\"\n\n"
     "    put key1 \"created\"\n"
     "    put key2 \"created too\"\n\n"
     "A comparison tests mod, create, ver, val or lease of a key with =, !=, < or >. A request is "
     "a\n"
     "get, put or del command with its options.",
     COMMAND_FLAGS(txn_flags), .run = cmd_txn},
    {"compaction", "[options] <revision>", "Discards the key history before a revision", GROUP_KV,
     COMMAND_FLAGS(compaction_flags), .run = cmd_compaction},
    {"alarm", NULL, "Lists and clears alarms", GROUP_CLUSTER},
    {"alarm disarm", NULL, "Clears all alarms", GROUP_CLUSTER, .run = cmd_alarm_disarm},
    {"alarm list", NULL, "Lists all alarms", GROUP_CLUSTER, .run = cmd_alarm_list},
    {"defrag", NULL, "Defragments each endpoint's database to free disk space", GROUP_CLUSTER,
     COMMAND_FLAGS(defrag_flags), .run = cmd_defrag},
    {"endpoint", NULL, "Queries the health, status or hash of each endpoint", GROUP_CLUSTER,
     COMMAND_FLAGS(endpoint_flags)},
    {"endpoint health", NULL, "Checks the health of each endpoint", GROUP_CLUSTER,
     .run = cmd_endpoint_health},
    {"endpoint status", NULL, "Prints the status of each endpoint", GROUP_CLUSTER,
     "Prints the status of each endpoint. The simple format has these comma-separated fields:\n"
     "endpoint, ID, version, storage version, database size, size in use, percentage not in use,\n"
     "quota, is leader, is learner, Raft term, Raft index, applied index, errors, downgrade "
     "target\n"
     "version, downgrade enabled.",
     .run = cmd_endpoint_status},
    {"endpoint hashkv", NULL, "Prints a hash of each endpoint's key history", GROUP_CLUSTER,
     COMMAND_FLAGS(hashkv_flags), .run = cmd_endpoint_hashkv},
    {"move-leader", "<memberID | name>", "Transfers leadership to another member", GROUP_CLUSTER,
     .run = cmd_move_leader},
    {"watch", "[options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
     "Prints changes to keys as they happen", GROUP_KV,
     "Prints changes to keys as they happen, or runs a command for each change. The command gets\n"
     "ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE in its\n"
     "environment. Without arguments, the key or range to watch is read from ETCDCTL_WATCH_KEY "
     "and\n"
     "ETCDCTL_WATCH_RANGE_END.",
     COMMAND_FLAGS(watch_flags), .run = cmd_watch},
    {"version", NULL, "Prints the version", GROUP_UTILITY, .run = cmd_version},
    {"lease", NULL, "Grants, renews and revokes leases", GROUP_KV},
    {"lease grant", "<ttl>", "Creates a lease with a TTL in seconds", GROUP_KV,
     .run = cmd_lease_grant},
    {"lease revoke", "<leaseID>", "Revokes a lease and deletes its keys", GROUP_KV,
     .run = cmd_lease_revoke},
    {"lease timetolive", "<leaseID> [options]", "Prints the remaining TTL of a lease", GROUP_KV,
     COMMAND_FLAGS(timetolive_flags), .run = cmd_lease_timetolive},
    {"lease list", NULL, "Lists all leases", GROUP_KV, .run = cmd_lease_list},
    {"lease keep-alive", "[options] <leaseID>", "Renews a lease repeatedly until interrupted",
     GROUP_KV, COMMAND_FLAGS(keep_alive_flags), .run = cmd_lease_keep_alive},
    {"member", NULL, "Lists and changes the cluster's members", GROUP_CLUSTER},
    {"member add", "<memberName> [options]", "Adds a member", GROUP_CLUSTER,
     COMMAND_FLAGS(member_add_flags), .run = cmd_member_add},
    {"member remove", "<memberID | name>", "Removes a member", GROUP_CLUSTER,
     .run = cmd_member_remove},
    {"member update", "<memberID | name> [options]", "Changes a member's peer URLs", GROUP_CLUSTER,
     COMMAND_FLAGS(member_update_flags), .run = cmd_member_update},
    {"member list", NULL, "Lists all members", GROUP_CLUSTER,
     "Lists all members. The simple format has these comma-separated fields: ID, status, name,\n"
     "peer URLs, client URLs, is learner.",
     COMMAND_FLAGS(member_list_flags), .run = cmd_member_list},
    {"member promote", "<memberID | name>", "Promotes a learner to a voting member", GROUP_CLUSTER,
     .run = cmd_member_promote},
    {"member top", "[--once]", "Shows the status of all members, refreshed every second",
     GROUP_CLUSTER,
     "Shows the status of all members, refreshed every second; quit with q or Ctrl-C. For each\n"
     "member it shows the role, Raft term, applied index, replication lag in entries, WAL sync "
     "time\n"
     "and peer round-trip time (both 99th percentile), database size and alarms. If the output is\n"
     "not a terminal, the status is printed once. The command also works with etcd servers.",
     COMMAND_FLAGS(member_top_flags), .is.own = true, .run = cmd_member_top},
    {"snapshot", NULL, "Saves, inspects and restores snapshots", GROUP_CLUSTER},
    {"snapshot save", "<filename>",
     "Saves a snapshot of a member's database to a file, or with - to standard output",
     GROUP_CLUSTER, .run = cmd_snapshot_save},
    {"snapshot status", "<filename>",
     "Prints the hash, revision, key count and size of a snapshot file", GROUP_CLUSTER,
     .run = cmd_offline},
    {"snapshot restore", "<filename> [options]", "Creates a data directory from a snapshot file",
     GROUP_CLUSTER, COMMAND_FLAGS(restore_flags), .run = cmd_offline},
    {"make-mirror", "[options] <destination>", "Continuously replicates keys to another cluster",
     GROUP_UTILITY, COMMAND_FLAGS(mirror_flags), .run = cmd_make_mirror},
    {"lock", "<lockname> [exec-command arg1 arg2 ...]", "Acquires and holds a named lock",
     GROUP_CONCURRENCY,
     "Acquires a named lock and holds it until interrupted. If a command is given, the lock is "
     "held\n"
     "while the command runs, with ETCD_LOCK_KEY and ETCD_LOCK_REV in its environment.",
     COMMAND_FLAGS(lock_flags), .run = cmd_lock},
    {"elect", "<election-name> [proposal]", "Joins or observes a leader election among clients",
     GROUP_CONCURRENCY, COMMAND_FLAGS(elect_flags), .run = cmd_elect},
    {"auth", NULL, "Enables and disables authentication", GROUP_AUTH},
    {"auth enable", NULL, "Enables authentication", GROUP_AUTH, .run = cmd_auth_enable},
    {"auth disable", NULL, "Disables authentication", GROUP_AUTH, .run = cmd_auth_disable},
    {"auth status", NULL, "Prints whether authentication is enabled", GROUP_AUTH,
     .run = cmd_auth_status},
    {"user", NULL, "Lists and changes users", GROUP_AUTH},
    {"user add", "<user name or user:password> [options]", "Adds a user", GROUP_AUTH,
     COMMAND_FLAGS(user_add_flags), .run = cmd_user_add},
    {"user delete", "<user name>", "Deletes a user", GROUP_AUTH, .run = cmd_user_delete},
    {"user get", "<user name> [options]", "Prints a user's roles", GROUP_AUTH,
     COMMAND_FLAGS(user_get_flags), .run = cmd_user_get},
    {"user list", NULL, "Lists all users", GROUP_AUTH, .run = cmd_user_list},
    {"user passwd", "<user name> [options]", "Changes a user's password", GROUP_AUTH,
     COMMAND_FLAGS(user_passwd_flags), .run = cmd_user_passwd},
    {"user grant-role", "<user name> <role name>", "Grants a role to a user", GROUP_AUTH,
     .run = cmd_user_grant_role},
    {"user revoke-role", "<user name> <role name>", "Revokes a role from a user", GROUP_AUTH,
     .run = cmd_user_revoke_role},
    {"role", NULL, "Lists and changes roles", GROUP_AUTH},
    {"role add", "<role name>", "Adds a role", GROUP_AUTH, .run = cmd_role_add},
    {"role delete", "<role name>", "Deletes a role", GROUP_AUTH, .run = cmd_role_delete},
    {"role get", "<role name>", "Prints a role's permissions", GROUP_AUTH, .run = cmd_role_get},
    {"role list", NULL, "Lists all roles", GROUP_AUTH, .run = cmd_role_list},
    {"role grant-permission", "[options] <role name> <permission type> <key> [endkey]",
     "Grants a role access to a key or a range of keys", GROUP_AUTH,
     COMMAND_FLAGS(role_range_flags), .run = cmd_role_grant_permission},
    {"role revoke-permission", "<role name> <key> [endkey]", "Revokes a permission from a role",
     GROUP_AUTH, COMMAND_FLAGS(role_range_flags), .run = cmd_role_revoke_permission},
    {"check", NULL, "Measures the cluster's performance and memory use", GROUP_UTILITY},
    {"check perf", "[options]", "Measures the cluster's write throughput and latency",
     GROUP_UTILITY, COMMAND_FLAGS(check_perf_flags), .run = cmd_check_perf},
    {"check datascale", "[options]", "Measures a server's memory use under a test workload",
     GROUP_UTILITY,
     "Writes test keys and measures how much more memory the first endpoint's server uses.",
     COMMAND_FLAGS(check_datascale_flags), .run = cmd_check_datascale},
    {"du", "[options] [prefix]", "Prints a moat server's storage use by key prefix", GROUP_CLUSTER,
     "Prints a moat server's storage use by key prefix, largest first, followed by the total. "
     "Keys\n"
     "are grouped by their next segment after the given prefix or, without one, after the prefix\n"
     "that all keys share. Size counts current keys and values. Churn counts old revisions, which\n"
     "compaction removes. With authentication enabled, du requires read permission on the prefix.",
     COMMAND_FLAGS(du_flags), .is.own = true, .run = cmd_du},
    {"top", "[options] [--watch [seconds]]",
     "Prints a moat server's busiest prefixes, slow watchers and largest leases", GROUP_CLUSTER,
     "Prints the sources of load on a moat server: the prefixes with the most changes in the last\n"
     "ten seconds, the watchers that lag the most, the leases with the most keys, and the busiest\n"
     "users. A watcher lags while it catches up with history or when its client does not read\n"
     "events. With authentication enabled, top requires the role root or moat:inspect.",
     COMMAND_FLAGS(top_flags), .is.own = true, .run = cmd_top},
    {"web", "[options]", "Serves a status page of the cluster to a browser", GROUP_CLUSTER,
     "Serves a page with the cluster's health, load, space and certificates, and prints its URL.\n"
     "The page is available only on this machine, and shows what your credentials may see, but\n"
     "never values. It also works without a quorum, and with etcd. Stop with Ctrl-C.",
     COMMAND_FLAGS(web_flags), .is.own = true, .run = cmd_web},
    {"limits", "[user]", "Prints each user's limits and usage", GROUP_CLUSTER,
     "Prints each user's usage beside the limits, and how many requests were delayed or refused.\n"
     "Bytes, keys and leases are those of the cluster. Rates, watches and connections are those "
     "of\n"
     "the member that answers. Without the role root or moat:inspect, you see only your own "
     "usage.\n"
     "To change limits, use `moat access apply`.",
     .is.own = true, .run = cmd_limits},
    {"level", "[raise <level>]", "Prints or raises the cluster's feature level", GROUP_CLUSTER,
     "Prints the cluster's feature level, the highest level that each member supports, and the\n"
     "protections that are off until the level is raised. An upgrade does not change the level, "
     "so\n"
     "the previous release can still run the cluster.\n\n"
     "`level raise` cannot be undone: afterwards, older releases cannot run the cluster. Every\n"
     "member, learners included, must be connected and support the level. With authentication\n"
     "enabled, it requires the root role.",
     .is.own = true, .run = cmd_level},
    {"empty", NULL, "Tests the connection to a server, and changes nothing", GROUP_UTILITY,
     .is.own = true, .run = cmd_empty},
    {"completion", "[bash|zsh|fish|powershell]", "Prints a completion script for a shell",
     GROUP_UTILITY, .is.choices = completion_shells, .run = cmd_completion},
    {"downgrade", NULL, "Changes the etcd version that the cluster reports", GROUP_CLUSTER},
    {"downgrade validate", "<TARGET_VERSION>",
     "Checks whether the cluster can report an older etcd version", GROUP_CLUSTER,
     .run = cmd_downgrade_validate},
    {"downgrade enable", "<TARGET_VERSION>", "Makes the cluster report an older etcd version",
     GROUP_CLUSTER, .run = cmd_downgrade_enable},
    {"downgrade cancel", NULL, "Cancels the downgrade that is in progress", GROUP_CLUSTER,
     .run = cmd_downgrade_cancel},
    {"env", NULL, "Prints the client directory's settings as variables for etcdctl", GROUP_UTILITY,
     "Prints the endpoints and the TLS files of the client directory, which `moat init` or\n"
     "`moat join` has written, as ETCDCTL_ variables. To set them in a shell, run:\n\n"
     "  eval \"$(moat ctl env)\"",
     .is.own = true, .run = cmd_env},
    {"options", NULL, "Lists the global options, which every command accepts", GROUP_UTILITY,
     .run = cmd_options},
    {"help", "[command]", "Prints help about a command", GROUP_UTILITY, .run = cmd_help},
};
const size_t ctl_commands_n = ARRAY_LEN(ctl_commands);

static const char *const variables_read[] = {"ETCDCTL_API", "ETCDCTL_WATCH_KEY",
                                             "ETCDCTL_WATCH_RANGE_END", NULL};

const struct program ctl_program = {
    .about =
        "A command line client for etcd's v3 API.\n"
        "It uses the v2 API if ETCDCTL_API=2 is set or if the command exists only in the v2 API.",
    .commands = &ctl_commands[0].is,
    .commands_n = ARRAY_LEN(ctl_commands),
    .row_size = sizeof(ctl_commands[0]),
    .groups = groups,
    .groups_n = GROUP_COUNT,
    .flags = global_flags,
    .flags_n = ARRAY_LEN(global_flags),
    .flags_apart = true,
    .variables = "ETCDCTL_",
    .variables_read = variables_read,
    .etcds = true,
};
