/* The table of sshd_config(5) keywords up to OpenSSH 10, including those that Debian, Red Hat,
 * SUSE, FreeBSD and macOS add. */
#include "ssh/config/sshd.h"
#include "ssh/proto/algorithms.h"

#include <strings.h>

#define INNER(field)  offsetof(struct sshd, field)
#define GLOBAL(field) INNER(server.field)
#define RULE(field)   INNER(server.rules.field)

#define FLAG       "no|false,yes|true"
#define FORWARDING "no,local,remote,yes|all"

const struct sshd_keyword sshd_keywords[] = {
    {"Port", &sshd_ports, INNER(ports), "22"},
    {"AddressFamily", &sshd_choice, GLOBAL(address_family), "any", "any,inet,inet6"},
    {"ListenAddress", &sshd_addresses, INNER(listen_addresses), "0.0.0.0 ::"},
    {"HostKey", &sshd_paths, GLOBAL(host_keys),
     "/etc/ssh/ssh_host_rsa_key /etc/ssh/ssh_host_ecdsa_key /etc/ssh/ssh_host_ed25519_key"},
    {"HostCertificate", &sshd_paths, GLOBAL(host_certificates)},
    {"KexAlgorithms", &sshd_algorithms, INNER(kex), "*", .use = SSH_FOR_KEX},
    {"HostKeyAlgorithms", &sshd_algorithms, INNER(host_key_algorithms), "*", .use = SSH_FOR_HOSTS},
    {"Ciphers", &sshd_algorithms, INNER(ciphers), "*", .use = SSH_FOR_CIPHER},
    {"MACs", &sshd_algorithms, INNER(macs), "*", .use = SSH_FOR_MAC},
    {"PidFile", &sshd_path, GLOBAL(pid_file)},
    {"LoginGraceTime", &sshd_time, GLOBAL(login_grace_time_s), "120"},
    {"StrictModes", &sshd_choice, GLOBAL(strict_modes), "yes", FLAG},
    {"TCPKeepAlive", &sshd_choice, GLOBAL(tcp_keep_alive), "yes", FLAG},
    {"MaxStartups", &sshd_startups, GLOBAL(max_startups), "1024"},
    {"PerSourceMaxStartups", &sshd_limit, GLOBAL(per_source_max_startups), "none", "none"},
    {"PerSourceNetBlockSize", &sshd_block_size, GLOBAL(per_source_net_block_size), "32:128"},
    {"PerSourcePenalties", &sshd_penalties, INNER(penalties)},
    {"PerSourcePenaltyExemptList", &sshd_networks, GLOBAL(per_source_penalty_exempt_list)},

    {"DisableForwarding", &sshd_choice, RULE(disable_forwarding), "no", FLAG},
    {"AllowTcpForwarding", &sshd_choice, RULE(allow_tcp_forwarding), "yes", FORWARDING},
    {"AllowStreamLocalForwarding", &sshd_choice, RULE(allow_stream_local_forwarding), "yes",
     FORWARDING},
    {"GatewayPorts", &sshd_choice, RULE(gateway_ports), "no", "no,yes,clientspecified"},
    {"StreamLocalBindMask", &sshd_mask, RULE(stream_local_bind_mask), "0177"},
    {"StreamLocalBindUnlink", &sshd_choice, RULE(stream_local_bind_unlink), "no", FLAG},
    {"PermitOpen", &sshd_permits, RULE(permit_open), .use = SSHCONF_TO_OPEN},
    {"PermitListen", &sshd_permits, RULE(permit_listen), .use = SSHCONF_TO_LISTEN},
    {"PermitStreamLocalOpen", &sshd_permits, RULE(permit_stream_local_open),
     .use = SSHCONF_FOR_PATHS},
    {"PermitStreamLocalListen", &sshd_permits, RULE(permit_stream_local_listen),
     .use = SSHCONF_FOR_PATHS},

    {"ForceCommand", &sshd_command, RULE(force_command)},
    {"Banner", &sshd_path, RULE(banner)},
    {"LogLevel", &sshd_choice, RULE(log_level), "INFO",
     "QUIET|SILENT,FATAL,ERROR,INFO,VERBOSE,DEBUG|DEBUG1,DEBUG2,DEBUG3"},
    {"MaxAuthTries", &sshd_count, RULE(max_auth_tries), "6"},
    {"MaxSessions", &sshd_count, RULE(max_sessions), "10"},
    {"ClientAliveInterval", &sshd_time, RULE(client_alive_interval_s), "0"},
    {"ClientAliveCountMax", &sshd_count, RULE(client_alive_count_max), "3"},
    {"UnusedConnectionTimeout", &sshd_time, RULE(unused_connection_timeout_s), "none", "none"},
    {"ChannelTimeout", &sshd_timeouts, RULE(channel_timeout)},
    {"RekeyLimit", &sshd_rekey, RULE(rekey_limit)},

    {"AllowUsers", &sshd_names, RULE(allow_users)},
    {"DenyUsers", &sshd_names, RULE(deny_users)},
    {"AllowGroups", &sshd_names, RULE(allow_groups)},
    {"DenyGroups", &sshd_names, RULE(deny_groups)},
    {"RefuseConnection", &sshd_choice, RULE(refuse_connection), "no", FLAG},
    {"PermitRootLogin", &sshd_choice, RULE(permit_root_login), "prohibit-password",
     "no,yes,without-password|prohibit-password,forced-commands-only"},
    {"PubkeyAuthentication", &sshd_choice, RULE(pubkey_authentication), "yes", FLAG},
    {"PubkeyAuthOptions", &sshd_token_flags, RULE(pubkey_auth_options)},
    {"RequiredRSASize", &sshd_count, RULE(required_rsa_size), "2048"},
    {"AuthenticationMethods", &sshd_methods, RULE(authentication_methods), "any"},
    {"PubkeyAcceptedAlgorithms", &sshd_algorithms, RULE(pubkey_accepted_algorithms), "*",
     .use = SSH_FOR_USERS},
    {"CASignatureAlgorithms", &sshd_algorithms, RULE(ca_signature_algorithms), "-*-cert-*",
     .use = SSH_FOR_USERS},
    {"AuthorizedKeysFile", &sshd_own_paths, RULE(authorized_keys_file),
     ".ssh/authorized_keys .ssh/authorized_keys2"},
    {"AuthorizedPrincipalsFile", &sshd_own_path, RULE(authorized_principals_file)},
    {"TrustedUserCAKeys", &sshd_path, RULE(trusted_user_ca_keys)},
    {"RevokedKeys", &sshd_path_list, RULE(revoked_keys)},
    {0},
};
_Static_assert(ARRAY_LEN(sshd_keywords) <= SSHD_KEYWORDS_MAX, "each has a mark");

