/* What the hub's login policy reads from an offered key or certificate, for all inputs that fit
 * into an SSH packet. The policy also runs before the client has proved that it owns the key. */
#include "lib/arena.h"
#include "lib/ssh_keys.h"

STUBS(slice_skip, overwrite, refuse, ssh_rd_string, ssh_names_next, ssh_names_have, ssh_is_cert,
      ssh_cert_parse, ssh_cert_check_form, ssh_key_parse, ssh_key_label, ssh_key_fingerprint);

#define LOOP_is_for_1             INDUCTION(true, havoc_rd(&r))
#define LOOP_is_for_one_of_1      INDUCTION(true, havoc_slice(&principals), HAVOC(one))
#define LOOP_has_extension_1      INDUCTION(true, havoc_rd(&r))
#define LOOP_certificate_agrees_1 INDUCTION(true, havoc_rd(&r), havoc_command(&o->command))

static const char *any_string_or_null(void)
{
    return any_bool() ? any_string(OBJECT_MAX) : NULL;
}

static void havoc_command(const char **command)
{
    CHECK(!*command || is_string(*command));
    *command = any_string_or_null();
}

#include "ssh/policy/login.c"

/* The real function only formats the message. */
bool stub_refuse(struct trial *t, struct sshconf_at at, const char *fmt, ...)
{
    CHECK_FORMAT(fmt);
    return false;
}

/* ssh_pattern.c proves this. */
bool ssh_networks_contain(struct slice list, const char *address)
{
    CHECK(is_slice(list) && (!address || is_string(address)));
    return any_bool();
}

bool stub_obey_critical(struct trial *t, struct sshconf_at at, struct slice name, struct slice data,
                        struct sshconf_key_options *o)
{
    CHECK(is_slice(name) && is_slice(data));
    havoc_command(&o->command);
    return any_bool();
}

static struct trial *any_trial(void)
{
    static struct permit_attempt attempt;
    static struct trial t;
    attempt.now_s = ANY(uint64_t);
    attempt.address = any_string_or_null();
    HAVOC(t);
    t.attempt = &attempt;
    t.address = any_string(OBJECT_MAX);
    t.login.account = any_string(OBJECT_MAX);
    return &t;
}

bool stub_is_for(const struct ssh_cert *cert, struct slice principal)
{
    CHECK(is_slice(cert->principals) && is_slice(principal));
    return any_bool();
}

bool stub_has_extension(const struct ssh_cert *cert, const char *name)
{
    CHECK(is_slice(cert->extensions) && is_string(name));
    return any_bool();
}

/* prove_critical_option runs the real function. */
const char *stub_keep_shown(struct trial *t, struct slice text)
{
    CHECK(is_slice(text));
    return any_string(PERMIT_COMMENT_MAX);
}

/* The other functions run only if identify has found a certificate. */
void prove_identify(void)
{
    STUBS(keep_shown);
    PLANTED("ssh/policy/login.c", "    if (ca.type)\n", "    if (true)\n");
    struct trial t = {.blob = any_payload()};
    bool known = identify(&t);
    CHECK(!known || is_key(&t.key));
    CHECK(t.kind == PLAIN_KEY || (is_cert(&t.cert) && is_part_of(t.cert.signer, t.blob)));
    REACH(known && t.kind == CERTIFICATE);
}

void prove_ca_algorithm(void)
{
    PLANTED("ssh/policy/login.c", "+ t->cert.signer.n)", "+ t->cert.signer.n + 4)");
    struct trial t = {.blob = any_slice_of(1 + any_up_to(SSH_PACKET_MAX - 1))};
    t.cert.signer = any_inner_part_of(t.blob);
    t.login.rules.ca_signature_algorithms.value = any_string(OBJECT_MAX);
    bool accepted = ca_algorithm_is_accepted(&t);
    REACH(accepted);
}

void prove_lists(void)
{
    PLANTED("ssh/policy/login.c", "slice_eq(ssh_rd_string(&r), principal)",
            "!memcmp(ssh_rd_string(&r).p, principal.p, principal.n)");
    struct ssh_cert cert = {.principals = any_slice(), .extensions = any_slice()};
    bool found = is_for(&cert, any_slice()) && has_extension(&cert, any_string(OBJECT_MAX));
    REACH(found);
}

void prove_certificate(void)
{
    STUBS(obey_critical, is_for, has_extension);
    PLANTED("ssh/policy/login.c", "name, ssh_rd_string(&r), o)", "name, slice_skip(r.in, 4), o)");
    struct trial *t = any_trial();
    struct sshconf_key_options o;
    t->cert = any_cert();
    o.principals = any_string_or_null();
    o.command = any_string_or_null();
    bool accepted = certificate_agrees(t, ANY(struct sshconf_at), ANY(enum permit_role), &o);
    REACH(accepted);
}

void prove_critical_option(void)
{
    PLANTED("ssh/policy/login.c", "trial_strdup(t, value);", "(const char *)value.p;");
    struct sshconf_key_options o = {.command = any_string_or_null()};
    bool ok = obey_critical(any_trial(), ANY(struct sshconf_at), any_slice(), any_slice(), &o);
    CHECK(!o.command || is_string(o.command));
    REACH(ok && o.command);
}
