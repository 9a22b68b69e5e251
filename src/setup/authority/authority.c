#include "setup/authority/authority.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/text/shell_quote.h"
#include "etcd/client/calls.h"
#include "pki/ca/create.h"
#include "pki/ca/issue.h"
#include "pki/ca/names.h"
#include "pki/ca/owner.h"
#include "pki/ca/revoke.h"
#include "pki/trust/route.h"
#include "setup/authority/accounts.h"
#include "setup/authority/cluster_file.h"
#include "setup/authority/grant.h"
#include "setup/authority/issuers.h"
#include "setup/authority/trust_update.h"
#include "setup/mailbox/newcomer.h"
#include "setup/mailbox/token.h"
#include "setup/profile/profile.h"

#include <stdio.h>
#include <unistd.h>

#define CA_LIFE_S (3650 * 86400L)

/* ---- Checks ---- */

bool authority_exists(const char *dir)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" CA_CLUSTER_FILE, dir);
    return access(path, F_OK) == 0;
}

char *authority_find(void)
{
    char *dir = profile_find_ca();
    if (dir && (authority_exists(dir) || access(dir, X_OK) != 0))
        return dir;
    mem_free_at(&dir);
    return NULL;
}

/* The client's pin is read first, because it follows the directory's own bundle. */
bool authority_is_superseded(const char *dir)
{
    AUTO(profile_fini) struct profile client = {0};
    struct trust_bundle pin;
    struct trust_bundle own;
    if (profile_read(&client, NULL, NULL) != RC_OK ||
        trust_read(client.dir, &client.arena, &pin, NULL) != RC_OK || !pin.pem)
        return false;
    CA_OWNER_SCOPE(dir);
    return authority_is_of(dir, pin.cluster) &&
           trust_read(dir, &client.arena, &own, NULL) == RC_OK &&
           (own.generation < pin.generation || own.number < pin.number);
}

bool authority_has_route(const char *dir)
{
    CA_OWNER_SCOPE(dir);
    AUTO(arena_fini) struct arena arena = {0};
    return route_read(dir, &arena).active;
}

bool authority_is_of(const char *dir, const char *cluster)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct cluster_file f = {.id = ""};
    return cluster_file_read(dir, &arena, &f, &(struct err){0}) == RC_OK &&
           strcmp(f.id, cluster) == 0;
}

enum rc authority_check(const char *dir, struct err *err)
{
    CA_OWNER_SCOPE(dir);
    AUTO(arena_fini) struct arena arena = {0};
    struct cluster_file f;
    return cluster_file_read(dir, &arena, &f, err);
}

enum rc authority_try_keys(const char *dir, const char *passphrase, struct err *err)
{
    CA_OWNER_SCOPE(dir);
    struct ca_dir ca;
    bool is_open = ca_open(&ca, dir, CHAIN_LOG_READ, calls_now_s(), NULL) == RC_OK;
    enum rc rc = is_open ? ca_unlock(&ca, passphrase, err) : RC_OK;
    ca_close(&ca);
    return rc;
}

bool authority_needs_passphrase(const char *dir)
{
    return authority_try_keys(dir, NULL, NULL) == RC_PERMISSION;
}

enum rc authority_check_name(enum token_kind kind, const char *name, struct err *err)
{
    const size_t member_max = NAMES_MAX - strlen(AUTHORITY_ADMIN_SUFFIX);
    enum rc rc = names_check(name, err);
    if (rc != RC_OK)
        return rc;
    if (strcmp(name, AUTHORITY_USER) == 0 || (kind == TOKEN_MEMBER && strcmp(name, "root") == 0) ||
        slice_has_prefix(slice_str(name), SLICE_LIT(ACCOUNTS_INVITATION_PREFIX)))
        return err_set(err, RC_INVALID, "the name \"%s\" is reserved: choose another name", name);
    if (kind == TOKEN_MEMBER && strlen(name) > member_max)
        return err_set(err, RC_INVALID,
                       "the name \"%s\" is too long: a member's name has at most %zu characters",
                       name, member_max);
    return RC_OK;
}

/* ---- Creating ---- */

