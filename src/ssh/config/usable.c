#include "ssh/config/usable.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "ssh/config/sshd.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/key.h"
#include "ssh/proto/pattern.h"

/* NOLINTNEXTLINE(bugprone-macro-parentheses): a member name cannot be parenthesized */
#define RULE(field) offsetof(struct sshconf_rules, field.at)

struct obstacle {
    bool (*blocks)(const struct sshconf_rules *r);
    /* offset in struct sshconf_rules of the offending setting's file name and line number */
    size_t at;
    const char *text;
};

struct search {
    const struct obstacle *obstacle;
    bool lifted;
};

static void try_variant(void *arg, const struct sshconf_rules *rules)
{
    struct search *s = arg;
    s->lifted = s->lifted || !s->obstacle->blocks(rules);
}

static enum rc fail_at_line(struct err *err, struct sshconf_at at, const char *text)
{
    char where[SSHCONF_WHERE_MAX];
    return err_set(err, RC_INVALID, "%s: nobody can log in: %s", sshconf_where(at, where), text);
}

/* Each entry of `all` tests for one setting that prevents every login. Find the first such setting
 * that is in the global configuration and that no Match block overrides. Return the entry's message
 * and set *at to the setting's location. Return NULL if there is none. */
static const char *find_obstacle(const struct sshconf_server *s, const struct obstacle *all,
                                 struct sshconf_at *at)
{
    for (const struct obstacle *o = all; o->blocks; o++) {
        struct search search = {o};
        if (!o->blocks(&s->rules))
            continue;
        sshconf_server_variants(s, &(struct sshconf_connection){0}, try_variant, &search);
        if (search.lifted)
            continue;
        memcpy(at, (const char *)&s->rules + o->at, sizeof(*at));
        return o->text;
    }
    return NULL;
}

/* ---- Algorithms and methods ---- */

static bool all_contain(const char *names, const char *part)
{
    struct slice list = slice_str(names);
    for (struct slice one; ssh_names_next(&list, &one);)
        if (!text_contains(one, part))
            return false;
    return true;
}

static bool takes_no_keys(const struct sshconf_rules *r)
{
    return !r->pubkey_authentication.value;
}

static bool wants_impossible_rsa(const struct sshconf_rules *r)
{
    return r->required_rsa_size.value > PKI_RSA_BITS_MAX &&
           all_contain(r->pubkey_accepted_algorithms.value, "rsa-");
}

static bool wants_impossible_certificates(const struct sshconf_rules *r)
{
    return all_contain(r->pubkey_accepted_algorithms.value, "-cert-") &&
           all_contain(r->ca_signature_algorithms.value, "-cert-");
}

enum rc sshconf_check_methods(const struct sshconf_server *s, struct err *err)
{
    static const struct obstacle obstacles[] = {
        {takes_no_keys, RULE(pubkey_authentication),
         "PubkeyAuthentication is off, and the hub accepts public keys only; remove this line"},
        {wants_impossible_rsa, RULE(required_rsa_size),
         "PubkeyAcceptedAlgorithms accepts only RSA keys, and RequiredRSASize is above the largest "
         "size that the hub accepts; set RequiredRSASize 3072"},
        {wants_impossible_certificates, RULE(ca_signature_algorithms),
         "PubkeyAcceptedAlgorithms accepts only certificates, and CASignatureAlgorithms has no "
         "algorithm that a CA signs with; add ssh-ed25519 to CASignatureAlgorithms"},
        {0}};
    if (!*s->offer.macs && all_contain(s->offer.ciphers, "-ctr")) {
        AUTO(mem_free_at) char *macs = ssh_algorithms_select(SSH_FOR_MAC, NULL);
        AUTO(mem_free_at)
        char *text = mem_printf("every cipher in Ciphers needs a MAC, but MACs selects none that "
                                "the hub supports; add one of %s",
                                macs);
        return fail_at_line(err, s->whole->macs.at, text);
    }
    struct sshconf_at at;
    const char *cause = find_obstacle(s, obstacles, &at);
    return cause ? fail_at_line(err, at, cause) : RC_OK;
}

