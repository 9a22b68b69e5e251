#include "ssh/client/hostkey.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/crypto/digest.h"
#include "ssh/client/hostkey_inner.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/wire.h"

#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

#define FAILED  "Host key verification failed.\n"
#define CHANGED USER_ALARM("    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     ")
#define REVOKED USER_ALARM("       WARNING: REVOKED HOST KEY DETECTED!               ")
/* limits the prompts, because an askpass program may repeat a bad answer forever */
#define ANSWER_TRIES 10

enum rc hostkey_pin_check(const char *pin, struct err *err)
{
    return pin_parse(pin, &(struct pin){0}, err);
}

struct hostkey_verifier *hostkey_new(const struct hostkey_options *opt)
{
    const struct sshconf_host *host = opt->host;
    struct hostkey_verifier *t = mem_alloc(sizeof(*t));
    *t = (struct hostkey_verifier){.opt = *opt, .user = {opt->notice, opt->arg, host->batch_mode}};
    if (host->pinned_host_key)
        (void)!pin_parse(host->pinned_host_key, &t->pin, &t->broken);
    hostkey_read_known(t);
    return t;
}

void hostkey_free(struct hostkey_verifier *t)
{
    if (!t)
        return;
    if (t->lookup)
        lookup_cancel(t->lookup);
    if (t->command)
        io_capture_cancel(t->command);
    for (size_t i = 0; i < HOSTKEY_NAMES; i++) {
        free(t->names[i]);
        known_hosts_fini(&t->known[i]);
    }
    free(t->algorithms);
    buf_fini(&t->hints);
    buf_fini(&t->refusal);
    buf_fini(&t->fresh);
    arena_fini(&t->arena);
    free(t);
}

/* ---- Refusals ---- */

static const char *hints(struct hostkey_verifier *t)
{
    buf_append_u8(&t->hints, '\0');
    t->hints.n--;
    return (const char *)t->hints.p;
}

static void say_how_to_check(struct hostkey_verifier *t)
{
    static const char *const files[] = {
        [PKI_RSA] = "rsa", [PKI_ECDSA] = "ecdsa", [PKI_ED25519] = "ed25519"};
    AUTO(mem_free_at) char *sshd = mem_printf("/etc/ssh/ssh_host_%s_key", files[t->key.type->kind]);
    buf_printf(&t->refusal,
               "%sCheck that `ssh-keygen -lf %s.pub` on the server itself prints %s.%s\n", hints(t),
               t->is_hub ? "/etc/moat/hub/host_key" : sshd, t->fingerprint,
               t->is_hub ? " If the hub has another HostKey, use that file." : "");
}

static bool refuse_changed(struct hostkey_verifier *t, const struct known_host *offending)
{
    const struct known_hosts *known = &t->known[HOSTKEY_EXACT];
    const char *name = t->names[HOSTKEY_EXACT];
    AUTO(buf_fini) struct buf types = {0};
    char fingerprint[SSH_FINGERPRINT_MAX];
    for (size_t i = 0; i < known->n; i++) {
        if (known->at[i].kind != KNOWN_HOST_KEY)
            continue;
        buf_printf(&types, "%s%s", types.n > 0 ? ", " : "", known->at[i].key.type->name);
        if (known->at[i].key.type == t->key.type)
            offending = &known->at[i];
    }
    buf_printf(&t->refusal,
               CHANGED "The fingerprint for the %s key sent by the remote host is\n%s.\n"
                       "Offending %s key in %s:%u\nIts fingerprint is %s.\n",
               ssh_key_label(&t->key), t->fingerprint, ssh_key_label(&offending->key),
               offending->at.file, offending->at.line,
               ssh_key_fingerprint(&offending->key, fingerprint));
    /* With StrictHostKeyChecking=no, ssh would still log in but disable port forwarding. moat
     * refuses the login, with ssh's message. */
    if (t->opt.host->strict_host_key_checking == SSHCONF_NO)
        buf_append_str(&t->refusal,
                       "Port forwarding is disabled to avoid man-in-the-middle attacks.\n" FAILED);
    else
        buf_printf(&t->refusal,
                   "Host key for %s has changed and you have requested strict checking.\n" FAILED,
                   name);
    if (offending->key.type != t->key.type)
        buf_printf(&t->refusal,
                   "no known_hosts entry matching type, have: %.*s\n"
                   "The server presented a key of type %s instead.\n",
                   (int)types.n, (const char *)types.p, t->key.type->name);
    buf_append_str(&t->refusal,
                   "Either the server has a new host key, or another host is impersonating it.\n");
    say_how_to_check(t);
    buf_printf(&t->refusal,
               "If the fingerprint matches, remove the old key: ssh-keygen -f '%s' -R '%s'",
               offending->at.file, name);
    return false;
}

