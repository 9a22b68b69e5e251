#include "ssh/policy/lockout.h"

#include "core/base/mem.h"
#include "core/os/account.h"
#include "ssh/config/usable.h"
#include "ssh/policy/account.h"
#include "ssh/proto/krl.h"

/* Examining an account evaluates every Match block. After this many, the search gives up. */
#define LOCKOUT_ACCOUNTS_MAX 256u

struct search;
/* A test for one kind of configuration mistake that locks users out. Returns true if the settings
 * `r` refuse every login (to s->account, if that is set), and records the cause with blame(). */
typedef bool obstacle(struct search *s, const struct sshconf_rules *r);

struct search {
    const struct sshconf_server *server;
    struct sshconf_files *files;
    const struct permit_account *account; /* NULL means any account */
    obstacle *blocks;
    bool lifted;
    bool has_base;
    struct sshconf_rules base; /* the first variant */
    unsigned accounts;         /* how many have been examined */
    struct sshconf_at at;
    struct err why;
};

static bool blame(struct search *s, struct sshconf_at at, const char *before, const char *detail,
                  const char *after)
{
    if (s->why.rc == RC_OK)
        s->at = at;
    (void)err_set(&s->why, RC_PERMISSION, "%s%s%s", before, detail, after);
    return true;
}

static bool is_same_list(const struct sshconf_strings *a, const struct sshconf_strings *b)
{
    return a->values == b->values && a->n == b->n;
}

/* Return true if the rules differ in no setting that an obstacle for any account tests. */
static bool has_same_sources(const struct sshconf_rules *a, const struct sshconf_rules *b)
{
    return is_same_list(&a->revoked_keys, &b->revoked_keys) &&
           is_same_list(&a->authorized_keys_file, &b->authorized_keys_file) &&
           is_same_list(&a->allow_groups, &b->allow_groups) &&
           is_same_list(&a->allow_users, &b->allow_users) &&
           a->trusted_user_ca_keys.value == b->trusted_user_ca_keys.value;
}

static void try_variant(void *arg, const struct sshconf_rules *rules)
{
    struct search *s = arg;
    if (!s->has_base)
        s->base = *rules;
    else if (!s->account && has_same_sources(rules, &s->base))
        return; /* do not read the same files and accounts again for each Match block */
    s->has_base = true;
    s->lifted = s->lifted || !s->blocks(s, rules);
}

/* Return true if the callback finds a lockout for every combination of Match sections that can
 * apply to the account. In that case, copy the cause to `outer`. */
static bool always(struct search *outer, const struct permit_account *a, obstacle *blocks)
{
    struct search s = {outer->server, outer->files, a, blocks};
    struct sshconf_connection c = {0};
    if (a)
        c = (struct sshconf_connection){a->name, a->groups, a->n_groups};
    sshconf_server_variants(s.server, &c, try_variant, &s);
    return !s.lifted && blame(outer, s.at, "", s.why.text, "");
}

/* ---- Files ---- */

static bool lacks_revoked_keys(struct search *s, const struct sshconf_rules *r)
{
    for (size_t i = 0; i < r->revoked_keys.n; i++) {
        AUTO(buf_fini) struct buf text = {0};
        const char *path = r->revoked_keys.values[i];
        struct err why = {0};
        if (sshconf_files_read(s->files, path, NULL, &text, &why) != RC_OK)
            return blame(s, r->revoked_keys.at, "RevokedKeys: ", why.text,
                         "; make the file readable, or create an empty one if no key is revoked");
        if (ssh_krl_check(buf_slice(&text), (struct slice){0}, &why) == RC_OK)
            continue;
        AUTO(mem_free_at) char *head = mem_printf("RevokedKeys %s is corrupt: ", path);
        return blame(s, r->revoked_keys.at, head, why.text, "; fix or replace the file");
    }
    return false;
}

