/* trial - the working state while one key is being authorized. Private to login.c and walk.c. */
#ifndef MOAT_SSH_POLICY_TRIAL_H
#define MOAT_SSH_POLICY_TRIAL_H

#include "ssh/policy/keys.h"
#include "ssh/proto/cert.h"

struct trial {
    const struct permit_keys *keys;
    const struct permit_attempt *attempt;
    const char *address; /* the client's address, for log messages */
    struct slice blob;
    struct ssh_key key;
    /* ANY_CERTIFICATE stands for any certificate of a CA, in permit_keys_walk */
    enum { PLAIN_KEY, CERTIFICATE, ANY_CERTIFICATE } kind;
    struct ssh_cert cert;
    enum { UNVERIFIED, GENUINE, FORGED } signature; /* result of verifying the certificate */
    bool has_principal_line; /* a matching principals line was found, so later ones are ignored */
    /* a line was rejected that sshd might accept, so later lines for the same key are ignored */
    bool is_in_doubt;
    /* Optional filter: trial_of_line fails if it returns false. */
    bool (*wanted)(const struct permit_login *login);
    struct permit_login login;
    struct sshconf_at line_at;     /* like login.at, but valid after a denied login is released */
    struct permit_refusal refusal; /* the first denial */
};

/* Initialize a trial. The caller releases t->login. */
void trial_begin(struct trial *t, const struct permit_keys *k,
                 const struct permit_attempt *attempt);
/* Return true if this line alone would authorize the attempt's key or, for a CA's line, a
 * certificate from that CA. */
bool trial_of_line(struct trial *t, const struct permit_file *f, const struct permit_line *line);

#endif