#define KEYS_ONLY    "the hub supports only public key authentication"
#define RUNS_NOTHING "the hub does not run programs"
#define TUNNELS_ONLY "the hub forwards only TCP ports and Unix sockets"
#define OWN_LOG      "the hub does its own logging"
#define NO_SUCH      "the hub does not implement this sshd option"
#define OBSOLETE     "the option is obsolete in OpenSSH"

const struct sshd_absent sshd_absent[] = {
    {"PasswordAuthentication", KEYS_ONLY, "no", true},
    {"PermitEmptyPasswords", KEYS_ONLY, "no", true},
    {"KbdInteractiveAuthentication", KEYS_ONLY, "no", true},
    {"HostbasedAuthentication", KEYS_ONLY, "no", true},
    {"KerberosAuthentication", KEYS_ONLY, "no", true},
    {"GSSAPIKeyExchange", KEYS_ONLY, "no", true},
    {"PermitTunnel", TUNNELS_ONLY, "no", true},
    {"AuthorizedKeysCommand", RUNS_NOTHING, "none", true},
    {"AuthorizedPrincipalsCommand", RUNS_NOTHING, "none", true},
    {"ChrootDirectory",
     "the hub restricts paths with PermitStreamLocalOpen and PermitStreamLocalListen instead",
     "none", true},
    {"UseDNS", "the hub does not look up client host names", "no", true},
    {"HostKeyAgent", "the hub reads host keys only from files", "none", true},
    {"RDomain", "the hub does not support routing domains", "none", true},
    {"UsePAMCheckLocks", "the hub does not check for locked passwords", "no", true},
    {"SACLSupport", "the hub does not support macOS access control lists", "no", true},

    {"UsePAM", "the hub does not use PAM, so PAM rules do not restrict logins", "no"},
    {"GSSAPIAuthentication", KEYS_ONLY, "no"}, /* enabled in Red Hat's default sshd_config */
    {"Compression", "the hub does not support compression", "no"},
    {"AllowAgentForwarding", TUNNELS_ONLY, "no"},
    {"X11Forwarding", TUNNELS_ONLY, "no"},
    {"X11DisplayOffset", TUNNELS_ONLY},
    {"X11MaxDisplays", TUNNELS_ONLY},
    {"X11UseLocalhost", TUNNELS_ONLY},
    {"XAuthLocation", TUNNELS_ONLY},
    {"PermitTTY", RUNS_NOTHING, "no"},
    {"PermitUserRC", RUNS_NOTHING, "no"},
    {"PermitUserEnvironment", RUNS_NOTHING, "no"},
    {"PrintMotd", RUNS_NOTHING, "no"},
    {"PrintLastLog", RUNS_NOTHING, "no"},
    {"ExposeAuthInfo", RUNS_NOTHING, "no"},
    {"Subsystem", RUNS_NOTHING},
    {"AcceptEnv", RUNS_NOTHING},
    {"SetEnv", RUNS_NOTHING},
    {"AuthorizedKeysCommandUser", RUNS_NOTHING},
    {"AuthorizedPrincipalsCommandUser", RUNS_NOTHING},
    {"SshdSessionPath", RUNS_NOTHING},
    {"SshdAuthPath", RUNS_NOTHING},
    {"PAMServiceName", KEYS_ONLY},
    {"IgnoreRhosts", KEYS_ONLY, "yes"},
    {"IgnoreUserKnownHosts", KEYS_ONLY},
    {"HostbasedAcceptedAlgorithms", KEYS_ONLY},
    {"HostbasedUsesNameFromPacketOnly", KEYS_ONLY},
    {"KerberosGetAFSToken", KEYS_ONLY},
    {"KerberosOrLocalPasswd", KEYS_ONLY},
    {"KerberosTicketCleanup", KEYS_ONLY},
    {"KerberosUniqueCCache", KEYS_ONLY},
    {"KerberosUseKuserok", KEYS_ONLY},
    {"GSSAPIAllowS4U2Self", KEYS_ONLY},
    {"GSSAPIIndicators", KEYS_ONLY},
    {"GSSAPIProxyS4U2Services", KEYS_ONLY},
    {"GSSAPICleanupCredentials", KEYS_ONLY},
    {"GSSAPIDelegateCredentials", KEYS_ONLY},
    {"GSSAPIEnablek5users", KEYS_ONLY},
    {"GSSAPIKexAlgorithms", KEYS_ONLY},
    {"GSSAPIStoreCredentialsOnRekey", KEYS_ONLY},
    {"GSSAPIStrictAcceptorCheck", KEYS_ONLY},
    {"SyslogFacility", OWN_LOG},
    {"LogVerbose", OWN_LOG},
    {"FingerprintHash", OWN_LOG, "SHA256"},
    {"DebianBanner", NO_SUCH, "no"},
    {"VersionAddendum", NO_SUCH, "none"},
    {"IPQoS", NO_SUCH},
    {"ModuliFile", NO_SUCH},
    {"SecurityKeyProvider", NO_SUCH},
    {"CanonicalMatchUser",
     "the hub accepts a login only if the user name is exactly the account's name"},
    {"KexDHMin", NO_SUCH},
    {"ShowPatchLevel", NO_SUCH},
    {"UseBlocklist", "the hub does not report to blocklistd"},
    {"DisableMTAES", NO_SUCH},
    {"HPNBufferSize", NO_SUCH},
    {"HPNDisabled", NO_SUCH},
    {"NoneEnabled", NO_SUCH},
    {"NoneMacEnabled", NO_SUCH},
    {"TcpRcvBufPoll", NO_SUCH},
    {"AFSTokenPassing", OBSOLETE},
    {"ExposeAuthenticationMethods", OBSOLETE},
    {"GSSAPIUseSessionCredCache", OBSOLETE},
    {"KerberosTGTPassing", OBSOLETE},
    {"PAMAuthenticationViaKbdInt", OBSOLETE},
    {"Protocol", OBSOLETE},
    {"AuthorizedKeysFile2", OBSOLETE},
    {"CheckMail", OBSOLETE},
    {"KeyRegenerationInterval", OBSOLETE},
    {"PermitBlacklistedKeys", OBSOLETE},
    {"ReverseMappingCheck", OBSOLETE},
    {"RhostsAuthentication", OBSOLETE},
    {"RhostsRSAAuthentication", OBSOLETE},
    {"RSAAuthentication", OBSOLETE},
    {"ServerKeyBits", OBSOLETE},
    {"UseLogin", OBSOLETE},
    {"UsePrivilegeSeparation", OBSOLETE},
    {"VerifyReverseMapping", OBSOLETE},
    {0},
};
_Static_assert(ARRAY_LEN(sshd_absent) <= SSHD_ABSENT_MAX, "each has a mark");

