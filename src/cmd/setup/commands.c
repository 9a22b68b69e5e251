#include "cmd/setup/commands.h"

#include "cmd/backup/flags.h"
#include "cmd/common/cmd.h"
#include "core/base/mem.h"

const char setup_init_about[] =
    "Creates a cluster with mutual TLS and authentication, and starts its first member. Prints a\n"
    "`moat join` command for each other member, and waits until they have joined.\n\n"
    "As root, with a package or the tarball, systemd runs the server. Otherwise it runs until\n"
    "this command is stopped. Repeat the command to continue after an interruption, or to start\n"
    "the same member again. See moat-init(1).\n\n"
    "To rebuild a lost cluster for its old clients, with its data and its CA:\n"
    "  moat init --restore s3://acme/etcd --key restore.key --recovery-key recovery.key";

const char setup_join_about[] =
    "Joins a cluster with a token from `moat init` or `moat invite`; \"-\" reads the token from\n"
    "standard input. A member's token sets up and starts a server. A user's token writes a\n"
    "certificate, its key and the settings for clients. A token from `moat hub invite` or\n"
    "`moat share` sets up and starts an SSH tunnel.\n\n"
    "Repeat the command to continue after an interruption. Without a token, the command starts\n"
    "the member or tunnel that has joined on this machine. See moat-join(1).";

const char setup_leave_about[] =
    "Removes this machine's member from its cluster, stops its services, deletes its keys, and\n"
    "renames its data and configuration to NAME.old. A removed or half-joined member is only\n"
    "cleared. Without a member, the command deletes the client's key and settings.\n\n"
    "A CA and a recovery key stay in place. Repeat the command to continue\n"
    "after an interruption. See moat-leave(1).";

/* clang-format off */
#define FORMAT_FLAG {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'}
#define MEMBER_FLAGS                                                                               \
    {"behind-nat", FLAG_BOOL, NULL, "accept an --address that is forwarded to this machine"},      \
    {"client-port", FLAG_UINT, "2379", "port for clients"},                                        \
    {"leader-priority", FLAG_INT, "0", "preference for this member as the leader: -1000 to 1000"}, \
    {"peer-port", FLAG_UINT, "2380", "port for the other members"},                                \
    {"ssh", FLAG_BOOL, NULL, "connect through the members' own sshd, so only port 22 is needed"},  \
    {"ssh-hostkey", FLAG_STRING, NULL, "public key of the SSH host (default: use known_hosts)"},   \
    {"ssh-id", FLAG_STRING, NULL, "private key file for --ssh-url (default: ~/.ssh)"},             \
    {"ssh-port", FLAG_UINT, NULL, "port at which others reach this sshd (default: its own)"},      \
    {"ssh-url", FLAG_STRING, NULL, "connect to the members through SSH, such as user@%h"}
/* clang-format on */

const struct flag setup_init_flags[] = {
    {"address", FLAG_STRING, NULL, "this member's IP address or host name"},
    MEMBER_FLAGS,
    {"adopt", FLAG_BOOL, NULL, "keep the data of the single server that ran here before"},
    {"ca-dir", FLAG_STRING, NULL, "directory in which to create the CA"},
    {"dir", FLAG_STRING, NULL, "keep all files in this directory, and use no system service"},
    {"install-only", FLAG_BOOL, NULL, "only install or upgrade the static program and its units"},
    {"members", FLAG_UINT, "3", "number of members, including this one"},
    {"name", FLAG_STRING, NULL, "the member's name (default: from the host name)"},
    {"no-wait", FLAG_BOOL, NULL, "under systemd, exit after printing the tokens"},
    {"passphrase", FLAG_BOOL, NULL, "prompt for a passphrase and encrypt the CA's keys with it"},
    {"passphrase-file", FLAG_STRING, NULL,
     "read that passphrase from this file (- for standard input)"},
    {"recovery-key", FLAG_STRING, NULL, "use or create this key file (default: beside moat.yaml)"},
    {"restore", FLAG_STRING, NULL, "restore the cluster from this backup's URL or snapshot file"},
    {"new-ca", FLAG_BOOL, NULL, "with --restore, create a new CA; clients enrol again"},
    {"scratch-dir", FLAG_STRING, NULL, "with --restore, where to decrypt (default: /var/tmp)"},
    BACKUP_SOURCE_FLAGS,
    BACKUP_REVISION_FLAGS,
    {"san", FLAG_STRINGS, NULL, "additional name or IP address of all members, for clients"},
    {"valid", FLAG_DURATION, "1h", "how long the tokens are valid"},
    FORMAT_FLAG,
};

const struct flag_group setup_init_groups[] = {
    {"Flags for the network", "behind-nat client-port peer-port leader-priority ssh-port ssh-url "
                              "ssh-id ssh-hostkey"},
    {"Flags for the CA", "ca-dir passphrase passphrase-file recovery-key"},
    {"Flags for a restore", "restore key new-ca revision time timeline older-metadata scratch-dir"},
    {"Flags for a restore from S3", "s3-cacert s3-credential-command s3-endpoint s3-instance-role "
                                    "s3-path-style s3-profile s3-region"},
    {"Flags for scripts and installation", "install-only no-wait valid write-out"},
    {0},
};

