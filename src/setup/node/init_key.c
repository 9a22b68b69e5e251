#include "setup/node/init_key.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "pki/trust/bundle.h"

#include <sys/stat.h>
#include <unistd.h>

static const char *path_of(struct node *n, const char *given)
{
    AUTO(mem_free_at)
    char *path = given ? places_absolute(given) : mem_printf("%s/" RECOVERY_KEY_FILE, n->dir);
    return given && strcmp(given, "-") == 0 ? given : setup_text(n->s, "%s", path);
}

enum rc init_key_check(struct node *n, const char *given)
{
    struct setup *s = n->s;
    AUTO(recovery_key_fini) struct recovery_key key = {0};
    const char *const dirs[] = {n->places.data, n->places.pki, n->plan.ca_dir};
    struct trust_bundle pin = {0};
    struct stat st;
    if (!given)
        return RC_OK;
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
        if (slice_has_prefix(slice_str(path_of(n, given)),
                             slice_str(setup_text(s, "%s/", dirs[i]))))
            return err_set(&s->err, RC_INVALID,
                           "a service can read %s; choose a --recovery-key outside that directory",
                           dirs[i]);
    if (plan_is_startable(&n->plan) && trust_read(n->client_dir, &s->arena, &pin, NULL) == RC_OK &&
        !pin.pem)
        setup_say("Warning: --recovery-key does not change an existing cluster. Run: moat pki seal "
                  "--recovery-key FILE");
    if (stat(given, &st) != 0 || !S_ISREG(st.st_mode)) /* a pipe can be read only once */
        return RC_OK;
    if (st.st_mode & (S_IRGRP | S_IROTH))
        setup_say("Warning: other accounts can read the recovery key. Run: chmod 600 %s",
                  setup_word(s, given));
    enum rc rc = recovery_key_read(given, &key, &s->err);
    return rc == RC_OK && pin.pem ? trust_check_key(&pin, &key, &s->err) : rc;
}

enum rc init_key_open(struct node *n, const char *given, struct recovery_key *out)
{
    struct setup *s = n->s;
    const char *path = path_of(n, given);
    char secret[AGE_IDENTITY_TEXT_MAX];
    bool created;
    if (access(setup_text(s, "%s/" TRUST_FILE, n->plan.ca_dir), F_OK) == 0)
        return RC_OK;
    enum rc rc = recovery_key_ensure(path, out, &created, &s->err);
    if (rc != RC_OK)
        return rc;
    /* Container and cloud-init logs are kept, so only a terminal gets the secret. */
    if (created && isatty(STDOUT_FILENO) && !output_is_due()) {
        printf("The cluster's recovery key: %s\n", age_identity_text(&out->identity, secret));
        secret_wipe(secret, sizeof(secret));
    }
    n->plan.recovery_key = strcmp(path, "-") == 0 ? "" : path;
    return node_save(n);
}
