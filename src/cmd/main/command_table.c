/* command_table - moat's own commands, with their options. */
#include "cmd/access/access.h"
#include "cmd/audit/audit.h"
#include "cmd/backup/drill.h"
#include "cmd/backup/flags.h"
#include "cmd/backup/forget.h"
#include "cmd/backup/init.h"
#include "cmd/backup/log.h"
#include "cmd/backup/prune.h"
#include "cmd/backup/restore.h"
#include "cmd/backup/run.h"
#include "cmd/backup/status.h"
#include "cmd/common/cmd.h"
#include "cmd/doctor/doctor.h"
#include "cmd/pki/help.h"
#include "cmd/probe/probe.h"
#include "cmd/serve/grpc_proxy.h"
#include "cmd/setup/commands.h"
#include "cmd/setup/tunnels.h"
#include "cmd/ssh/hub.h"
#include "ssh/client/bastion.h"

static const char about[] =
    "moat - an etcd-compatible key-value store\n\n"
    "To try one server, run `moat server`. To create a secure cluster, run `moat init`.\n"
    "The manual page moat(1) lists the page of each command. It also explains how moat\n"
    "behaves under the names etcd, etcdctl, etcdutl, etcd-ca, cfssl, cfssljson,\n"
    "cfssl-bundle, cfssl-certinfo, cfssl-newkey and ssh.";

enum group {
    GROUP_EVERYDAY,
    GROUP_CLUSTER,
    GROUP_DATA,
    GROUP_ACCESS,
    GROUP_TUNNELS,
    GROUP_COMPATIBILITY,
    GROUP_COUNT
};

static const char *const groups[GROUP_COUNT] = {
    [GROUP_EVERYDAY] = "Everyday commands:",
    [GROUP_CLUSTER] = "Create and change a cluster:",
    [GROUP_DATA] = "Back up, recover and copy data:",
    [GROUP_ACCESS] = "Control and review access:",
    [GROUP_TUNNELS] = "Connect machines through SSH tunnels:",
    [GROUP_COMPATIBILITY] = "Compatibility with the tools of etcd and cfssl:",
};

static const char about_doctor_tls[] =
    "Diagnoses current and upcoming TLS failures, and prints the cause, rule and fix for each.\n\n"
    "With --endpoint, connects to the server as a client that uses the given files. Without\n"
    "--endpoint, or with --server, checks only the files: that --cert is valid and was issued by\n"
    "a CA in --cacert. Without --server, the ETCDCTL_ variables replace missing flags;\n"
    "ETCDCTL_ENDPOINTS is ignored if a flag names a file.\n\n"
    "Exit status: 0 no problems, 1 a current or upcoming problem, 2 invalid command line.";