static bool refuse_unknown(struct hostkey_verifier *t, const char *cause)
{
    const struct sshconf_texts *files = &t->opt.host->user_known_hosts;
    AUTO(buf_fini) struct buf blob = {0};
    buf_printf(&t->refusal, "No %s host key is known for %s and %s.\n" FAILED,
               ssh_key_label(&t->key), t->names[HOSTKEY_EXACT], cause);
    size_t before = t->refusal.n;
    if (files->n > 0)
        hostkey_advise_on_utf16(t, files->at[0], &t->refusal);
    if (t->refusal.n > before) {
        buf_printf(&t->refusal, "%sThen connect again.", hints(t));
        return false;
    }
    say_how_to_check(t);
    buf_printf(&t->refusal,
               "If the fingerprint matches, add this line to %s:\n"
               "%s ",
               files->n > 0 ? files->at[0] : "a UserKnownHostsFile", t->names[HOSTKEY_EXACT]);
    ssh_key_blob(&t->key, &blob);
    ssh_line_write(buf_slice(&blob), "", &t->refusal);
    return false;
}

static bool refuse_unusable(struct hostkey_verifier *t, const struct known_host *h)
{
    buf_printf(&t->refusal,
               FAILED "%s is already a known host: %s:%u lists a different key for it, and moat "
                      "cannot use the listed key.\n",
               t->names[HOSTKEY_EXACT], h->at.file, h->at.line);
    say_how_to_check(t);
    buf_printf(&t->refusal, "If the fingerprint matches, remove line %u of %s.", h->at.line,
               h->at.file);
    return false;
}

static bool refuse_uncertified(struct hostkey_verifier *t)
{
    buf_printf(&t->refusal,
               "host key %s not permitted by HostkeyAlgorithms\n" FAILED
               "%sHostKeyAlgorithms allows this key only with a valid certificate.",
               t->key.type->name, hints(t));
    return false;
}

static bool refuse_swapped(struct hostkey_verifier *t)
{
    buf_printf(
        &t->refusal,
        CHANGED "The fingerprint for the %s key sent by the remote host is\n"
                "%s.\n" FAILED "When this moat process first connected, %s presented the host key "
                "%s, which could not be saved in a known_hosts file.\n",
        ssh_key_label(&t->key), t->fingerprint, t->names[HOSTKEY_EXACT], t->opt.host->unsaved_key);
    say_how_to_check(t);
    buf_append_str(&t->refusal,
                   "If the fingerprint matches, restart moat to accept the new host key.");
    return false;
}

/* ---- Checks that reject a key even if it is known ---- */

const struct known_host *hostkey_revocation(const struct hostkey_verifier *t,
                                            const struct ssh_key *key)
{
    const struct known_host *h = NULL;
    for (size_t i = 0; !h && i < HOSTKEY_NAMES; i++)
        h = known_hosts_find(&t->known[i], KNOWN_HOST_REVOKED, key);
    return h;
}

bool hostkey_is_too_short(const struct hostkey_verifier *t, const struct ssh_key *key)
{
    return key->type->kind == PKI_RSA && ssh_key_bits(key) < t->opt.host->required_rsa_size;
}

