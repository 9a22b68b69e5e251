#include "setup/node/init_key.h"

#include "core/base/mem.h"
#include "core/crypto/provider.h"
#include "pki/trust/bundle.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *path_of(struct node *n, const char *given)
{
    AUTO(mem_free_at)
    char *path = given ? places_absolute(given) : mem_printf("%s/" RECOVERY_KEY_FILE, n->dir);
    return given && strcmp(given, "-") == 0 ? given : setup_text(n->s, "%s", path);
}

enum rc init_key_check_algorithms(struct setup *s)
{
    return provider_require(PROVIDER_SIGNED_AGE, "the recovery key of `moat init`",
                            "create certificates with `moat pki init` and `moat pki issue`, and "
                            "pass them to `moat server` (see moat-pki(1))",
                            &s->err);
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

static bool has_signed(struct node *n)
{
    return access(setup_text(n->s, "%s/" TRUST_FILE, n->plan.ca_dir), F_OK) == 0;
}

/* The temporary server is a fork of this process, and must not inherit the key. */
static struct recovery_key *allocate_uninherited_key(void)
{
    const size_t size = sizeof(struct recovery_key);
    void *p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return NULL;
    if (madvise(p, size, MADV_WIPEONFORK) == 0)
        return p;
    munmap(p, size);
    return NULL;
}

enum rc init_key_try(struct node *n, const char *given, const struct new_ca_decision *ca)
{
    const char *path = path_of(n, given);
    if (ca->sets_recovery_key_aside || (!ca->sets_ca_aside && has_signed(n)))
        return RC_OK;
    if (strcmp(path, n->places.config) == 0 ||
        strcmp(path, setup_text(n->s, "%s/" PLACES_PLAN_FILE, n->dir)) == 0)
        return err_set(&n->s->err, RC_INVALID,
                       "%s is one of the member's own files; choose another --recovery-key", path);
    n->tried_key = allocate_uninherited_key();
    enum rc rc = n->tried_key ? recovery_key_try(path, n->tried_key, &n->s->err) : RC_OK;
    if (rc != RC_OK)
        setup_advise(n->s, "With --recovery-key, name a key file, or a new file in a directory "
                           "that you can write to.");
    return rc;
}

void init_key_forget(struct node *n)
{
    if (!n->tried_key)
        return;
    recovery_key_fini(n->tried_key);
    munmap(n->tried_key, sizeof(*n->tried_key));
    n->tried_key = NULL;
}

enum rc init_key_open(struct node *n, const char *given, struct recovery_key *out)
{
    struct setup *s = n->s;
    const char *path = path_of(n, given);
    bool created = false;
    enum rc rc = RC_OK;
    if (has_signed(n))
        return RC_OK;
    if (n->tried_key && n->tried_key->path)
        *out = *n->tried_key;
    else
        rc = recovery_key_ensure(path, out, &created, &s->err);
    init_key_forget(n);
    if (rc != RC_OK)
        return rc;
    struct stat st;
    bool is_file = strcmp(path, "-") != 0 && stat(path, &st) == 0 && S_ISREG(st.st_mode);
    n->plan.recovery_key = is_file ? path : "";
    return node_save(n);
}
