#include "setup/attendant/upgrade.h"

#include "setup/attendant/inner.h"

static enum rc list_machines(struct turn *t, struct upgrade *u)
{
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = turn_read_ca(t, &ca);
    const struct machines all = machines_list(&ca, &u->arena);
    u->machines.v = all.v;
    for (size_t k = 0; k < all.n && rc == RC_OK; k++) {
        struct machine m = all.v[k];
        const struct pb_member *member =
            ca_is_valid(&ca, m.issuer) ? members_with_name(t, m.member) : NULL;
        if (member && !m.member_id && t->members.header) {
            m.member_id = member->id;
            m.cluster_id = t->members.header->cluster_id;
        }
        if (!m.issuer && !m.revoked && !m.adopted)
            rc = accounts_is_root(t->a->client, m.user, &m.root, t->err);
        m.client = m.issuer = NULL;
        if (!m.revoked && (*m.member || m.root))
            u->machines.v[u->machines.n++] = m;
    }
    return rc;
}

enum rc upgrade_plan(struct attendant *a, struct upgrade *out, struct err *err)
{
    struct turn t;
    enum rc rc = turn_begin(&t, a, err);
    if (rc == RC_OK)
        rc = turn_connect(&t);
    if (rc == RC_OK) /* an older copy of the directory catches up */
        rc = publish_all(&t);
    if (rc == RC_OK)
        rc = trust_read(a->opt.dir, &out->arena, &out->bundle, err);
    return turn_end(&t, rc == RC_OK && !out->bundle.pem ? list_machines(&t, out) : rc);
}

/* The bundle comes last, so an interrupted command lists the machines again. */
enum rc upgrade_apply(struct attendant *a, struct upgrade *u, const struct recovery_key *key,
                      struct err *err)
{
    struct turn t;
    struct ca_dir ca = {.record.fd = -1};
    int64_t number = u->bundle.number;
    enum rc rc = turn_begin(&t, a, err);
    if (rc == RC_OK)
        rc = turn_open_ca(&t, &ca);
    for (size_t k = 0; k < u->machines.n && rc == RC_OK; k++)
        rc = machine_update(&ca, &u->machines.v[k], err);
    if (rc == RC_OK)
        rc = trust_update_sign(&ca, key, u->new_key ? TRUST_UPDATE_NEW_KEY : 0, err);
    if (rc == RC_OK)
        rc = trust_read(ca.dir, &u->arena, &u->bundle, err);
    u->changed = u->bundle.number != number;
    rc = turn_end(&t, turn_close_ca(&t, &ca, rc));
    return rc == RC_OK ? attendant_publish(a, err) : rc;
}