enum rc sshconf_check_host_keys(const struct sshconf_server *s,
                                struct slice (*key)(const void *arg, size_t number),
                                const void *arg, struct err *err)
{
    const struct sshconf_string *setting = &s->whole->host_key_algorithms;
    const char *example = "ssh-ed25519";
    const char *name;
    struct slice blob;
    for (size_t i = 0; (blob = key(arg, i)).n > 0; i++) {
        for (size_t j = 0; (name = ssh_algorithm(SSH_FOR_HOSTS, j)); j++) {
            if (!ssh_algorithm_fits(name, blob))
                continue;
            if (ssh_names_have(slice_str(setting->value), name))
                return RC_OK;
            example = name;
        }
    }
    AUTO(mem_free_at)
    char *text = mem_printf("HostKeyAlgorithms matches no loaded HostKey or HostCertificate; add "
                            "%s to HostKeyAlgorithms",
                            example);
    return fail_at_line(err, setting->at, text);
}

/* ---- Access rules ---- */

static bool has_star(const struct sshconf_strings *list)
{
    for (size_t i = 0; i < list->n; i++)
        if (strcmp(list->values[i], "*") == 0 || strcmp(list->values[i], "*@*") == 0)
            return true;
    return false;
}

/* Return true if an AllowUsers or AllowGroups list has only entries that can never match, such as
 * "!bob" or "alice,bob". These keywords support neither negation nor commas. */
static bool names_nobody(const struct sshconf_strings *list)
{
    for (size_t i = 0; i < list->n; i++)
        if (list->values[i][0] != '!' && list->values[i][strcspn(list->values[i], ",@")] != ',')
            return false;
    return list->n > 0;
}

static bool denies_all_users(const struct sshconf_rules *r)
{
    return has_star(&r->deny_users);
}

static bool denies_all_groups(const struct sshconf_rules *r)
{
    return has_star(&r->deny_groups);
}

static bool allows_no_user(const struct sshconf_rules *r)
{
    return names_nobody(&r->allow_users);
}

static bool allows_no_group(const struct sshconf_rules *r)
{
    return names_nobody(&r->allow_groups);
}

static bool refuses_connections(const struct sshconf_rules *r)
{
    return r->refuse_connection.value;
}

static bool allows_no_try(const struct sshconf_rules *r)
{
    return r->max_auth_tries.value == 0;
}

static bool has_no_key_files(const struct sshconf_rules *r)
{
    for (size_t i = 0; i < r->authorized_keys_file.n; i++)
        if (strcmp(r->authorized_keys_file.values[i], "none") != 0)
            return false;
    return !r->trusted_user_ca_keys.value;
}

enum rc sshconf_check_access(const struct sshconf_server *s, struct sshconf_at *at, struct err *err)
{
    static const struct obstacle obstacles[] = {
        {denies_all_users, RULE(deny_users),
         "DenyUsers matches every user, and overrides AllowUsers; remove this line"},
        {denies_all_groups, RULE(deny_groups),
         "DenyGroups matches every group, and overrides AllowGroups; remove this line"},
        {allows_no_user, RULE(allow_users),
         "AllowUsers matches no user; use space-separated names, without !"},
        {allows_no_group, RULE(allow_groups),
         "AllowGroups matches no group; use space-separated names, without !"},
        {refuses_connections, RULE(refuse_connection),
         "RefuseConnection applies to every connection; move it into a Match block"},
        {allows_no_try, RULE(max_auth_tries),
         "MaxAuthTries 0 applies to every connection; raise it, here or in a Match block"},
        {has_no_key_files, RULE(authorized_keys_file),
         "AuthorizedKeysFile is none, and TrustedUserCAKeys is not set; set one of them to a file"},
        {0}};
    const char *cause = find_obstacle(s, obstacles, at);
    return cause ? err_set(err, RC_PERMISSION, "nobody can log in: %s", cause) : RC_OK;
}
