/* OpenSSH certificates, for all inputs that fit into an SSH packet. */
#include "lib/ssh_keys.h"

STUBS(ssh_rd_string, ssh_key_type_find, ssh_key_parse, ssh_key_load, ssh_verify,
      ssh_signature_is_by, ssh_pattern_matches, ssh_patterns_match);
UNWIND(read_key, 4);

#define LOOP_is_list_1             INDUCTION(true, havoc_rd(&r))
#define LOOP_check_options_1       INDUCTION(true, havoc_payload_rd(&r), HAVOC(err->rc))
#define LOOP_check_options_2       INDUCTION(true, havoc_rd(&later), HAVOC(err->rc))
#define LOOP_ssh_cert_check_form_1 INDUCTION(true, havoc_rd(&r), HAVOC(zero), HAVOC(principals))
#define LOOP_ssh_cert_check_1      INDUCTION(true, havoc_rd(&r), HAVOC(named))

#include "ssh/proto/cert.c"

bool stub_is_list(struct slice list, unsigned strings)
{
    CHECK(is_slice(list) && (strings == 1 || strings == 2));
    return any_bool();
}

enum rc stub_check_options(struct slice list, struct slice flags, struct slice once,
                           struct err *err)
{
    CHECK(is_payload(list) && is_slice(flags) && is_slice(once));
    return any_bool() ? RC_OK : any_error(err);
}

void prove_list(void)
{
    PLANTED("ssh/proto/cert.c", "i < strings; i++)", "i < strings; i++, r.in.n -= 4)");
    bool accepted = is_list(any_slice(), 1) && is_list(any_slice(), 2);
    REACH(accepted);
}

/* ssh_cert_signer.c proves that the signer is a part of the blob. */
void prove_parse(void)
{
    STUBS(is_list, err_set);
    PLANTED("ssh/proto/cert.c", "key.type && i < key", "i < key");
    struct ssh_cert cert;
    struct err err = {0};
    enum rc rc = ssh_cert_parse(any_payload(), &cert, &err);
    CHECK(rc == RC_OK || err.rc != RC_OK);
    CHECK(rc != RC_OK || is_cert(&cert));
    REACH(rc == RC_OK);
}

void prove_read(void)
{
    STUBS(ssh_cert_parse, slice_skip, err_set);
    PLANTED("ssh/proto/cert.c", "+ cert.signer.n}", "+ cert.signer.n + 4}");
    struct slice blob = any_payload();
    struct ssh_cert cert = {0};
    struct err err = {0};
    enum rc rc = ssh_cert_read(blob, &cert, &err);
    CHECK(rc == RC_OK || err.rc != RC_OK);
    CHECK(rc == RC_OK ? is_cert(&cert) && is_part_of(cert.signer, blob) : !cert.key.type);
    REACH(rc == RC_OK);
}

void prove_claimed(void)
{
    STUBS(ssh_cert_parse, err_set);
    PLANTED("ssh/proto/cert.c", "ssh_rd_string(&(struct rd){.in = blob})", "slice_skip(blob, 4)");
    struct ssh_key key;
    struct err err = {0};
    enum rc rc = ssh_key_claimed(any_payload(), &key, &err);
    CHECK(rc == RC_OK || err.rc != RC_OK);
    CHECK(rc != RC_OK || is_key(&key));
    REACH(rc == RC_OK);
}

void prove_options(void)
{
    STUBS(err_set);
    PLANTED("ssh/proto/cert.c", "data)\", (int)name.n", "data)\", (int)data.n");
    struct err err = {0};
    enum rc rc = check_options(any_payload(), any_slice(), any_slice(), &err);
    CHECK(rc == RC_OK || err.rc != RC_OK);
    REACH(rc == RC_OK);
}

void prove_form(void)
{
    STUBS(check_options, err_set);
    PLANTED("ssh/proto/cert.c", "slice_has_byte(cert->id, '\\0')", "!cert->id.p[0]");
    struct ssh_cert cert = any_cert();
    struct err err = {0};
    enum rc rc = ssh_cert_check_form(&cert, &err);
    CHECK(rc == RC_OK || err.rc != RC_OK);
    REACH(rc == RC_OK);
}

void prove_check(void)
{
    STUBS(ssh_cert_check_form);
    IGNORES(err_set); /* These messages quote nothing from the certificate. */
    PLANTED("ssh/proto/cert.c", ": slice_eq(one, name)", ": !memcmp(one.p, name.p, name.n)");
    struct ssh_cert cert = any_cert();
    const char *principal = any_string(OBJECT_MAX);
    bool accepted =
        ssh_cert_check(&cert, ANY(enum ssh_cert_kind), principal, ANY(uint64_t), NULL) == RC_OK;
    REACH(accepted);
}