static const struct flag doctor_tls_flags[] = {
    {"endpoint", FLAG_STRING, NULL, "URL of the server: https://HOST:PORT"},
    {"endpoints", FLAG_STRINGS, NULL, "URLs of several servers"},
    {"cert", FLAG_STRING, NULL,
     "client certificate file; with --server, comma-separated server certificate files"},
    {"key", FLAG_STRING, NULL, "private key file for --cert"},
    {"cacert", FLAG_STRING, NULL, "file of trusted CA certificates"},
    {"crl", FLAG_STRING, NULL, "certificate revocation list (CRL) file"},
    {"server", FLAG_BOOL, NULL,
     "check offline that --cert is a valid server certificate for the --endpoint URL"},
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

static const char about_doctor_ssh[] =
    "Finds lines in sshd_config, authorized_keys, ssh_config and known_hosts that cannot\n"
    "work, and extra access that OpenSSH's sshd gives to keys meant for a single tunnel.\n\n"
    "The type of each FILE is inferred from its name; without files, the default ones\n"
    "are read. An ssh command line is checked against ssh_config. No connection is made.\n\n"
    "Exit status: 0 no problems, 1 problems found, 2 invalid command line.";

static const struct flag doctor_ssh_flags[] = {
    {"sshd-config", FLAG_STRING, NULL, "sshd_config file to check", 'f'},
    {"authorized-keys", FLAG_STRING, NULL, "authorized_keys file to check"},
    {"ssh-config", FLAG_STRING, NULL, "ssh_config file to check", 'F'},
    {"known-hosts", FLAG_STRING, NULL, "known_hosts file to check"},
    {"user", FLAG_STRING, NULL,
     "account that the authorized_keys file is for (default: the file's owner)"},
    {"hub", FLAG_BOOL, NULL, "check the files for moat hub instead of OpenSSH's sshd"},
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

static const char about_import[] =
    "Creates a data directory from a snapshot (etcdctl snapshot save) of etcd 3.4 to 3.7\n"
    "or of moat. Keys with their revisions, leases, users, roles and alarms are imported.\n\n"
    "With --from, takes a snapshot of a running server and then replicates its changes.\n"
    "To switch over, stop all writes to that server, then send SIGINT or SIGTERM to moat.\n\n"
    "With --from and --v2, copies the keys of the v2 API instead, once, over HTTP.\n\n"
    "All other flags are server flags. Start the server with the same values (--data-dir,\n"
    "--name, --initial-cluster, --initial-cluster-token, --initial-advertise-peer-urls).";

static const struct flag import_flags[] = {
    {"snapshot", FLAG_STRING, NULL, "snapshot file to import"},
    {"skip-hash-check", FLAG_BOOL, NULL,
     "accept a file without a trailing SHA-256, such as a stopped server's database"},
    {"bump-revision", FLAG_UINT, NULL, "increase the latest revision by this amount"},
    {"mark-compacted", FLAG_BOOL, NULL,
     "mark all earlier revisions as compacted; required with --bump-revision"},
    {"from", FLAG_STRING, NULL, "comma-separated URLs of one running server to import from"},
    {"from-user", FLAG_STRING, NULL, "NAME:PASSWORD of a root user on the --from server"},
    {"from-cacert", FLAG_STRING, NULL, "CA bundle used to verify the --from server"},
    {"from-cert", FLAG_STRING, NULL, "client certificate file for the --from server"},
    {"from-key", FLAG_STRING, NULL, "private key file for --from-cert"},
    {"until-level", FLAG_BOOL, NULL,
     "exit as soon as the imported data has caught up with the --from server"},
    {"v2", FLAG_BOOL, NULL, "copy the v2 store of --from, with directories and TTLs"},
    {"v2-hidden", FLAG_STRINGS, NULL,
     "comma-separated hidden v2 keys and directories (_name) to copy as well"},
    {"to", FLAG_STRING, NULL, "with --v2, URL of a running cluster to import into"},
    {"to-user", FLAG_STRING, NULL,
     "NAME:PASSWORD for the --to server, if v2 authentication is enabled"},
    {"to-cacert", FLAG_STRING, NULL, "CA bundle used to verify the --to server"},
    {"to-cert", FLAG_STRING, NULL, "client certificate file for the --to server"},
    {"to-key", FLAG_STRING, NULL, "private key file for --to-cert"},
    BASTION_FLAGS,
};

static const char about_tunnel[] =
    "Forwards ports and sockets through an SSH server, using ssh's options and configuration, and\n"
    "reconnects when the connection is lost. `moat tunnel status` lists the running tunnels.\n"
    "`moat tunnel remove NAME` deletes a tunnel that `moat join` set up. See moat-tunnel(1).\n\n"
    "  -L [ADDRESS:]PORT:HOST:PORT   forward a local port or socket to a remote target\n"
    "  -R [ADDRESS:]PORT:HOST:PORT   forward a remote port to a local target (no target: SOCKS)\n"
    "  -D [ADDRESS:]PORT             run a local SOCKS proxy that connects through the server\n"
    "  -W HOST:PORT                  forward standard input and output to HOST:PORT\n"
    "  -J HOST,...                   connect through these jump hosts\n"
    "  -N                            do not run a remote command; only forward\n"
    "  -f                            go to the background once the forwards are set up\n"
    "  -i FILE, -l USER, -p PORT     private key file; login name; server port\n"
    "  -F FILE, -o SETTING, -G       ssh_config file; one option; print the configuration\n"
    "  -v, -q, -E FILE               verbose; quiet; log to FILE";

static const struct flag tunnel_flags[] = {
    {"also", FLAG_STRINGS, NULL, "additional SSH destinations to connect to with the same options"},
    {"check", FLAG_BOOL, NULL,
     "make `tunnel status` exit with 1 if a host is disconnected or a forward is not listening"},
    {"control", FLAG_STRING, NULL, "path of the control socket that `moat tunnel status` uses"},
    {"dir", FLAG_STRING, NULL, "for `tunnel remove`, the directory that was given to `moat join`"},
    {"listen", FLAG_STRINGS, NULL,
     "local address for each --seeds URL: [ADDRESS:]PORT or a socket path"},
    {"permit-remote-open", FLAG_STRINGS, NULL,
     "the only targets that -R may connect to: HOST:PORT, unix:PATH"},
    {"proxy-protocol", FLAG_BOOL, NULL,
     "send the client's address to targets in a PROXY protocol v2 header"},
    {"reconnect", FLAG_BOOL, NULL, "reconnect when the connection is lost (default true with -N)"},
    {"seeds", FLAG_STRINGS, NULL,
     "etcd server URLs, as seen from the SSH host; a local port is forwarded to each"},
    SSH_URL_FLAGS,
    {"strict", FLAG_BOOL, NULL,
     "like --check, but a forward's latest connection must not have failed"},
    {"wait", FLAG_DURATION, "15s",
     "how long a forwarded connection waits for the tunnel to reconnect"},
    {"write-out", FLAG_STRING, "simple", "output format of status: json, simple", 'w'},
};

static const char about_relay[] =
    "Forwards connections. With only --listen or only --connect, this is one end of a relay. The\n"
    "other end is on standard input and output, or is started by the command after --.\n\n"
    "  moat relay --connect 127.0.0.1:8080 -- ssh -T proxy moat relay --listen test.sock\n"
    "  moat relay --listen test.sock --connect 8080     both ends in one process, like socat\n"
    "  moat relay --listen 8080 --each -- cat           a command per connection, like tcpserver\n"
    "  moat relay test.sock                             one connection on stdio, like nc -N\n\n"
    "An address is HOST:PORT, a PORT on localhost, or a Unix socket path. See moat-relay(1).";

static const struct flag relay_flags[] = {
    {"listen", FLAG_STRING, NULL, "address to accept connections on", 'l'},
    {"connect", FLAG_STRING, NULL, "address to forward connections to", 'c'},
    {"each", FLAG_BOOL, NULL, "run the given command once for each accepted connection"},
    {"mode", FLAG_STRING, "600", "octal permissions of the listening Unix socket"},
    {"verbose", FLAG_BOOL, NULL,
     "log when listening starts, and the bytes transferred by each connection", 'v'},
};

static const char about_verify[] =
    "Compares the keys of two running moat or etcd servers at the same revision.\n\n"
    "Exit status: 0 equal, 1 different, 2 the comparison failed.";

static const struct flag bootstrap_flags[] = {
    {"members-file", FLAG_STRING, NULL, "the servers' members file", .required = true},
    {"cacert", FLAG_STRING, NULL, "CA bundle used to verify the peer URLs"},
    {"cert", FLAG_STRING, NULL, "peer certificate file"},
    {"key", FLAG_STRING, NULL, "private key file for --cert"},
};

static const struct flag verify_flags[] = {
    {"against", FLAG_STRING, NULL, "URL of the server to compare against", .required = true},
    {"endpoint", FLAG_STRING, "127.0.0.1:2379", "URL of the server to verify"},
    {"rev", FLAG_INT, NULL,
     "revision to compare at (default: the lower of the two servers' current revisions)"},
    {"against-user", FLAG_STRING, NULL,
     "NAME:PASSWORD of a user who may read all keys on the --against server"},
    {"user", FLAG_STRING, NULL,
     "NAME:PASSWORD of a user who may read all keys on the --endpoint server"},
    {"against-cacert", FLAG_STRING, NULL, "CA bundle used to verify the --against server"},
    {"against-cert", FLAG_STRING, NULL, "client certificate file for the --against server"},
    {"against-key", FLAG_STRING, NULL, "private key file for --against-cert"},
    BASTION_FLAGS,
    {"cacert", FLAG_STRING, NULL, "CA bundle used to verify the --endpoint server"},
    {"cert", FLAG_STRING, NULL, "client certificate file for the --endpoint server"},
    {"key", FLAG_STRING, NULL, "private key file for --cert"},
};

static const char about_recover[] =
    "Recovers a cluster that has permanently lost quorum. Any member may have the newest data, so\n"
    "run the first command on every member that has a disk, and the second with all the "
    "reports:\n\n"
    "  moat recover report --stop -w json >$(hostname).report\n"
    "  moat recover compare *.report\n\n"
    "`compare` prints the command that makes the most up-to-date member a new single-member "
    "cluster,\n"
    "to which you add the other members again. Recovery is not needed while a quorum survives.\n\n"
    "If only one member still has its disk, stop that member, and run `moat recover take` there.";

static const char about_recover_report[] =
    "Prints a stopped member's identity, member list and last log entry, without changing any "
    "data.\n"
    "To create input for `moat recover compare`, use -w json and redirect the output to a file.";

#define RECOVER_PLACE                                                                              \
    {"data-dir", FLAG_STRING, NULL,                                                                \
     "the server's data directory (default: that of this machine's member)"},                      \
    {                                                                                              \
        "wal-dir", FLAG_STRING, NULL, "WAL directory, if outside --data-dir"                       \
    }

#define RECOVER_MOVED                                                                              \
    {                                                                                              \
        "moved", FLAG_BOOL, NULL,                                                                  \
            "the members cannot form a quorum, because their addresses have changed"               \
    }

static const struct flag recover_report_flags[] = {
    RECOVER_PLACE,
    {"stop", FLAG_BOOL, NULL, "first stop the member's systemd service"},
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

static const char about_recover_compare[] =
    "Compares recovery reports. Prints the most up-to-date member, what each other member lacks,\n"
    "the time of the last committed change, and whether the reporting members still form a quorum.";

static const struct flag recover_compare_flags[] = {
    RECOVER_MOVED,
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

static const char about_recover_take[] =
    "Makes a stopped member the only member of a new cluster, keeping all of its data. The other\n"
    "members are removed; one that is still running stops when it contacts this member. The "
    "command\n"
    "fails if a given report is more up to date, or if the reporting members form a quorum. If "
    "the\n"
    "command is interrupted, run it again: the server will not start until it has finished.";

static const struct flag recover_take_flags[] = {
    RECOVER_PLACE,
    {"anyway", FLAG_BOOL, NULL,
     "recover from this member even if another is more up to date or a quorum survives"},
    {"keep-revision", FLAG_BOOL, NULL,
     "keep the revision and the history even if other members may have had later writes"},
    RECOVER_MOVED,
    {"yes", FLAG_BOOL, NULL, "do not ask for confirmation"},
};

static const char about_hub[] =
    "An SSH server for tunnels only. A key cannot connect to another key's tunnel unless a rule\n"
    "allows it. The hub reads sshd's configuration files. Without a command, `moat hub` runs the\n"
    "server and also accepts these options:\n\n"
    "  -p PORT, -h HOST_KEY, -c HOST_CERTIFICATE, -g SECONDS, -o SETTING, -4, -6   as in sshd\n"
    "  -D                  stay in the foreground\n"
    "  -e, -E FILE         log to standard error, or to a file, instead of syslog\n"
    "  -d, -q              debug logging (implies -D and -e); no logging\n"
    "  -t, -T [-C SPEC]    check the configuration and exit; -T also prints it\n"
    "  --metrics ADDRESS   serve /metrics on this address";

static const char help_from[] =
    "client IP address to assume when evaluating from= options and Match blocks";
static const char help_option[] = "sshd_config option that overrides the configuration file";

static const struct flag hub_ask_flags[] = {
    {"from", FLAG_STRING, NULL, help_from},
    {"option", FLAG_STRINGS, NULL, help_option, 'o'},
};

static const struct flag hub_explain_flags[] = {
    {"from", FLAG_STRING, NULL, help_from},
    {"option", FLAG_STRINGS, NULL, help_option, 'o'},
    {"user", FLAG_STRING, NULL, "account that the key logs in to (default: all accounts)", 'l'},
};

static const struct flag hub_graph_flags[] = {
    {"format", FLAG_STRING, "text", "output format: text or svg"},
    {"from", FLAG_STRING, NULL, help_from},
    {"option", FLAG_STRINGS, NULL, help_option, 'o'},
    {"svg", FLAG_BOOL, NULL, "the same as --format svg"},
};

static const struct flag hub_audit_show_flags[] = {
    {"follow", FLAG_BOOL, NULL, "keep running, and print each new event"},
    {"key", FLAG_STRING, NULL, "show only this key's events: a fingerprint, key file or comment"},
    {"since", FLAG_STRING, NULL,
     "show only events since a time (UTC) or for a duration: 2026-01-05T09:30, 2h"},
};

static const struct flag hub_status_flags[] = {
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

static const struct flag hub_flags[] = {
    {"config", FLAG_STRING, NULL, "sshd_config file to read (default " SSHCONF_SERVER_FILE ")",
     'f'},
    {"control", FLAG_STRING, NULL, "the hub's control socket (default: in the state directory)"},
    {"policy", FLAG_STRING, NULL, "policy file with access grants and limits"},
    {"state-dir", FLAG_STRING, NULL,
     "directory for reserved tunnel names and the audit log (default: derived from -f)"},
    {"strict-openssh", FLAG_BOOL, NULL,
     "apply OpenSSH sshd's matching and forwarding rules exactly"},
};

static const char about_gateway[] =
    "Forwards each TCP connection to one of the endpoints, so that clients need only one address.\n"
    "The gateway does not terminate TLS or inspect the traffic. An endpoint that does not accept\n"
    "connections is skipped until it recovers. See moat-gateway(1).";

static const struct flag gateway_flags[] = {
    {"discovery-srv", FLAG_STRING, NULL, "domain whose DNS SRV records list the endpoints"},
    {"discovery-srv-name", FLAG_STRING, NULL,
     "suffix of the service name to look up in DNS SRV records"},
    {"endpoints", FLAG_STRINGS, "127.0.0.1:2379", "comma-separated member addresses (HOST:PORT)"},
    {"health-checks", FLAG_BOOL, "true", "close the connections of an endpoint that is silent"},
    {"insecure-discovery", FLAG_BOOL, NULL,
     "accept endpoints from SRV records without verifying their certificates"},
    {"listen-addr", FLAG_STRING, "127.0.0.1:23790", "address to accept client connections on"},
    {"retry-delay", FLAG_DURATION, "1m0s", "delay before a failed endpoint is tried again"},
    {"trusted-ca-file", FLAG_STRING, NULL,
     "CA bundle used to verify the endpoints found in SRV records"},
};

static const struct flag version_flags[] = {
    {"libraries", FLAG_BOOL, NULL, "also print how moat is linked, and each library's version"},
};

static const struct cmd commands[] = {
    {"access", NULL, "manage and test users' rights with one access file", GROUP_ACCESS,
     .is.text = access_about},
    {"access apply", "<file>", "give a cluster the users and rights of an access file",
     .is.text = access_apply_about, COMMAND_FLAGS(access_apply_flags), .run = moat_access_apply},
    {"access export", NULL, "print a cluster's users and rights as an access file",
     .is.text = access_export_about, COMMAND_FLAGS(access_export_flags), .run = moat_access_export},
    {"access graph", "[file]", "show who can reach what", .is.text = access_graph_about,
     COMMAND_FLAGS(access_graph_flags), .run = moat_access_graph},
    {"access plan", "<file>", "show what applying an access file would change",
     .is.text = access_plan_about, COMMAND_FLAGS(access_plan_flags), .run = moat_access_plan},
    {"access ssh", "<file>", "write authorized_keys and the hub's policy",
     .is.text = access_ssh_about, COMMAND_FLAGS(access_ssh_flags), .run = moat_access_ssh},
    {"access test", "<file>", "check an access file, and run its tests",
     .is.text = access_test_about, COMMAND_FLAGS(access_test_flags), .run = moat_access_test},
    {"access who-can", "<question> [file]", "list the users that have a right, such as 'write /x'",
     .is.text = access_who_can_about, COMMAND_FLAGS(access_who_can_flags),
     .run = moat_access_who_can},
    {"audit", NULL, "read a server's audit log: who changed a key, and when", GROUP_ACCESS,
     .is.text = audit_about, COMMAND_FLAGS(audit_flags)},
    {"audit compare", "FILE FILE...", "find tampering by comparing the audit logs of members",
     COMMAND_FLAGS(audit_compare_flags), .run = moat_audit_compare},
    {"audit show", "[FILE...]", "print the changes in an audit log",
     COMMAND_FLAGS(audit_show_flags), .run = moat_audit_show},
    {"audit verify", "[FILE...]", "verify the hash chain of an audit log",
     .run = moat_audit_verify},
    {"backup", NULL, "back up a cluster continuously, and restore any revision", GROUP_DATA,
     .is.text = backup_about, COMMAND_FLAGS(backup_flags)},
    {"backup drill", "[url]", "restore the newest revision, and compare it with the cluster",
     .is.text = backup_drill_about, COMMAND_FLAGS(backup_drill_flags), .run = moat_backup_drill},
    {"backup forget", "<url|id>", "make the members forget a backup that is no longer written",
     .is.text = backup_forget_about, .run = moat_backup_forget},
    {"backup init", "<url>", "create a backup in an S3 bucket or a directory, and its keys",
     .is.text = backup_init_about, COMMAND_FLAGS(backup_init_flags), .run = moat_backup_init},
    {"backup log", "[url]", "list the changes in a backup, with their revisions and times",
     .is.text = backup_log_about, COMMAND_FLAGS(backup_log_flags), .run = moat_backup_log},
    {"backup prune", "[url]", "delete the bases and logs that are older than --keep",
     .is.text = backup_prune_about, COMMAND_FLAGS(backup_prune_flags), .run = moat_backup_prune},
    {"backup restore", "[url]", "restore a revision as a snapshot, data directories or single keys",
     .is.text = backup_restore_about, COMMAND_FLAGS(backup_restore_flags),
     .run = moat_backup_restore},
    {"backup run", "[url]", "upload the cluster's revisions and snapshots continuously",
     .is.text = backup_run_about, COMMAND_FLAGS(backup_run_flags), .run = moat_backup_run},
    {"backup status", "[url]", "show what a backup can restore, its age, gaps and last drill",
     .is.text = backup_status_about, COMMAND_FLAGS(backup_status_flags), .run = moat_backup_status},
    {"bootstrap", NULL, "create the cluster that a members file describes", GROUP_CLUSTER,
     COMMAND_FLAGS(bootstrap_flags), .run = moat_bootstrap},
    {"cfssl", NULL, "generate keys and certificates, like cfssl", GROUP_COMPATIBILITY,
     .is.reads = READS_NOTHING, .run = moat_cfssl},
    {"cfssljson", "[NAME]", "write cfssl's JSON output to files, like cfssljson",
     GROUP_COMPATIBILITY, .is.reads = READS_NOTHING, .run = moat_cfssljson},
    {"ctl", NULL, "read and write keys, and run etcdctl's other commands", GROUP_EVERYDAY,
     .is.reads = READS_NOTHING, .run = moat_ctl},
    {"doctor", NULL, "examine this machine and the cluster, and suggest fixes", GROUP_EVERYDAY,
     .is.text = doctor_about, COMMAND_FLAGS(doctor_flags), .is.runs_alone = true,
     .run = moat_doctor},
    {"doctor etcd", NULL, "check that the service would not start empty in place of an etcd",
     .run = moat_doctor_etcd},
    {"doctor ssh", "[FILE ...] [-- ssh ARGUMENT ...]",
     "find broken lines and overly permissive tunnel keys in OpenSSH files",
     .is.text = about_doctor_ssh, COMMAND_FLAGS(doctor_ssh_flags), .run = moat_doctor_ssh},
    {"doctor tls", "[--endpoint URL] [--cert FILE --key FILE] [--cacert FILE]",
     "diagnose problems with certificates, keys and a server's TLS setup",
     .is.text = about_doctor_tls, COMMAND_FLAGS(doctor_tls_flags), .run = moat_doctor_tls},
    {"etcd-ca", NULL, "manage a CA for a cluster, like etcd-ca", GROUP_COMPATIBILITY,
     .is.reads = READS_NOTHING, .run = moat_etcd_ca},
    {"etcdutl", NULL, "work offline on snapshots and data directories, like etcdutl",
     GROUP_COMPATIBILITY, .is.reads = READS_NOTHING, .run = moat_etcdutl},
    {"gateway", NULL, "forward TCP connections to cluster members, like etcd gateway",
     GROUP_COMPATIBILITY},
    {"gateway start", NULL, "start the gateway", .is.text = about_gateway,
     COMMAND_FLAGS(gateway_flags), .run = moat_gateway_start},
    {"grpc-proxy", NULL, "proxy the v3 API of a cluster, like etcd grpc-proxy",
     GROUP_COMPATIBILITY},
    {"grpc-proxy start", NULL, "start the gRPC proxy", .is.text = grpc_proxy_about,
     COMMAND_FLAGS(grpc_proxy_flags), .run = moat_grpc_proxy},
    {"help", "[command]", "print the help of a command", GROUP_EVERYDAY, .is.reads = READS_NOTHING,
     .run = moat_help},
    {"hub", NULL, "run an SSH server for tunnels only", GROUP_TUNNELS, .is.text = about_hub,
     COMMAND_FLAGS(hub_flags), .is.reads = READS_NOTHING, .run = moat_hub},
    {"hub audit", NULL, "read the audit log of logins, forwards and denials"},
    {"hub audit show", "[file]", "print the events of the audit log",
     COMMAND_FLAGS(hub_audit_show_flags), .run = moat_hub_audit_show},
    {"hub audit verify", "[file]", "verify that the audit log has not been modified",
     .run = moat_hub_audit_verify},
    {"hub check", NULL, "find configuration lines that are invalid or have no effect",
     COMMAND_FLAGS(hub_ask_flags), .run = moat_hub_check},
    {"hub connect", "<endpoint>",
     "connect standard input and output to a tunnel endpoint on the hub", .run = moat_hub_connect},
    {"hub explain", "<key> <host:port>",
     "show which configuration line allows or denies a key's access to an address",
     COMMAND_FLAGS(hub_explain_flags), .run = moat_hub_explain},
    {"hub graph", NULL, "show which keys can connect to which tunnel endpoints and addresses",
     COMMAND_FLAGS(hub_graph_flags), .run = moat_hub_graph},
    {"hub invite", "<name> | --list", "create a token that enrols a device, or list the devices",
     .is.text = hub_invite_about, SETUP_FLAGS(hub_invite_flags), .run = moat_hub_invite},
    {"hub keygen", "<file>", "create an SSH key unless the file exists, and print the public key",
     .run = moat_hub_keygen},
    {"hub release", "<endpoint>",
     "release a reserved tunnel endpoint name, so that another key can use it",
     .run = moat_hub_release},
    {"hub revoke", "<name>", "revoke an enrolled key or a token, and end its connections",
     SETUP_FLAGS(hub_status_flags), .run = moat_hub_revoke},
    {"hub status", NULL, "list the SSH sessions and tunnel endpoints of a running hub",
     COMMAND_FLAGS(hub_status_flags), .run = moat_hub_status},
    {"hub who-can", "reach <endpoint>",
     "list the keys that may connect to a tunnel endpoint or address", COMMAND_FLAGS(hub_ask_flags),
     .run = moat_hub_who_can},
    {"import", "--snapshot FILE | --from URL",
     "create a data directory from an etcd snapshot or a running server", GROUP_DATA,
     .is.text = about_import, COMMAND_FLAGS(import_flags), .is.reads = READS_KNOWN,
     .run = moat_import},
    {"init", NULL, "create a secure cluster and start its first member", GROUP_CLUSTER,
     .is.text = setup_init_about, SETUP_FLAGS(setup_init_flags),
     .is.flag_groups = setup_init_groups, .run = moat_init},
    {"invite", "--member | --user NAME | --list | --cancel ID",
     "create a token for a new member or client", GROUP_CLUSTER, .is.text = about_invite,
     COMMAND_FLAGS(invite_flags), .is.flag_groups = invite_groups, .run = moat_invite},
    {"join", "[<token> | - | --renew | --trust BUNDLE]",
     "join a cluster as a member or client, or set up a tunnel", GROUP_CLUSTER,
     .is.text = setup_join_about, SETUP_FLAGS(setup_join_flags),
     .is.flag_groups = setup_join_groups, .run = moat_join},
    {"leave", NULL, "take this machine out of its cluster", GROUP_CLUSTER,
     .is.text = setup_leave_about, SETUP_FLAGS(setup_leave_flags), .run = moat_leave},
    {"pki", NULL, "manage a CA: issue, renew and revoke certificates", GROUP_CLUSTER,
     .is.text = about_pki, COMMAND_FLAGS(pki_flags)},
    {"pki attend", NULL, "serve invitations and renewals for the cluster of `moat init`",
     .is.text = about_pki_attend, COMMAND_FLAGS(pki_attend_flags), .run = moat_pki_attend},
    {"pki crl", NULL, "generate a new certificate revocation list (CRL)", .run = moat_pki_crl},
    {"pki export", "<name> --out FILE", "export a certificate and its key to a single file",
     .is.text = about_pki_export, COMMAND_FLAGS(pki_export_flags), .run = moat_pki_export},
    {"pki init", NULL, "create a CA, or import an existing one", .is.text = about_pki_init,
     COMMAND_FLAGS(pki_init_flags), .run = moat_pki_init},
    {"pki inspect", "<name>", "show the details of a certificate", .run = moat_pki_inspect},
    {"pki issue", "<name> --profile PROFILE [--host HOST]", "issue a certificate",
     .is.text = about_pki_issue, COMMAND_FLAGS(pki_issue_flags), .run = moat_pki_issue},
    {"pki lint", "[name | file]", "check certificates for weak settings and compatibility problems",
     .run = moat_pki_lint},
    {"pki list", NULL, "list issued certificates", COMMAND_FLAGS(pki_list_flags),
     .run = moat_pki_list},
    {"pki names", NULL, "list or change the names that all members share",
     .is.text = about_pki_names, COMMAND_FLAGS(pki_names_flags), .run = moat_pki_names},
    {"pki recover", "--recovery-key FILE | --new-ca", "rebuild a cluster's lost CA on this member",
     .is.text = setup_recover_about, SETUP_FLAGS(setup_recover_flags), .run = moat_pki_recover},
    {"pki renew", "<name>... | --all", "renew certificates before they expire",
     .is.text = about_pki_renew, COMMAND_FLAGS(pki_renew_flags), .run = moat_pki_renew},
    {"pki revoke", "<name> | --machine ID | --serial SERIAL", "revoke certificates",
     .is.text = about_pki_revoke, COMMAND_FLAGS(pki_revoke_flags), .run = moat_pki_revoke},
    {"pki rotate-ca", "[--recovery-key FILE | --endpoints URL,...]",
     "replace the CA with a new one, without downtime", .is.text = about_pki_rotate,
     COMMAND_FLAGS(pki_rotate_flags), .run = moat_pki_rotate},
    {"pki seal", "--recovery-key FILE", "keep an encrypted copy of the CA in the cluster",
     .is.text = about_pki_seal, COMMAND_FLAGS(pki_seal_flags), .run = moat_pki_seal},
    {"pki ssh", NULL, "issue and revoke certificates for OpenSSH", .is.text = about_pki_ssh},
    {"pki ssh host", "<name> --host HOST --key FILE", "issue an SSH host certificate",
     .is.text = about_pki_ssh_host, COMMAND_FLAGS(pki_ssh_host_flags), .run = moat_pki_ssh_host},
    {"pki ssh init", NULL, "create the SSH CAs, and print the configuration lines that trust them",
     .is.text = about_pki_ssh_init, .run = moat_pki_ssh_init},
    {"pki ssh revoke", "<name>", "revoke the SSH certificates of a host or a user",
     .is.text = about_pki_ssh_revoke, .run = moat_pki_ssh_revoke},
    {"pki ssh user", "<name> --principal ACCOUNT --key FILE", "issue an SSH user certificate",
     .is.text = about_pki_ssh_user, COMMAND_FLAGS(pki_ssh_user_flags), .run = moat_pki_ssh_user},
    {"pki verify", NULL,
     "verify that the CA's log of operations and its other files are unmodified",
     .is.text = about_pki_verify, COMMAND_FLAGS(pki_verify_flags), .run = moat_pki_verify},
    {"probe", "<url>", "report what your own credential can really do on one server", GROUP_ACCESS,
     .is.text = probe_about, COMMAND_FLAGS(probe_flags), .run = moat_probe},
    {"proxy", NULL, "proxy the v2 API of a cluster (same as `server --proxy=on`)",
     GROUP_COMPATIBILITY, .is.reads = READS_NOTHING, .run = moat_proxy},
    {"recover", NULL, "recover a cluster that has permanently lost quorum", GROUP_DATA,
     .is.text = about_recover},
    {"recover compare", "<file>...", "compare recovery reports to find the most up-to-date member",
     .is.text = about_recover_compare, COMMAND_FLAGS(recover_compare_flags),
     .run = moat_recover_compare},
    {"recover report", NULL, "print a recovery report for a stopped member",
     .is.text = about_recover_report, COMMAND_FLAGS(recover_report_flags),
     .run = moat_recover_report},
    {"recover take", "[<file>...]", "turn a stopped member into a new single-member cluster",
     .is.text = about_recover_take, COMMAND_FLAGS(recover_take_flags), .run = moat_recover_take},
    {"relay", "[<address>] [-- <command>...]",
     "forward connections directly or over standard input and output", GROUP_TUNNELS,
     .is.text = about_relay, COMMAND_FLAGS(relay_flags), .run = moat_relay},
    {"server", NULL, "run a server, with etcd's flags, variables or configuration file",
     GROUP_EVERYDAY, .is.reads = READS_NOTHING, .run = moat_server},
    {"share", "<[host:]port>... --with NAME | --list | --revoke NAME",
     "let a guest reach ports of this machine through a hub", GROUP_TUNNELS, .is.text = share_about,
     SETUP_FLAGS(share_flags), .run = moat_share},
    {"status", NULL, "show whether everything is all right, and what this machine is",
     GROUP_EVERYDAY, .is.text = status_about, COMMAND_FLAGS(status_flags), .run = moat_status},
    {"tunnel", "[options] [USER@]HOST [command]",
     "forward ports over SSH, like ssh, and reconnect automatically", GROUP_TUNNELS,
     .is.text = about_tunnel, COMMAND_FLAGS(tunnel_flags), .is.reads = READS_NOTHING,
     .run = moat_tunnel},
    {"verify", "--against URL", "compare the keys of two moat or etcd servers", GROUP_DATA,
     .is.text = about_verify, COMMAND_FLAGS(verify_flags), .run = moat_verify},
    {"version", NULL, "print moat's version", GROUP_EVERYDAY, COMMAND_FLAGS(version_flags),
     .run = moat_version},
};

const struct program moat_program = {
    .about = about,
    .commands = &commands[0].is,
    .commands_n = ARRAY_LEN(commands),
    .row_size = sizeof(commands[0]),
    .groups = groups,
    .groups_n = GROUP_COUNT,
};