static bool lacks_only_cas(struct search *s, const struct sshconf_rules *r)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct sshconf_string *cas = &r->trusted_user_ca_keys;
    struct err why = {0};
    for (size_t i = 0; i < r->authorized_keys_file.n; i++)
        if (strcmp(r->authorized_keys_file.values[i], "none") != 0)
            return false;
    return cas->value && sshconf_files_read(s->files, cas->value, NULL, &text, &why) != RC_OK &&
           blame(s, cas->at, "AuthorizedKeysFile is none, and TrustedUserCAKeys: ", why.text,
                 "; put the CA's public key in that file");
}

/* ---- Accounts and groups ---- */

static bool has_word(const struct sshconf_strings *list, const char *word)
{
    for (size_t i = 0; i < list->n; i++)
        if (strcmp(list->values[i], word) == 0)
            return true;
    return false;
}

static bool refuses_root(struct search *s, const struct sshconf_rules *r)
{
    return s->account->uid == 0 && r->permit_root_login.value == SSHCONF_ROOT_NO &&
           blame(s, r->permit_root_login.at, "AllowUsers names ", s->account->name,
                 ", but PermitRootLogin is no; list another account, or set \"PermitRootLogin "
                 "prohibit-password\"");
}

static bool denies_user(struct search *s, const struct sshconf_rules *r)
{
    return has_word(&r->deny_users, s->account->name) &&
           blame(s, r->deny_users.at, "AllowUsers names ", s->account->name,
                 ", but DenyUsers overrides it; remove the account from DenyUsers");
}

static bool refuses_groups(struct search *s, const struct sshconf_rules *r)
{
    const struct permit_account *a = s->account;
    if (permit_lists_group(a, &r->deny_groups))
        return blame(
            s, r->deny_groups.at, "AllowUsers names ", a->name,
            ", but DenyGroups lists a group of that account; remove the group from DenyGroups");
    return r->allow_groups.n > 0 && !permit_lists_group(a, &r->allow_groups) &&
           blame(s, r->allow_groups.at, "AllowUsers names ", a->name,
                 ", but AllowGroups lists no group of that account; add one of its groups to "
                 "AllowGroups");
}

static bool allows_no_account(struct search *s, const struct sshconf_rules *r)
{
    for (size_t i = 0; i < r->allow_users.n; i++) {
        AUTO(permit_account_fini) struct permit_account a = {0};
        const char *word = r->allow_users.values[i];
        const char *sign = strrchr(word, '@');
        AUTO(mem_free_at)
        char *name = mem_printf("%.*s", (int)(sign ? (size_t)(sign - word) : strlen(word)), word);
        enum rc rc = strpbrk(name, "*?") ? RC_UNSUPPORTED : permit_account_find(name, &a, NULL);
        if (rc == RC_NOT_FOUND)
            blame(s, r->allow_users.at, "AllowUsers names ", name,
                  ", but there is no such account; create it, or correct the name");
        else if (rc != RC_OK || ++s->accounts > LOCKOUT_ACCOUNTS_MAX ||
                 !(always(s, &a, refuses_root) || always(s, &a, denies_user) ||
                   always(s, &a, refuses_groups)))
            return false;
    }
    return r->allow_users.n > 0;
}

static bool allows_no_group(struct search *s, const struct sshconf_rules *r)
{
    const struct sshconf_strings *list = &r->allow_groups;
    for (size_t i = 0; i < list->n; i++)
        if (strpbrk(list->values[i], "*?") || !os_group_is_absent(list->values[i]))
            return false;
    return list->n > 0 && blame(s, list->at, "AllowGroups names ", list->values[0],
                                ", but there is no such group; create it, or correct the name");
}

enum rc permit_lockout_check(const struct sshconf_server *server, struct sshconf_at *at,
                             struct err *err)
{
    static obstacle *const obstacles[] = {lacks_revoked_keys, lacks_only_cas, allows_no_group,
                                          allows_no_account};
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct search s = {server, &files};
    if (sshconf_check_access(server, &s.at, NULL) != RC_OK)
        return RC_OK; /* the configuration parser has already reported this lockout */
    for (size_t i = 0; i < ARRAY_LEN(obstacles); i++) {
        if (!always(&s, NULL, obstacles[i]))
            continue;
        *at = s.at;
        return err_set(err, RC_PERMISSION, "nobody can log in: %s", s.why.text);
    }
    return RC_OK;
}
