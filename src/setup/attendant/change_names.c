#include "setup/attendant/change_names.h"

#include "core/x509/member.h"
#include "setup/attendant/inner.h"
#include "setup/authority/issuers.h"
#include "setup/authority/member_url.h"

/* An issuer's first host also counts, because the member may be moving there. */
static enum rc check_members(struct turn *t, const struct ca_dir *ca, struct texts names)
{
    enum rc rc = issuers_check_names(names, "", t->err);
    for (size_t k = 0; k < t->members.members_n; k++) {
        const struct pb_member *m = &t->members.members[k];
        struct address peer;
        for (size_t i = 0; i < m->peer_urls_n && rc == RC_OK; i++)
            if (member_url_parse(arena_string(&t->calls.arena, m->peer_urls[i]), &peer, NULL) ==
                RC_OK)
                rc = issuers_check_names(names, peer.name, t->err);
    }
    for (size_t k = 0; k < ca->issued.n && rc == RC_OK; k++) {
        AUTO(pki_template_fini) struct pki_template template = {0};
        AUTO(pki_list_fini) struct pki_list hosts = {0};
        const struct issued *i = &ca->issued.v[k];
        if (i->replaced || !issuers_read(ca, i, &template))
            continue;
        if (ca_issuer_of(ca, i) != ca_signer(ca, CA_ROLE_MEMBERS))
            return err_set(t->err, RC_INVALID,
                           "the CA of %s is being rotated: repeat the command after the rotation",
                           i->name);
        pki_member_hosts(&template, &hosts);
        rc = hosts.n > 0 ? issuers_check_names(names, hosts.v[0].text, t->err) : RC_OK;
    }
    return rc;
}

static void keep_names(struct turn *t, struct texts from, struct names_change *c)
{
    for (size_t i = 0; i < from.n; i++)
        if (!issuers_has_host(c->remove, from.v[i]) && !issuers_has_host(c->names, from.v[i]))
            texts_add(&c->names, &t->a->kept, from.v[i]);
}

static enum rc store_names(struct turn *t, struct ca_dir *ca, struct names_change *c)
{
    for (size_t i = 0; i < c->add.n; i++)
        if (issuers_has_host(c->remove, c->add.v[i]))
            return err_set(t->err, RC_INVALID, "--san and --remove have the same name: omit one");
    enum rc rc = cluster_file_read(ca->dir, &t->calls.arena, &t->cluster, t->err);
    if (rc != RC_OK)
        return rc;
    keep_names(t, t->cluster.names, c);
    keep_names(t, c->add, c);
    rc = check_members(t, ca, c->names);
    if (rc != RC_OK)
        return rc;
    t->cluster.names = c->names;
    return cluster_file_write(ca, &t->cluster, t->err);
}

static enum rc change_names(struct turn *t, struct names_change *c)
{
    struct ca_dir ca;
    enum rc rc = turn_open_ca(t, &ca);
    if (rc == RC_OK)
        rc = store_names(t, &ca, c);
    if (rc == RC_OK)
        rc = issuers_update(&ca, &c->changed, t->err);
    rc = turn_close_ca(t, &ca, rc);
    return rc == RC_OK ? publish_all(t) : rc;
}

enum rc attendant_change_names(struct attendant *a, struct names_change *c, struct err *err)
{
    struct turn t;
    enum rc rc = turn_begin(&t, a, err);
    if (rc == RC_OK && c->add.n + c->remove.n == 0)
        keep_names(&t, t.cluster.names, c);
    else if (rc == RC_OK && (rc = turn_connect(&t)) == RC_OK)
        rc = change_names(&t, c);
    return turn_end(&t, rc);
}
