#include "cmd/pki/help.h"

const char about_invite[] =
    "Prints a token with which one machine joins the cluster, as a member or as a client, and "
    "waits\n"
    "until `moat join` has used it. Run it where the CA is, or on a client that was invited with\n"
    "--root. See moat-invite(1).";

const struct flag invite_flags[] = {
    {"address", FLAG_STRING, NULL, "with --ssh: HOST[:PORT] by which the client reaches the hub"},
    {"ca-dir", FLAG_STRING, NULL, "CA directory (default: the one that `moat init` created)"},
    {"cancel", FLAG_STRING, NULL, "cancel the invitation with this ID"},
    {"for", FLAG_DURATION, NULL, "with --ssh: end the SSH access this long from now"},
    {"host", FLAG_STRING, NULL, "the only address or DNS name that the new member may use"},
    {"hub", FLAG_STRING, NULL, "with --ssh: your own hub's configuration file or state directory"},
    /* Hidden option. If another machine forwards `moat invite` to the CA service, the service sets
     * this option to that machine's ID. */
    {"inviter", FLAG_STRING},
    {"key", FLAG_STRING, NULL, "with --ssh: enrol this .pub file, and print an ssh command"},
    {"list", FLAG_BOOL, NULL, "list the invitations, and who has used them"},
    {"may", FLAG_STRINGS, NULL,
     "task that the user may do without root: snapshot, compact, inspect"},
    {"member", FLAG_BOOL, NULL, "invite a new member"},
    {"no-wait", FLAG_BOOL, NULL, "print the token and exit; another attendant must be running"},
    {"passphrase-file", FLAG_STRING, NULL,
     "read the CA key's passphrase from this file (- for standard input), not a prompt"},
    {"read", FLAG_STRINGS, NULL, "key that the user may read, or a prefix followed by *"},
    {"replace", FLAG_STRING, NULL, "first remove this lost member and revoke its certificates"},
    {"root", FLAG_BOOL, NULL, "give the user the role root"},
    {"ssh", FLAG_BOOL, NULL, "let the client connect through this machine's hub"},
    {"standby", FLAG_BOOL, NULL, "keep the new member a learner, which does not vote"},
    {"user", FLAG_STRING, NULL, "invite a client that authenticates as this user"},
    {"valid", FLAG_DURATION, "1h", "how long the token can be used"},
    {"write", FLAG_STRINGS, NULL,
     "key that the user may read and write, or a prefix followed by *"},
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

const struct flag_group invite_groups[] = {
    {"Flags for a member", "host replace standby"},
    {"Flags for a client's rights", "may read root write"},
    {"Flags for a client that connects through a hub", "ssh address for hub key"},
    {"Flags for the CA and for scripts", "ca-dir passphrase-file no-wait write-out"},
    {0},
};

const char about_pki_attend[] =
    "Runs until it is stopped. It answers `moat join`, renews client certificates and revocation\n"
    "lists, and publishes them in the cluster. It needs the CA directory that `moat init` created.";

const struct flag pki_attend_flags[] = {
    {"copy-ssh-key", FLAG_BOOL, NULL, "for moat-ca.service: copy the member's SSH key, and exit"},
};

const char about_pki_seal[] =
    "Makes the cluster keep a copy of its CA that only the recovery key opens. Run it on the CA's\n"
    "machine: once for a cluster that moat 0.3 created, and after each step-by-step rotation.\n"
    "The first run lists the members and root clients for confirmation.";

const struct flag pki_seal_flags[] = {
    {"new-key", FLAG_BOOL, NULL,
     "replace a lost or leaked recovery key; all machines must approve"},
    {"recovery-key", FLAG_STRING, NULL, "the recovery key's file; the first run can create it"},
    {"yes", FLAG_BOOL, NULL, "do not ask for confirmation"},
};

const char about_pki[] =
    "Manages a CA and the certificates it issues in one directory, with an editable\n"
    "issuance policy and a tamper-evident record of all operations. See moat-pki(1).";

const struct flag pki_flags[] = {
    {"dir", FLAG_STRING, "pki",
     "PKI directory that holds the CA (for pki recover: the member's directory)"},
    {"passphrase-file", FLAG_STRING, NULL,
     "read the CA key's passphrase from this file (- for standard input), not a prompt"},
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

const char about_pki_init[] =
    "Creates a PKI directory with a new CA, or with a copy of an existing CA from cfssl,\n"
    "kubeadm or another tool. If the command is interrupted, run it again to finish.";

const struct flag pki_init_flags[] = {
    {"ca", FLAG_STRING, NULL, "certificate file of an existing CA to import"},
    {"ca-key", FLAG_STRING, NULL, "private key file for --ca"},
    {"key", FLAG_STRING, "ecdsa-256",
     "CA key type: ecdsa-256, -384 or -521, ed25519, rsa-2048 to rsa-8192"},
    {"life", FLAG_DURATION, "3650d", "validity period of the CA certificate"},
    {"name", FLAG_STRING, "moat CA", "the CA's common name"},
    {"passphrase", FLAG_BOOL, NULL, "prompt for a passphrase and encrypt the CA key with it"},
    {"permit", FLAG_STRINGS, NULL,
     "restrict the CA to these domains (with subdomains) and IP networks"},
    {"trust-issuers", FLAG_BOOL, NULL,
     "also admit clients of the CAs above an imported CA; can be changed in an existing directory"},
};

const char about_pki_names[] =
    "Lists or changes the additional names under which clients reach all members, such as a load\n"
    "balancer's. Present and future members get them without a restart. Clients read no "
    "revocation\n"
    "lists, so a removed member can present these names until `moat pki rotate-ca` has finished.";

const struct flag pki_names_flags[] = {
    {"remove", FLAG_STRINGS, NULL, "name to remove"},
    {"san", FLAG_STRINGS, NULL, "DNS name or IP address to add"},
};

const char about_pki_issue[] =
    "Generates a key and issues a certificate, both in issued/NAME of the PKI directory. "
    "Repeating\n"
    "the command keeps the existing files. NAME is the common name, and so a client's user name.";

const struct flag pki_issue_flags[] = {
    {"host", FLAG_STRINGS, NULL, "host names and IP addresses that the certificate is valid for"},
    {"profile", FLAG_STRING, NULL,
     "profile in policy.yaml: server, client, peer, member or proxy (required)"},
    {"replace", FLAG_BOOL, NULL, "issue a new certificate even if the name has a valid one"},
};

const struct flag pki_list_flags[] = {
    {"all", FLAG_BOOL, NULL, "also list certificates that newer ones have replaced"},
};

const char about_pki_renew[] =
    "Renews certificates for the same hosts, using the current settings of their profiles.\n"
    "Unless --new-key is given, the key does not change and the key file need not be present.";

const struct flag pki_renew_flags[] = {
    {"all", FLAG_BOOL, NULL, "renew every certificate that is not revoked"},
    {"before", FLAG_DURATION, NULL,
     "renew only certificates that expire within this time, such as 30d"},
    {"keep", FLAG_STRINGS, NULL, "ID of an adopted machine that a new CA may renew"},
    {"new-key", FLAG_BOOL, NULL, "also generate new private keys"},
};

const char about_pki_revoke[] =
    "Revokes all TLS certificates of a name, and writes a new certificate revocation list\n"
    "(CRL): members-crl.pem for a member's issuer, otherwise crl.pem. Copy it to all servers\n"
    "(--client-crl-file, --peer-crl-file, or the --pki directory). The CA of `moat init`\n"
    "publishes it in the cluster instead, and cancels the name's open invitations.";

const struct flag pki_revoke_flags[] = {
    {"force", FLAG_BOOL, NULL, "revoke a current member, this machine, or an unknown serial"},
    {"machine", FLAG_STRING, NULL, "revoke the machine with this ID from `moat pki list`"},
    {"serial", FLAG_STRING, NULL,
     "revoke the certificate with this hexadecimal serial number, or its enrolled machine"},
};

const char about_pki_rotate[] =
    "Replaces CAs without downtime.\n\n"
    "With --recovery-key, replaces both CAs of a cluster that `moat init` created. The members\n"
    "follow by themselves, and each client follows at its next `moat join --renew`. The old CAs\n"
    "are dropped after the grace period, once all clients have confirmed. The command returns\n"
    "before a long wait, and the attendant continues. Repeat it to change --grace, --keep or\n"
    "--force. After a theft, use a short grace period.\n\n"
    "Without --recovery-key, replaces one CA in three steps: trust the new CA, sign with it, and\n"
    "drop the old CA. Each run performs the next step, provided that all servers are ready for\n"
    "it, and prints which files to copy to which machines.";

const struct flag pki_rotate_flags[] = {
    {"recovery-key", FLAG_STRING, NULL, "file with the cluster's recovery key"},
    {"grace", FLAG_DURATION, "7d", "time for clients to renew, and for their programs to restart"},
    {"keep", FLAG_STRINGS, NULL,
     "IDs of machines to renew although they were adopted from the cluster"},
    {"force", FLAG_BOOL, NULL,
     "after the grace period, lock out unconfirmed clients and unknown members"},
    {"yes", FLAG_BOOL, NULL, "do not ask for confirmation"},
    {"endpoints", FLAG_STRINGS, NULL,
     "client and peer URLs of all servers, to check which CAs they trust"},
    {"members", FLAG_BOOL, NULL,
     "rotate the member CA (server --pki) instead of the client and server CA"},
    {"status", FLAG_BOOL, NULL,
     "show the CA rotation's progress and the servers that are not ready; change nothing"},
    {"again", FLAG_BOOL, NULL, "start a new CA rotation even if one has finished recently"},
};

const char about_pki_ssh[] =
    "Issues OpenSSH certificates. Clients that trust the host CA are not prompted about the keys "
    "of\n"
    "certified hosts, and servers that trust the user CA need no authorized_keys files.";

const char about_pki_ssh_init[] =
    "Creates an SSH host CA and an SSH user CA in an existing PKI directory, and prints the lines\n"
    "that make clients and servers trust them. If the CAs exist, only prints the lines.";

const char about_pki_ssh_host[] =
    "Signs an SSH host key. Clients trust the host through the known_hosts line that `moat pki "
    "ssh\n"
    "init` prints. The certificate is written next to the key, as ssh_host_ed25519_key-cert.pub.";

const struct flag pki_ssh_host_flags[] = {
    {"host", FLAG_STRINGS, NULL, "host names and addresses that users connect to",
     .required = true},
    {"key", FLAG_STRING, NULL, "public key file to sign (- for standard input)", .required = true},
    {"out", FLAG_STRING, NULL, "certificate file to write (- for standard output)"},
    {"valid", FLAG_DURATION, "365d", "validity period of the certificate"},
};

const char about_pki_ssh_user[] =
    "Signs an SSH user key for login to the --principal accounts on all servers that trust the "
    "CA.\n"
    "The certificate is written next to the key, as id_ed25519-cert.pub, where ssh finds it.";

const struct flag pki_ssh_user_flags[] = {
    {"force-command", FLAG_STRING, NULL,
     "run this command instead of the one that the user requests"},
    {"key", FLAG_STRING, NULL, "public key file to sign (- for standard input)", .required = true},
    {"no-agent-forwarding", FLAG_BOOL, NULL, "deny ssh-agent forwarding"},
    {"no-port-forwarding", FLAG_BOOL, NULL, "deny port and socket forwarding"},
    {"no-pty", FLAG_BOOL, NULL, "deny terminal (PTY) allocation"},
    {"no-user-rc", FLAG_BOOL, NULL, "do not run ~/.ssh/rc at login"},
    {"no-x11-forwarding", FLAG_BOOL, NULL, "deny X11 forwarding"},
    {"out", FLAG_STRING, NULL, "certificate file to write (- for standard output)"},
    {"principal", FLAG_STRINGS, NULL, "accounts that the certificate may log in to",
     .required = true},
    {"source-address", FLAG_STRINGS, NULL,
     "accept the certificate only from these addresses and networks"},
    {"valid", FLAG_DURATION, "8h", "validity period of the certificate"},
};

const char about_pki_ssh_revoke[] =
    "Revokes all SSH certificates of a host or a user by adding them to ssh/revoked_keys, which\n"
    "sshd (RevokedKeys) and ssh (RevokedHostKeys) read. The CA's passphrase is not needed.";

const char about_pki_verify[] =
    "Verifies that the CA's record file (its log of operations) is unmodified, that the CA\n"
    "issued the certificates listed there, and that the other files match. To detect a\n"
    "replaced record file, store the printed hash outside the PKI directory and pass it\n"
    "with --noted the next time.";

const struct flag pki_verify_flags[] = {
    {"noted", FLAG_STRING, NULL,
     "hash that an earlier `moat pki verify` printed; fail if the CA's record file lacks it"},
};

const char about_pki_export[] =
    "Writes a certificate and its key to a single file, either as concatenated PEM or as a\n"
    "PKCS#12 store for browsers, Java and Windows. A PKCS#12 store needs its own passphrase.";

const struct flag pki_export_flags[] = {
    {"format", FLAG_STRING, "pem", "file format: pem or pkcs12"},
    {"out", FLAG_STRING, NULL, "file to write", .required = true},
};
