/* The ssh_config(5) keywords, including vendor extensions, that moat recognizes but does not
 * implement. */
#include "ssh/config/client_draft.h"

#include <strings.h>

#define NO_SHARING "moat does not support connection sharing"

/* Unimplemented keywords that moat reports when they are enabled, because the user expects an
 * effect. Keywords that would change a tunnel's route or lifetime have a `consequence` text, and
 * cause a warning instead of a note. */
static const struct missed {
    const char *name;
    const char *consequence;
} missed[] = {
    {"ChannelTimeout", "idle forwarded connections are not closed"},
    {"ControlMaster"},
    {"ControlPath"},
    {"ControlPersist"},
    {"ForwardAgent"},
    {"ForwardX11"},
    {"LocalCommand"},
    {"PermitLocalCommand"},
    {"PKCS11Provider"},
    {"ProxyUseFdpass"},
    {"RequestTTY"},
    {"SetEnv"},
    {"SmartcardDevice"},
    {"Tunnel", "moat does not forward tun devices"},
};
_Static_assert(ARRAY_LEN(missed) <= CLIENT_IGNORED_MAX, "each has a place in the draft");

/* Keywords that are silently ignored, because they do not affect a tunnel or are obsolete in
 * OpenSSH. */
static const char idle[] =
    "AFSTokenPassing,ChallengeResponseAuthentication,Cipher,Compression,CompressionLevel,"
    "EnableEscapeCommandline,EnableSSHKeysign,EscapeChar,FallBackToRsh,FingerprintHash,"
    "ForwardX11Timeout,ForwardX11Trusted,GlobalKnownHostsFile2,GSSAPIAuthentication,"
    "GSSAPIClientIdentity,GSSAPIDelegateCredentials,GSSAPIKexAlgorithms,GSSAPIKeyExchange,"
    "GSSAPIRenewalForcesRekey,GSSAPIServerIdentity,GSSAPITrustDns,HostbasedAcceptedAlgorithms,"
    "HostbasedAuthentication,HostbasedKeyTypes,IPQoS,KbdInteractiveAuthentication,"
    "KbdInteractiveDevices,KerberosAuthentication,KerberosTGTPassing,LogVerbose,"
    "NumberOfPasswordPrompts,ObscureKeystrokeTiming,PasswordAuthentication,"
    "Protocol,RhostsAuthentication,RhostsRSAAuthentication,"
    "RSAAuthentication,SecurityKeyProvider,SendEnv,SkeyAuthentication,SyslogFacility,"
    "TISAuthentication,TunnelDevice,UseBlacklistedKeys,UsePrivilegedPort,UserKnownHostsFile2,"
    "UseRoaming,UseRsh,VersionAddendum,VisualHostKey,WarnWeakCrypto,XAuthLocation,"
    /* Extensions from macOS, SUSE, Solaris and the HPN patches. */
    "AppleMultipath,AskPassGUI,KeychainIntegration,UseKeychain,KexDHMin,DisableBanner,UseFIPS140,"
    "UseOpenSSLEngine,DisableMTAES,HPNBufferSize,HPNDisabled,NoneEnabled,NoneMacEnabled,TcpRcvBuf,"
    "TcpRcvBufPoll";

/* A simple edit distance: remove the common prefix and suffix (ignoring case), and return the
 * length of the longer remainder. */
static size_t difference(const char *a, const char *b)
{
    for (; *a && strncasecmp(a, b, 1) == 0; b++)
        a++;
    size_t n = strlen(a);
    size_t m = strlen(b);
    for (; n > 0 && m > 0 && strncasecmp(a + n - 1, b + m - 1, 1) == 0; m--)
        n--;
    return n > m ? n : m;
}

