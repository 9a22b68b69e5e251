/* The table of rules about a server's settings. moat-doctor(1) lists the identifiers. The numbers
 * are controls of the CIS Kubernetes Benchmark. */
#include "etcd/review/inner.h"

static const struct diag_rule rules[] = {
    /* ---- The server ---- */
    {"setting-ignored", settings_note_matters, "{got}",
     "each setting should have the effect that its author intended", "{fix}", ABOUT_NOTE,
     .warning = true},
    {"force-new-cluster", settings_force_new_cluster,
     "force-new-cluster is still set, so the next start will remove all other members",
     "force-new-cluster is for one start after the loss of a quorum", "{fix}", ABOUT_SERVER},
    {"v2-open", settings_v2_open, "the v2 API is served to other machines at {got}",
     "the v2 API has its own keys, users and roles, and should be off unless clients need it",
     "{fix}", ABOUT_SERVER, .warning = true},
    {"compaction-off", settings_no_compaction,
     "automatic compaction is off, so the database grows with every write until it reaches its "
     "quota",
     "old revisions must be compacted, by the server or by an application", "{fix}", ABOUT_SERVER,
     .warning = true},
    {"trusted-proxy-ignored", settings_proxy_ignored,
     "--trusted-proxy has no effect: certificates identify users only with --client-cert-auth",
     "a trusted proxy is recognized by its client certificate", "{fix}", ABOUT_SERVER,
     .warning = true},
    {"discovery-skip-verify", settings_discovery_unverified,
     "the certificates of the discovery servers are not verified, so whoever intercepts the "
     "connection can choose the cluster's members",
     "a TLS client must verify the server's certificate", "{fix}", ABOUT_SERVER, .warning = true},

    /* ---- Listeners ---- */
    {"clients-plaintext", settings_plaintext,
     "clients are served without TLS at {got}, so data and passwords cross the network "
     "unencrypted",
     "use plain HTTP only on loopback addresses", "{fix}", ABOUT_CLIENTS, .cis = "2.1"},
    {"peers-plaintext", settings_plaintext,
     "peers are served without TLS at {got}, so whoever can connect to that port can read and "
     "write all data",
     "members must use mutual TLS unless they listen only on loopback addresses", "{fix}",
     ABOUT_PEERS, .cis = "2.4"},
    {"clients-auto-tls", settings_auto_tls,
     "{got} uses a self-signed certificate (auto-tls), which clients cannot verify with a CA",
     "a server's certificate should come from a CA that its clients trust", "{fix}", ABOUT_CLIENTS,
     .warning = true, .cis = "2.3"},
    {"peers-auto-tls", settings_auto_tls,
     "{got} uses a self-signed certificate (peer-auto-tls), so members cannot verify each other",
     "members' certificates should come from a CA that all members trust", "{fix}", ABOUT_PEERS,
     .warning = true, .cis = "2.6"},
    {"pki-cert-auth-off", settings_pki_without_users,
     "--pki is used with client-cert-auth off, so certificates do not identify users, and a root "
     "user without a password is locked out when authentication is on",
     "certificates identify users only with --client-cert-auth", "{fix}", ABOUT_CLIENTS,
     .warning = true, .cis = "2.2"},
    {"clients-no-certificates", settings_no_certificates,
     "{got} does not require client certificates, so anyone who can reach it can connect",
     "clients should be authenticated with mutual TLS", "{fix}", ABOUT_CLIENTS, .warning = true,
     .cis = "2.2"},
    {"peers-no-certificates", settings_no_certificates,
     "{got} does not require peer certificates, so anyone who can reach it can impersonate a "
     "member",
     "members must be authenticated with mutual TLS", "{fix}", ABOUT_PEERS, .cis = "2.5"},
    {"clients-no-crl", settings_no_crl,
     "client certificates are accepted without a revocation list, so a revoked certificate works "
     "until it expires",
     "revocation takes effect only if the server has a revocation list", "{fix}", ABOUT_CLIENTS,
     .warning = true},
    {"peers-skip-verify", settings_any_address,
     "a peer's address is not compared with its certificate, so every certificate from the peer "
     "CA is accepted from anywhere",
     "a peer's certificate should be bound to its address or to its member", "{fix}", ABOUT_PEERS,
     .warning = true},
    {"shared-ca", settings_shared_ca,
     "the client CA is also trusted for peers, directly or through its issuer, so any client with "
     "a certificate can impersonate a member on the peer port and read and write all data",
     "use a separate CA for peers, or limit peers with --peer-identity=san, --peer-cert-allowed-cn "
     "or --peer-cert-allowed-hostname",
     "{fix}", ABOUT_PEERS, .warning = true},
    {"http-with-pki", settings_http_with_pki,
     "scheme is HTTP while --pki is given: {got} does not use TLS",
     "TLS settings apply only to https URLs", "{fix}", ABOUT_URL, .warning = true},
    {"http-with-files", settings_http_with_files,
     "scheme is HTTP while key and cert files are present; ignoring key and cert files for {got} "
     "(--{who}cert-file)",
     "TLS settings apply only to https URLs", "{fix}", ABOUT_URL, .warning = true},
    {"http-with-cert-auth", settings_http_with_cert_auth,
     "scheme is HTTP while --{who}client-cert-auth is enabled; ignoring client cert auth for this "
     "URL: {got}",
     "TLS settings apply only to https URLs", "{fix}", ABOUT_URL, .warning = true},
    {"limits-unchecked", settings_limits_unchecked,
     "anyone can connect to {got}: allowed names and revocation lists are checked only with "
     "--{who}client-cert-auth",
     "rules about certificates apply only if certificates are required", "{fix}", ABOUT_URL,
     .warning = true},

    /* ---- Files ---- */
    {"file-denied", file_is_denied, "the server's account {who} cannot read the file",
     "a file must be readable by the user who needs it", "{fix}", ABOUT_FILE | ABOUT_JWT_KEY,
     .last = true},
    {"pki-wrong-profile", file_is_not_an_issuer,
     "the directory of --pki was not issued with the member profile",
     "--pki needs a directory from `moat pki issue --profile member`", "{fix}", ABOUT_ISSUER,
     .last = true},
    {"cert-expired", file_has_expired, "the certificate of {who} has expired: {got}",
     "a certificate is valid only until its notAfter time (RFC 5280 4.1.2.5)", "{fix}", ABOUT_CERT},
    {"ca-expired", file_has_expired, "the certificate of the CA {who} has expired: {got}",
     "a certificate is valid only until its notAfter time (RFC 5280 4.1.2.5)", "{fix}", ABOUT_CA},
    {"ca-trusts-issuer", file_trusts_issuer,
     "the file contains the CA {who} and its issuer {got}, so every other CA below that issuer can "
     "also certify any user, including root",
     "a server should trust only the CA that issues its clients' certificates; before the fix, "
     "give new certificates to clients of the other CAs",
     "{fix}", ABOUT_CA, .warning = true},
    {"cert-future", file_is_not_yet_valid, "the certificate of {who} is not valid yet: {got}",
     "a certificate is valid only from its notBefore time (RFC 5280 4.1.2.5)",
     "date -u  # compare with the clock of the CA's machine; if both are correct, wait",
     ABOUT_CERT},
    {"cert-soon", file_expires_soon, "the certificate of {who} expires soon: {got}",
     "a certificate must be renewed before it expires to avoid an outage", "{fix}",
     ABOUT_CERT | ABOUT_CA, .warning = true},
    {"crl-expired", file_has_expired,
     "the revocation list of {who} is out of date: its next update was due {got}",
     "a revocation list must be replaced by its nextUpdate time (RFC 5280 5.1.2.5)", "{fix}",
     ABOUT_CRL, .warning = true},
    {"crl-soon", file_expires_soon, "the revocation list of {who} is due to be replaced: {got}",
     "a revocation list must be replaced by its nextUpdate time (RFC 5280 5.1.2.5)", "{fix}",
     ABOUT_CRL, .warning = true},
    {"name-none", file_has_no_host,
     "the certificate of {who} has no DNS name or IP address as a subject alternative name (SAN)",
     "the host must be listed in subjectAltName; the common name is ignored (RFC 6125 6.4.4)",
     "{fix}", ABOUT_SERVED},
    {"url-not-covered", file_misses_url,
     "the certificate is not valid for {want}, so connections to that URL fail; it is valid for "
     "{got}",
     "a certificate must cover each host that the server advertises or listens on", "{fix}",
     ABOUT_UNCOVERED, .warning = true},
    {"srv-domain-not-covered", file_misses_domain,
     "the certificate is not valid for {want}, the domain of --discovery-srv, so other members "
     "reject it",
     "with SRV discovery, each member's certificate must cover the domain", "{fix}", ABOUT_SERVED},
    {"key-exposed", file_key_is_exposed, "every user of this machine can read this private key",
     "a private key should be readable only by the user who needs it", "{fix}",
     ABOUT_KEY | ABOUT_JWT_KEY, .cis = "1.1.21"},
    {"ca-key-readable", file_is_ca_key,
     "the server can read the CA's private key, so whoever takes over the server can issue "
     "certificates for any user or member",
     "a CA's key should be encrypted, belong to another account, or be on another machine", "{fix}",
     ABOUT_CA_KEY, .warning = true},
    {"jwt-key-empty", file_is_empty,
     "the priv-key file of --auth-token is empty or missing, so nobody can log in",
     "a member needs a key to sign JWT tokens", "{fix}", ABOUT_JWT_KEY},

    /* ---- The data directory ---- */
    {"data-dir-etcd", data_is_etcds,
     "the data directory was written by etcd, and switch-from-etcd is not set",
     "moat replaces etcd only on request; first read docs/howto/migrate-from-etcd.md", "{fix}",
     ABOUT_DATA, .last = true},
    {"data-dir-foreign", data_is_foreign, "{got}", "a data directory must hold one database",
     "ls -lR {path}  # move away the data that you do not want", ABOUT_DATA, .last = true},
    {"data-dir-owner", data_is_denied, "the server's account {who} cannot write to {got}",
     "the data directory must belong to the server's account", "{fix}", ABOUT_DATA, .last = true,
     .cis = "1.1.12"},
    {"data-dir-other-member", data_is_another_members,
     "the data directory belongs to the member {got}, but this server is configured as {want}",
     "each member needs its own data directory",
     "use the data directory of the configured member; if it is lost, follow "
     "docs/howto/replace-a-member.md",
     ABOUT_DATA},
    {"data-dir-copy", data_is_copy,
     "this machine is a copy of the member {got}: another server was already connected to the "
     "cluster as that member, so this data directory will not start again",
     "two servers with one vote could lose writes",
     "moat leave  # on this machine, and keep the other server running; to make this machine a "
     "member, then run `moat join` with a new token",
     ABOUT_DATA},
    {"data-dir-conflict", data_is_alone,
     "initial-cluster names {want} members, but the data directory holds a single-member cluster, "
     "so this server runs alone",
     "initial-cluster applies only to the first start with an empty data directory", "{fix}",
     ABOUT_DATA},
    {"bootstrap-refused", data_cannot_bootstrap, "the server will refuse its first start: {got}",
     "initial-cluster must list this member's name with its initial-advertise-peer-urls", "{fix}",
     ABOUT_DATA},
    {"data-dir-exposed", data_is_exposed, "every user of this machine can read the database {got}",
     "the data directory should have mode 0700", "{fix}", ABOUT_DATA, .warning = true,
     .cis = "1.1.11"},
    {"data-dir-space", data_lacks_space, "only {got} MiB are free on the data directory's volume",
     "a member stops accepting writes when its disk is full",
     "df -h {path}  # free some space, or enlarge the volume", ABOUT_DATA, .warning = true},
};

bool rules_apply(const struct subject *s, unsigned about)
{
    struct rule_report found = {0};
    bool good = rule_apply(rules, ARRAY_LEN(rules), about, s, s->path ? s->path : s->where, &found);
    findings_take(s, &found, false);
    return good;
}