static bool is_admissible(struct hostkey_verifier *t)
{
    const struct known_host *own = hostkey_revocation(t, &t->key);
    const struct known_host *revoked = own ? own : hostkey_revocation(t, &t->ca);
    const char *file = hostkey_revoking_file(t, t->blob);
    if (revoked)
        buf_printf(
            &t->refusal,
            REVOKED
            "The %s host key for %s is marked as revoked.\n" FAILED
            "%s:%u revokes %s%s. The host key may have been stolen; the server needs a new one.",
            ssh_key_label(&t->key), t->names[HOSTKEY_EXACT], revoked->at.file, revoked->at.line,
            own ? "" : "the key of the CA that signed ", t->fingerprint);
    else if (file)
        buf_printf(&t->refusal,
                   "Host key %s %s revoked by file %s\n" FAILED
                   "The host key may have been stolen; the server needs a new one.",
                   ssh_key_label(&t->key), t->fingerprint, file);
    else if (hostkey_is_too_short(t, &t->key))
        buf_printf(&t->refusal,
                   "Bad server host key: Invalid key length\n" FAILED
                   "The server's RSA key has %u bits, but RequiredRSASize is %u. Give the server "
                   "an Ed25519 key, or lower RequiredRSASize.",
                   ssh_key_bits(&t->key), t->opt.host->required_rsa_size);
    return t->refusal.n == 0;
}

/* Implement CheckHostIP: fail if known_hosts lists keys for the server's IP address, but not the
 * presented key. */
static bool fits_address(struct hostkey_verifier *t, enum hostkey_name name)
{
    const struct known_hosts *known = &t->known[name];
    const struct known_host *other = known_hosts_find(known, KNOWN_HOST_KEY, NULL);
    other = other ? other : known_hosts_find(known, KNOWN_HOST_UNUSABLE, NULL);
    if (!other || known_hosts_find(known, KNOWN_HOST_KEY, &t->key) ||
        t->opt.host->strict_host_key_checking == SSHCONF_NO)
        return true;
    buf_printf(&t->refusal,
               "Warning: the %s host key for '%s' differs from the key for the IP address '%s'\n"
               "Offending key for IP in %s:%u\n" FAILED,
               ssh_key_label(&t->key), t->names[HOSTKEY_EXACT], t->names[name], other->at.file,
               other->at.line);
    say_how_to_check(t);
    buf_printf(&t->refusal,
               "If the fingerprint matches, remove the old key: ssh-keygen -f '%s' -R '%s'",
               other->at.file, t->names[name]);
    return false;
}

/* Return a known_hosts line that lists a different key for the host in a form that moat cannot use,
 * or NULL. */
static const struct known_host *find_unusable(const struct hostkey_verifier *t)
{
    const struct known_hosts *known = &t->known[HOSTKEY_EXACT];
    /* First look for a line that ssh can use but moat cannot. If there is none, return a malformed
     * line. Return NULL instead if one of the malformed lines contains the key that the server
     * presented. */
    for (size_t i = 0; i < known->n; i++)
        if (known->at[i].kind == KNOWN_HOST_UNUSABLE && !known->at[i].is_bad)
            return &known->at[i];
    return known_hosts_find(known, KNOWN_HOST_UNUSABLE, &t->key)
               ? NULL
               : known_hosts_find(known, KNOWN_HOST_UNUSABLE, NULL);
}

/* ---- Checks that accept a key ---- */

static bool is_pinned(struct hostkey_verifier *t)
{
    if (strcmp(t->pin.fingerprint, t->fingerprint) == 0)
        return true;
    buf_printf(&t->refusal,
               FAILED "ssh: host key mismatch: %s presented the %s key %s, but --ssh-hostkey (or "
                      "?hostkey= in the URL) is %s.\n",
               t->names[HOSTKEY_EXACT], ssh_key_label(&t->key), t->fingerprint, t->pin.fingerprint);
    buf_clear(&t->hints);
    say_how_to_check(t);
    buf_append_str(
        &t->refusal,
        "If the fingerprint matches, specify that key as the expected host key instead.");
    return false;
}

/* Check the certificate's signature algorithm against CASignatureAlgorithms. The signature is the
 * certificate's last field, after the CA's key. */
