/* trial - one judgement of a key, while it is made. For login.c and walk.c only. */
#ifndef MOAT_SSH_POLICY_TRIAL_H
#define MOAT_SSH_POLICY_TRIAL_H

#include "ssh/policy/keys.h"
#include "ssh/proto/cert.h"

struct trial {
    const struct permit_keys *keys;
    const struct permit_attempt *attempt;
    const char *address; /* for the log */
    struct slice blob;
    struct ssh_key key;
    enum { PLAIN_KEY, CERTIFICATE, ANY_CERTIFICATE } kind; /* the last one in a walk */
    struct ssh_cert cert;
    enum { UNVERIFIED, GENUINE, FORGED } signature; /* of the certificate */
    bool has_principal_line;                        /* was found; no later one counts */
    bool is_in_doubt; /* sshd may use a line that is refused here, so no later line counts */
    bool (*wanted)(const struct permit_login *login); /* if set, trial_of_line fails without it */
    struct permit_login login;
    struct permit_refusal refusal; /* the first one */
};

/* The caller releases t->login. */
void trial_begin(struct trial *t, const struct permit_keys *k,
                 const struct permit_attempt *attempt);
/* Would this line admit the attempt's key, or a certificate of that CA, if it were the only line?
 */
bool trial_of_line(struct trial *t, const struct permit_file *f, const struct permit_line *line);

#endif