/* A CA directory serves one cluster. Without the file `cluster`, no member has used it yet. */
static enum rc check_same_cluster(const struct ca_dir *ca, const struct authority_options *opt,
                                  struct err *err)
{
    AUTO(mem_free_at) char *word = shell_word(opt->dir);
    const struct issued *own = ca_find_for_key(ca, opt->name, opt->issuer_key);
    if (own && own->revoked_s)
        return err_set(err, RC_EXISTS,
                       "the member %s was revoked by the CA in %s. To add this machine to that "
                       "cluster again, run: moat invite --member --ca-dir %s",
                       opt->name, opt->dir, word);
    if (own || opt->restored_cluster || !authority_exists(opt->dir))
        return RC_OK;
    return err_set(err, RC_EXISTS,
                   "%s is the CA of an existing cluster. To create another cluster, move that "
                   "directory away or add --ca-dir. To add a member to the existing cluster, run: "
                   "moat invite --member --ca-dir %s",
                   opt->dir, word);
}

static enum rc write_first_cluster_file(const struct ca_dir *ca,
                                        const struct authority_options *opt, struct err *err)
{
    char id[MESSAGE_ID_LEN + 1];
    message_id(slice_str(ca->cas[0].pem), id);
    id[TOKEN_CLUSTER_LEN] = '\0';
    const struct cluster_file f = {
        .id = id, .first = opt->name, .endpoints = {&opt->client_url, 1}, .names = opt->names};
    return cluster_file_write(ca, &f, err);
}

static enum rc issue_first(struct ca_dir *ca, const struct authority_options *opt,
                           const struct grant *g, struct err *err)
{
    const struct issue_request own = {.name = AUTHORITY_USER, .profile = RULES_ENROLLED};
    bool made = false;
    enum rc rc = ca_unlock(ca, opt->passphrase, err);
    if (rc == RC_OK)
        rc = check_same_cluster(ca, opt, err);
    if (rc == RC_OK && !ca_find(ca, AUTHORITY_USER))
        rc = ca_issue(ca, &own, &made, err);
    /* Repeating `moat init` must not undo a revocation. */
    const struct issued *root = ca_find_for_key(ca, g->user, g->client_key);
    if (rc == RC_OK && !(root && root->revoked_s))
        rc = grant_issue(ca, g, err);
    if (rc == RC_OK && !authority_exists(opt->dir))
        rc = write_first_cluster_file(ca, opt, err);
    if (rc == RC_OK)
        rc = issuers_update(ca, &made, err);
    if (rc == RC_OK && opt->recovery)
        rc = trust_update_sign(ca, opt->recovery, 0, err);
    if (rc == RC_OK)
        rc = grant_add_host(ca, g, true, err);
    return rc == RC_OK ? ca_finish(ca, err) : rc;
}

enum rc authority_create(const struct authority_options *opt, struct authority_first *out,
                         struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct machine facts = {.from = newcomer_describe_self(&arena)};
    CA_OWNER_SCOPE(opt->dir);
    const struct create_options create = {
        .life_s = CA_LIFE_S, .permitted = &(struct pki_list){0}, .passphrase = opt->passphrase};
    const struct grant g = {"root",        opt->client_key, opt->name,    opt->issuer_key,
                            opt->peer_url, &facts,          opt->ssh_host};
    struct ca_dir ca = {.record.fd = -1};
    struct cluster_file cluster = {0};
    bool made = false;
    *out = (struct authority_first){.answer = {.request = "", .state = ANSWER_VOTER, .note = ""}};
    enum rc rc = authority_check_name(TOKEN_MEMBER, opt->name, err);
    if (rc == RC_OK)
        rc = grant_check_urls(opt->name, opt->peer_url, opt->client_url, "", err);
    if (rc == RC_OK)
        rc = ca_create(&ca, opt->dir, calls_now_s(), &create, &made, err);
    if (rc == RC_OK)
        rc = issue_first(&ca, opt, &g, err);
    if (rc == RC_OK)
        rc = grant_describe(&ca, &g, &out->arena, &out->answer, err);
    ca_close(&ca);
    if (rc == RC_OK)
        rc = cluster_file_read(opt->dir, &out->arena, &cluster, err);
    if (rc != RC_OK)
        return rc;
    out->answer.initial_cluster = arena_printf(&out->arena, "%s=%s", opt->name, opt->peer_url);
    snprintf(out->cluster, sizeof(out->cluster), "%s", cluster.id);
    return RC_OK;
}

void authority_first_fini(struct authority_first *first)
{
    arena_fini(&first->arena);
    *first = (struct authority_first){0};
}
