#include "setup/authority/issuers.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/outbound.h"
#include "core/x509/member.h"
#include "pki/ca/names.h"
#include "pki/ca/owner.h"
#include "setup/authority/authority.h"
#include "setup/authority/cluster_file.h"
#include "setup/authority/grant.h"
#include "setup/authority/member_url.h"

bool issuers_has_host(struct texts hosts, const char *host)
{
    for (size_t i = 0; i < hosts.n; i++)
        if (ip_is_same_host(hosts.v[i], host))
            return true;
    return false;
}

/* A new cluster has no file `cluster` until its first issuer exists. */
static enum rc read_names(const char *dir, struct arena *arena, struct texts *out, struct err *err)
{
    struct cluster_file f = {0};
    enum rc rc = authority_exists(dir) ? cluster_file_read(dir, arena, &f, err) : RC_OK;
    *out = f.names;
    return rc;
}

bool issuers_read(const struct ca_dir *ca, const struct issued *i, struct pki_template *out)
{
    const struct ca *by = ca_issuer_of(ca, i);
    return by->role == CA_ROLE_MEMBERS && !by->retired && ca_is_valid(ca, i) &&
           issue_read_template(i, out);
}

const char *issuers_find_holder(const struct ca_dir *ca, const char *host, enum issuers_kind kind,
                                const char *except)
{
    for (size_t k = 0; k < ca->issued.n; k++) {
        AUTO(pki_template_fini) struct pki_template t = {0};
        AUTO(pki_list_fini) struct pki_list hosts = {0};
        const struct issued *i = &ca->issued.v[k];
        bool has_host = false;
        bool is_outbound = false;
        if (issuers_read(ca, i, &t) && strcmp(i->name, except) != 0)
            pki_member_hosts(&t, &hosts);
        for (size_t h = 0; h < hosts.n; h++) {
            has_host |= ip_is_same_host(hosts.v[h].text, host);
            is_outbound |= outbound_is_host(slice_str(hosts.v[h].text));
        }
        if (has_host && is_outbound == (kind == ISSUERS_OUTBOUND))
            return i->name;
    }
    return NULL;
}

/* ---- Checks ---- */

enum rc issuers_check_names(struct texts names, const char *peer_host, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    if (names.n > ISSUERS_NAMES_MAX)
        return err_set(err, RC_INVALID, "a cluster can have at most %u additional names",
                       ISSUERS_NAMES_MAX);
    for (size_t i = 0; i < names.n; i++) {
        const char *name = names.v[i];
        if (member_url_is_reserved(name))
            return err_set(err, RC_INVALID,
                           "%s is reserved for outbound members: choose another name for --san",
                           text_quote(slice_str(name), quoted));
        if (!member_url_is_one_host(name))
            return err_set(err, RC_INVALID, "%s is not a valid name for --san: %s",
                           text_quote(slice_str(name), quoted),
                           strchr(name, '*') || ip_is_address(name)
                               ? "use one DNS name or IP address, not a wildcard"
                               : names_host_hint(name));
    }
    if (!issuers_has_host(names, peer_host))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "%s is a member's peer host, so the other members must not have that name: "
                   "choose another name for --san",
                   peer_host);
}

enum rc issuers_require_names(const char *dir, struct texts names, struct err *err)
{
    CA_OWNER_SCOPE(dir);
    AUTO(arena_fini) struct arena arena = {0};
    struct texts stored;
    enum rc rc = read_names(dir, &arena, &stored, err);
    for (size_t i = 0; i < names.n && rc == RC_OK; i++)
        if (!issuers_has_host(stored, names.v[i]))
            rc = err_set(err, RC_INVALID,
                         "the cluster was already created without the name %s. Omit that --san, "
                         "and then run: moat pki names --san %s",
                         names.v[i], names.v[i]);
    return rc;
}

/* A member keeps its earlier certificates, so a removed name still counts. */
enum rc issuers_check_peer_url(const struct ca_dir *ca, const char *url, struct err *err)
{
    struct address peer;
    enum rc rc = member_url_parse(url, &peer, err);
    for (size_t k = 0; k < ca->issued.n && rc == RC_OK; k++) {
        AUTO(pki_template_fini) struct pki_template t = {0};
        (void)issuers_read(ca, &ca->issued.v[k], &t);
        for (size_t i = 0; i < t.names.n; i++)
            if (ip_is_same_host(t.names.v[i].text, peer.name))
                return err_set(err, RC_INVALID,
                               "%s is a shared name (--san) in the members' certificates, so it "
                               "cannot identify one member: choose another --address. A removed "
                               "name is free again after `moat pki rotate-ca`",
                               peer.name);
    }
    return rc;
}

/* ---- Issuing ---- */

enum rc issuers_issue(struct ca_dir *ca, const char *member, const struct pki_key *key,
                      const struct pki_list *hosts, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(pki_list_fini) struct pki_list shared = {0};
    AUTO(mem_free_at) char **own = mem_calloc(hosts->n + 1, sizeof(*own));
    struct texts names;
    enum rc rc = read_names(ca->dir, &arena, &names, err);
    if (rc == RC_OK && hosts->n > 0)
        rc = issuers_check_names(names, hosts->v[0].text, err);
    for (size_t i = 0; i < hosts->n; i++)
        own[i] = hosts->v[i].text;
    for (size_t i = 0; i < names.n; i++)
        pki_list_add_host(&shared, slice_str(names.v[i]));
    const struct issue_request r = {member, MEMBER_PROFILE, own, hosts->n, .shared = shared};
    return rc == RC_OK ? ca_issue_for_key(ca, &r, key, 0, err) : rc;
}

static enum rc reissue(struct ca_dir *ca, const struct issued *i, struct err *err)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    AUTO(pki_list_fini) struct pki_list hosts = {0};
    struct pki_key *key = issue_read_template(i, &t) ? issued_key(i) : NULL;
    if (!key)
        return err_set(err, RC_CORRUPT, "the issuer of %s is damaged: run `moat pki verify`",
                       i->name);
    pki_member_hosts(&t, &hosts);
    enum rc rc = issuers_issue(ca, i->name, key, &hosts, err);
    pki_key_free(key);
    return rc;
}

/* A member keeps its older issuer if the newer one of an abandoned move is revoked. */
static bool is_replaced(const struct ca_dir *ca, const struct issued *i)
{
    while (i->replaced)
        if (ca_is_valid(ca, ++i))
            return true;
    return false;
}

/* A new certificate is inserted after its predecessor, where the loop skips it. */
enum rc issuers_update(struct ca_dir *ca, bool *changed, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct texts names;
    enum rc rc = read_names(ca->dir, &arena, &names, err);
    for (size_t k = 0; k < ca->issued.n && rc == RC_OK; k++) {
        AUTO(pki_template_fini) struct pki_template t = {0};
        if (is_replaced(ca, &ca->issued.v[k]) || !issuers_read(ca, &ca->issued.v[k], &t))
            continue;
        bool same = t.names.n == names.n;
        for (size_t i = 0; i < t.names.n; i++)
            same = same && issuers_has_host(names, t.names.v[i].text);
        *changed = *changed || !same;
        rc = same ? RC_OK : reissue(ca, &ca->issued.v[k++], err);
    }
    return rc;
}