static bool is_signed_as_allowed(const struct hostkey_verifier *t)
{
    const char *allowed = t->opt.host->ca_algorithms;
    size_t at = (size_t)(t->cert.signer.p - t->blob.p) + t->cert.signer.n;
    struct rd signature = {.in = ssh_rd_string(&(struct rd){.in = slice_skip(t->blob, at)})};
    return !allowed ||
           ssh_algorithms_agree(SSH_FOR_USERS, ssh_rd_string(&signature), slice_str(allowed));
}

/* Return the @cert-authority line that validates the host certificate. If there is none, return
 * NULL; the key is then checked as a plain key. */
static const struct known_host *find_authority(struct hostkey_verifier *t)
{
    struct clock *clock = io_loop_env(t->opt.loop)->clock;
    const char *principal = t->names[t->names[HOSTKEY_BARE] ? HOSTKEY_BARE : HOSTKEY_EXACT];
    const struct known_host *h = NULL;
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct err err = {0};
    for (size_t i = HOSTKEY_EXACT; !h && i <= HOSTKEY_BARE; i++)
        h = known_hosts_find(&t->known[i], KNOWN_HOST_AUTHORITY, &t->ca);
    if (!h)
        buf_printf(&t->hints,
                   "The host's certificate is signed by the CA %s, but no @cert-authority line "
                   "trusts that CA for this host.\n",
                   ssh_key_fingerprint(&t->ca, fingerprint));
    else if (t->is_weakly_signed)
        buf_append_str(&t->hints, "Certificate invalid: it is signed with SHA-1, or by an RSA key "
                                  "of less than 2048 bits. Sign it again.\n");
    else if (!is_signed_as_allowed(t))
        buf_append_str(
            &t->hints,
            "Certificate invalid: its signature algorithm is not in CASignatureAlgorithms.\n");
    else if (ssh_cert_check(&t->cert, SSH_CERT_HOST, principal, clock->wall_ns(clock) / 1000000000u,
                            &err) != RC_OK)
        buf_printf(&t->hints, "Certificate invalid: %s.\n", err.text);
    else
        return h;
    return NULL;
}

/* Add the key to known_hosts. If it cannot be saved in a regular file, remember it in memory for
 * this process's later logins. */
static bool remember(struct hostkey_verifier *t)
{
    const struct sshconf_host *host = t->opt.host;
    const char *path = host->user_known_hosts.at[0];
    struct err err = {0};
    struct stat st;
    enum rc rc =
        known_hosts_add(path, t->names[HOSTKEY_EXACT], &t->key, host->hash_known_hosts, &err);
    if (host->strict_host_key_checking != SSHCONF_NO &&
        (rc != RC_OK || stat(path, &st) != 0 || !S_ISREG(st.st_mode)))
        memcpy(host->unsaved_key, t->fingerprint, sizeof(t->fingerprint));
    if (rc == RC_OK)
        user_notify(&t->user, true,
                    "Warning: Permanently added '%s' (%s) to the list of known hosts.",
                    t->names[HOSTKEY_EXACT], ssh_key_label(&t->key));
    else
        user_notify(&t->user, true, "Failed to add the host to the list of known hosts (%s).",
                    err.text);
    return true;
}

static bool is_confirmed(struct hostkey_verifier *t)
{
    char answer[USER_ANSWER_MAX];
    AUTO(mem_free_at)
    char *question = mem_printf(
        "The authenticity of host '%s' can't be established.\n%s key fingerprint is %s.\n%s"
        "Are you sure you want to continue connecting (yes/no/[fingerprint])? ",
        t->names[HOSTKEY_EXACT], ssh_key_label(&t->key), t->fingerprint, hints(t));
    for (int i = 0; i < ANSWER_TRIES; i++) {
        if (!user_ask(&t->user, i == 0 ? question : "Please type 'yes', 'no' or the fingerprint: ",
                      false, answer))
            return refuse_unknown(t, "moat cannot prompt for confirmation");
        if (strcasecmp(answer, "yes") == 0 || strcmp(answer, t->fingerprint) == 0)
            return true;
        if (strcasecmp(answer, "no") == 0 || !*answer)
            break;
    }
    return refuse_unknown(t, "you did not accept the host key");
}