static const char *present_name(const char *name)
{
    static const char *const renamed[][2] = {
        {"ChallengeResponseAuthentication", "KbdInteractiveAuthentication"},
        {"SKeyAuthentication", "KbdInteractiveAuthentication"},
        {"DSAAuthentication", "PubkeyAuthentication"},
        {"HostbasedAcceptedKeyTypes", "HostbasedAcceptedAlgorithms"},
        {"PubkeyAcceptedKeyTypes", "PubkeyAcceptedAlgorithms"},
        {"AuthorizedKeysCommandRunAs", "AuthorizedKeysCommandUser"},
        {"GSSAPICleanupCreds", "GSSAPICleanupCredentials"},
        {"GSSUseSessionCCache", "GSSAPIUseSessionCredCache"},
        {"HostDSAKey", "HostKey"},
        {"UseBlacklist", "UseBlocklist"},
        {"KeepAlive", "TCPKeepAlive"},
        {"RSAMinSize", "RequiredRSASize"},
    };
    for (size_t i = 0; i < ARRAY_LEN(renamed); i++)
        if (strcasecmp(name, renamed[i][0]) == 0)
            return renamed[i][1];
    return name;
}

const struct sshd_keyword *sshd_keyword_find(const char *name)
{
    name = present_name(name);
    for (const struct sshd_keyword *k = sshd_keywords; k->name; k++)
        if (strcasecmp(name, k->name) == 0)
            return k;
    return NULL;
}

bool sshd_keyword_is_rule(const struct sshd_keyword *k)
{
    return k->offset >= GLOBAL(rules) && k->offset < GLOBAL(rules) + sizeof(struct sshconf_rules);
}

const struct sshd_absent *sshd_absent_find(const char *name)
{
    name = present_name(name);
    for (const struct sshd_absent *a = sshd_absent; a->name; a++)
        if (strcasecmp(name, a->name) == 0)
            return a;
    return NULL;
}