static enum rc refuse_unknown(const char *name, struct err *err)
{
    const char *meant = client_keywords[0].name;
    for (const struct client_keyword *k = client_keywords + 1; k->name; k++)
        if (difference(name, k->name) < difference(name, meant))
            meant = k->name;
    if (difference(name, meant) <= (strlen(name) + 2) / 3)
        return err_set(err, RC_INVALID, "Bad configuration option: %s (did you mean %s?)", name,
                       meant);
    return err_set(
        err, RC_INVALID,
        "Bad configuration option: %s (to ignore it, write \"IgnoreUnknown %s\" before it)", name,
        name);
}

static size_t find_ignored(const char *name)
{
    size_t i = 0;
    while (i < ARRAY_LEN(missed) && strcasecmp(name, missed[i].name) != 0)
        i++;
    return i;
}

enum rc client_draft_ignore(struct client_draft *d, const struct sshconf_setting *s, bool applies,
                            struct err *err)
{
    size_t i = find_ignored(s->keyword);
    if (i == ARRAY_LEN(missed))
        return client_word_is(s->keyword, idle) ||
                       (d->ignore_unknown && client_word_is(s->keyword, d->ignore_unknown))
                   ? RC_OK
                   : refuse_unknown(s->keyword, err);
    if (!applies || d->ignored[i])
        return RC_OK;
    /* Reject ControlMaster on the command line: a script that starts a master will later try to
     * control it with -O, which moat does not support. */
    if (!d->in_file && client_word_is(s->keyword, "ControlMaster") &&
        client_word_is(s->words[0], "yes,true,ask"))
        return err_set(err, RC_UNSUPPORTED,
                       "ControlMaster %s: " NO_SHARING
                       "; remove the option, and stop the tunnel with SIGTERM",
                       s->words[0]);
    d->ignored[i] = s->words[0];
    return RC_OK;
}

static bool is_on(const struct client_draft *d, const char *name)
{
    const char *word = d->ignored[find_ignored(name)];
    return word && !client_word_is(word, "no,false,none") &&
           !(client_word_is(name, "RequestTTY") && client_word_is(word, "auto"));
}

bool client_draft_shares_nothing(const struct client_draft *d)
{
    return d->ignored[find_ignored("ControlPath")] && !is_on(d, "ControlPath");
}

/* Warn that connection sharing is unsupported, but only if ControlPath is set. Without ControlPath,
 * ssh does not share connections either. */
static void report_sharing(struct client_draft *d)
{
    if (!is_on(d, "ControlPath"))
        return;
    client_draft_warn(d, "ControlMaster, ControlPath and ControlPersist have no effect: " NO_SHARING
                         ". To silence this warning, add -S none.");
}

enum rc client_draft_report_ignored(struct client_draft *d, struct err *err)
{
    const struct sshconf_host *h = &d->host;
    if (h->proxy_command && is_on(d, "ProxyUseFdpass"))
        return err_set(err, RC_UNSUPPORTED,
                       "ProxyUseFdpass is not supported: use a ProxyCommand for %s that relays its "
                       "standard input and output",
                       h->alias);
    report_sharing(d);
    if ((h->jumps || h->proxy_command) && (h->bind_address || h->bind_interface))
        client_draft_warn(
            d, arena_printf(d->arena, "%s has no effect for %s, which is reached through %s",
                            h->bind_address ? "BindAddress" : "BindInterface", h->alias,
                            h->jumps ? "ProxyJump; set the option for the jump host instead"
                                     : "a ProxyCommand"));
    for (const struct missed *m = missed; m < missed + ARRAY_LEN(missed); m++) {
        if (!is_on(d, m->name) || client_word_is(m->name, "Control*,Permit*,ProxyUseFdpass") ||
            (client_word_is(m->name, "LocalCommand") && !is_on(d, "PermitLocalCommand")))
            continue;
        const char *sentence = arena_printf(d->arena, "%s has no effect in moat", m->name);
        if (m->consequence)
            client_draft_warn(d, arena_printf(d->arena, "%s: %s", sentence, m->consequence));
        else
            client_draft_note(d, sentence);
    }
    return RC_OK;
}