static bool check_unknown_host(struct hostkey_verifier *t)
{
    enum sshconf_choice strict = t->opt.host->strict_host_key_checking;
    if (strict == SSHCONF_YES)
        return refuse_unknown(t, "you have requested strict checking");
    if (t->opt.host->user_known_hosts.n == 0)
        return refuse_unknown(t, "UserKnownHostsFile is none, so no new key is accepted");
    if (strpbrk(t->opt.host->hostname, "@?*#[]|'\"\\"))
        return refuse_unknown(
            t, "the host name contains special characters, so no new key is accepted");
    if (*t->opt.host->unsaved_key)
        return strcmp(t->opt.host->unsaved_key, t->fingerprint) == 0 || refuse_swapped(t);
    if (strict == SSHCONF_ASK) {
        t->may_update = is_confirmed(t);
        return t->may_update && remember(t);
    }
    if (strict == SSHCONF_ACCEPT_NEW && t->dns == SSHFP_MISMATCH && t->dns_validated)
        return refuse_unknown(t, "the host's signed SSHFP records list different keys");
    user_notify(&t->user, true, "%s", hints(t));
    return remember(t);
}

static bool check_known_hosts(struct hostkey_verifier *t)
{
    const struct known_host *any = known_hosts_find(&t->known[HOSTKEY_EXACT], KNOWN_HOST_KEY, NULL);
    const struct known_host *h = t->ca.type ? find_authority(t) : NULL;
    const struct known_host *unusable = find_unusable(t);
    if (!h && !hostkey_allows_plain_key(t))
        return refuse_uncertified(t);
    if (!h && !fits_address(t, HOSTKEY_ADDRESS))
        return false;
    if (!h)
        h = known_hosts_find(&t->known[any || unusable ? HOSTKEY_EXACT : HOSTKEY_BARE],
                             KNOWN_HOST_KEY, &t->key);
    if (!h)
        return any        ? refuse_changed(t, any)
               : unusable ? refuse_unusable(t, unusable)
                          : check_unknown_host(t);
    if (!any && h->kind == KNOWN_HOST_KEY && !fits_address(t, HOSTKEY_BARE_ADDRESS))
        return false;
    bool plain = h->kind == KNOWN_HOST_KEY;
    user_notify(&t->user, false, "Host '%s' is known and matches the %s%s.\nFound %s in %s:%u",
                t->names[HOSTKEY_EXACT], ssh_key_label(&t->key),
                plain ? " host key" : "-CERT host certificate", plain ? "key" : "CA key",
                h->at.file, h->at.line);
    t->may_update = any && plain;
    return true;
}

/* ---- The verdict ---- */

static void conclude(struct hostkey_verifier *t, bool trusted)
{
    buf_append_u8(&t->refusal, '\0');
    t->opt.verdict(t->opt.arg, trusted ? NULL : (const char *)t->refusal.p);
}

static struct sshfp_key as_in_dns(const struct ssh_key *key)
{
    static const enum sshfp_algorithm algorithms[] = {
        [PKI_RSA] = SSHFP_RSA, [PKI_ECDSA] = SSHFP_ECDSA, [PKI_ED25519] = SSHFP_ED25519};
    AUTO(buf_fini) struct buf blob = {0};
    struct sshfp_key out = {.algorithm = algorithms[key->type->kind]};
    ssh_key_blob(key, &blob);
    digest_sha1(buf_slice(&blob), out.sha1);
    digest_sha256(buf_slice(&blob), out.sha256);
    return out;
}

static void warn_of_dns(const struct hostkey_verifier *t, const struct sshfp_key *key)
{
    AUTO(buf_fini) struct buf hex = {0};
    for (size_t i = 0; i < sizeof(key->sha256); i++)
        buf_printf(&hex, "%02x", key->sha256[i]);
    user_notify(&t->user, true,
                CHANGED
                "The fingerprint for the %s key sent by the remote host is\n%s.\n"
                "Update the SSHFP RR in DNS with the new host key to get rid of this "
                "message.\nIf that key is the server's, its record is: %s IN SSHFP %u 2 %.*s",
                ssh_key_label(&t->key), t->fingerprint, t->opt.host->hostname, key->algorithm,
                (int)hex.n, (const char *)hex.p);
}