const struct flag setup_join_flags[] = {
    {"address", FLAG_STRING, NULL, "this member's IP address or host name, or a tunnel's hub"},
    MEMBER_FLAGS,
    {"dir", FLAG_STRING, NULL, "keep all files in this directory, and use no system service"},
    {"endpoints", FLAG_STRINGS, NULL, "with --renew, the new URLs of a cluster that has moved"},
    {"follow", FLAG_BOOL, NULL, "with --renew, keep running and renew whenever that is due"},
    {"forward", FLAG_BOOL, NULL, "serve a client's ports from --listen in the foreground"},
    {"listen", FLAG_STRINGS, NULL,
     "local [ADDRESS:]PORT[=MEMBER:PORT] for a cluster over SSH, or a tunnel's port"},
    {"name", FLAG_STRING, NULL, "name of the member or tunnel (default: from the host or token)"},
    {"to", FLAG_STRINGS, NULL, "[HOST:]PORT of the service that a tunnel offers to the hub",
     .unsplit = true},
    {"owner", FLAG_STRING, NULL, "as root, write a user's files for this account"},
    {"renew", FLAG_BOOL, NULL, "fetch renewed client certificates; needs no token"},
    {"sandbox", FLAG_STRING, NULL, "adapt this systemd unit's sandbox to this machine"},
    {"ssh-route", FLAG_STRING, NULL, "with --renew, the printed word with the new host keys"},
    {"trust", FLAG_STRING, NULL,
     "approve a new CA or recovery key: the printed word, a file, or -"},
    {"unprivileged", FLAG_BOOL, NULL, "as root, run --renew or --forward as the user moat-client"},
    FORMAT_FLAG,
};

const struct flag_group setup_join_groups[] = {
    {"Flags for a member", "behind-nat client-port peer-port leader-priority"},
    {"Flags for SSH and tunnels", "ssh ssh-port ssh-url ssh-id ssh-hostkey listen forward to"},
    {"Flags for renewal and trust", "renew follow endpoints ssh-route trust"},
    {"Flags for scripts and systemd units", "sandbox unprivileged write-out"},
    {0},
};

const struct flag setup_leave_flags[] = {
    {"dir", FLAG_STRING, NULL, "the directory of the member or client"},
    {"force", FLAG_BOOL, NULL, "leave even if the cluster is down, or loses its quorum or its CA"},
    {"name", FLAG_STRING, NULL, "the member, if this account has several"},
    FORMAT_FLAG,
    {"yes", FLAG_BOOL, NULL, "do not ask for confirmation"},
};

bool setup_choose_format(const struct cli *cli)
{
    bool json;
    bool valid = cmd_wants_json(cli, &json);
    if (json)
        output_use_json();
    return valid;
}

/* The parser stops at the first mistake, which may come before --write-out. */
void setup_report_usage(const struct cli *cli, const char *why)
{
    static const char *const forms[] = {"-wjson", "-w=json", "--write-out=json"};
    const struct texts json = {forms, ARRAY_LEN(forms)};
    for (char **word = cli->words; *word && !output_is_due(); word++) {
        AUTO(mem_free_at) char *pair = mem_printf("%s=%s", word[0], word[1] ? word[1] : "");
        if (texts_contain(json, *word) || texts_contain(json, pair))
            output_use_json();
    }
    output_failure(why, SLICE_LIT("Correct the command line; --help lists the options."));
}

struct setup_options setup_options_of(const struct flag_values *flags)
{
    return (struct setup_options){.name = flag_given(flags, "name"),
                                  .address = flag_given(flags, "address"),
                                  .dir = flag_string(flags, "dir"),
                                  .ssh_url = flag_string(flags, "ssh-url"),
                                  .ssh_id = flag_string(flags, "ssh-id"),
                                  .ssh_hostkey = flag_string(flags, "ssh-hostkey"),
                                  .client_port = flag_uint(flags, "client-port"),
                                  .peer_port = flag_uint(flags, "peer-port"),
                                  .leader_priority = flag_int(flags, "leader-priority"),
                                  .behind_nat = flag_bool(flags, "behind-nat"),
                                  .ssh = flag_bool(flags, "ssh"),
                                  .ssh_port = flag_uint(flags, "ssh-port"),
                                  .has_ssh = flag_changed(flags, "ssh"),
                                  .has_ssh_port = flag_changed(flags, "ssh-port"),
                                  .has_ssh_url = flag_changed(flags, "ssh-url"),
                                  .has_client_port = flag_changed(flags, "client-port"),
                                  .has_peer_port = flag_changed(flags, "peer-port"),
                                  .has_leader_priority = flag_changed(flags, "leader-priority"),
                                  .has_behind_nat = flag_changed(flags, "behind-nat")};
}
