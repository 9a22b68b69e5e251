/* What the client reads from a host key or certificate that it does not trust yet, for all inputs
 * that fit into an SSH packet. */
#include "lib/arena.h"
#include "lib/ssh_keys.h"

STUBS(slice_skip, ssh_rd_string, ssh_algorithms_agree, ssh_is_cert, ssh_cert_parse, ssh_cert_read,
      ssh_key_parse, ssh_key_claimed, ssh_key_bits, ssh_key_fingerprint, hostkey_decide,
      hostkey_complete_known);

#include "ssh/client/hostkey.c"
#include "ssh/client/hostkey_known.c"

void user_notify(const struct user *u, bool show, const char *fmt, ...)
{
    CHECK_FORMAT(fmt);
}

/* The later checks use the certificate only if t->ca.type is set. */
void stub_hostkey_complete_known(struct hostkey_verifier *t)
{
    CHECK(is_key(&t->key) && (!t->ca.type || (is_key(&t->ca) && is_cert(&t->cert))));
    if (t->ca.type)
        (void)is_signed_as_allowed(t);
}

void stub_hostkey_decide(struct hostkey_verifier *t)
{
    CHECK(t->broken.rc != RC_OK);
}

void prove_check(void)
{
    PLANTED("ssh/client/hostkey.c", "+ t->cert.signer.n;", "+ t->cert.signer.n + 4;");
    struct sshconf_host host;
    struct hostkey_verifier t = {.opt.host = &host, .broken.rc = ANY(enum rc)};
    host.ca_algorithms = any_bool() ? any_string(OBJECT_MAX) : NULL;
    hostkey_check(&t, any_payload(), any_bool());
    REACH(t.broken.rc == RC_OK && t.ca.type);
}

/* The tokens of a KnownHostsCommand that quote the key. */
void prove_token(void)
{
    PLANTED("ssh/client/hostkey_known.c", "ssh_rd_string(&(struct rd){.in = t->blob})",
            "slice_skip(t->blob, 4)");
    struct hostkey_verifier t = {.blob = any_payload()};
    struct buf out = any_buf();
    char letter = ANY(char);
    ASSUME(letter != 'f'); /* %f is moat's own fingerprint of the key */
    append_token(&t, letter, &out);
    REACH(letter == 't' && t.blob.n > 0);
}