static void on_sshfp(void *arg, const struct dns_answer *answer)
{
    struct hostkey_verifier *t = arg;
    const struct sshfp_key key = as_in_dns(&t->key);
    t->lookup = NULL;
    t->dns = sshfp_compare(answer, &key);
    t->dns_validated = answer->validated;
    bool matches = t->dns == SSHFP_MATCH;
    buf_printf(&t->hints, "%s host key fingerprint found in DNS.\n",
               matches ? "Matching" : "No matching");
    if (answer->why && strcmp(answer->why, DNS_NO_SUCH_HOST) != 0)
        buf_printf(&t->hints, "DNS lookup error on %s: %s.\n", answer->servers, answer->why);
    if (matches && !answer->validated)
        buf_append_str(
            &t->hints,
            "The DNS result is not trusted without DNSSEC, which requires a signed zone, a "
            "validating resolver, and `options trust-ad` in /etc/resolv.conf.\n");
    if (matches)
        user_notify(&t->user, false, "matching host key fingerprint found in DNS (%s)",
                    answer->validated ? "secure" : "insecure");
    if (t->dns == SSHFP_MISMATCH)
        warn_of_dns(t, &key);
    bool proved = matches && answer->validated && t->opt.host->verify_host_key_dns == SSHCONF_YES;
    conclude(t, proved || check_known_hosts(t));
}

/* Report whether the server is on this machine. Use the connected address, because through a proxy
 * "localhost" is another machine. */
static bool is_this_machine(const struct hostkey_verifier *t)
{
    const char *peer = t->opt.peer;
    return peer && !t->opt.host->host_key_alias &&
           (strncmp(peer, "127.", 4) == 0 || strncmp(peer, "[::1]:", 6) == 0);
}

/* Parse the host certificate, if there is one. If its signature is too weak (SHA-1, or a short RSA
 * key), the certificate proves nothing. That is not an error, because known_hosts may list the
 * plain key. The CA key is recorded even then, to check whether it is revoked. */
static void take_certificate(struct hostkey_verifier *t)
{
    struct err err = {0};
    if (!ssh_is_cert(t->blob) || ssh_cert_parse(t->blob, &t->cert, &t->broken) != RC_OK ||
        ssh_key_parse(t->cert.signer, &t->ca, &t->broken) != RC_OK)
        return;
    enum rc rc = ssh_cert_read(t->blob, &t->cert, &err);
    t->is_weakly_signed = rc == RC_UNSUPPORTED || (rc != RC_OK && t->ca.type->kind == PKI_RSA &&
                                                   ssh_key_bits(&t->ca) < PKI_RSA_BITS_MIN);
    if (rc != RC_OK && !t->is_weakly_signed)
        err_set(&t->broken, rc, "%s", err.text);
}

void hostkey_check(struct hostkey_verifier *t, struct slice blob, bool is_hub)
{
    t->is_hub = is_hub;
    t->blob = arena_copy(&t->arena, blob);
    take_certificate(t);
    if (t->broken.rc == RC_OK && ssh_key_claimed(t->blob, &t->key, &t->broken) == RC_OK) {
        user_notify(&t->user, false, "Server host key: %s %s", t->key.type->name,
                    ssh_key_fingerprint(&t->key, t->fingerprint));
        hostkey_complete_known(t);
    } else {
        hostkey_decide(t);
    }
}

void hostkey_decide(struct hostkey_verifier *t)
{
    const struct sshconf_host *host = t->opt.host;
    if (t->broken.rc != RC_OK) {
        buf_printf(&t->refusal, FAILED "%s", t->broken.text);
        conclude(t, false);
        return;
    }
    if (!is_admissible(t))
        conclude(t, false);
    else if (host->pinned_host_key)
        conclude(t, is_pinned(t));
    else if (host->any_host_key || (host->trust_localhost && is_this_machine(t)))
        conclude(t, true);
    else if (host->verify_host_key_dns != SSHCONF_NO && !ip_is_address(host->hostname))
        t->lookup = lookup_sshfp(t->opt.loop, host->hostname, on_sshfp, t);
    else
        conclude(t, check_known_hosts(t));
}
