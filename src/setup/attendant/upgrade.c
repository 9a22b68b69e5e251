#include "setup/attendant/upgrade.h"

#include "setup/attendant/inner.h"

static enum rc list_machines(struct step *s, struct upgrade *u)
{
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = step_read_ca(s, &ca);
    const struct machines all = machines_list(&ca, &u->arena);
    u->machines.v = all.v;
    for (size_t k = 0; k < all.n && rc == RC_OK; k++) {
        struct machine m = all.v[k];
        const struct pb_member *member =
            ca_is_valid(&ca, m.issuer) ? members_with_name(s, m.member) : NULL;
        if (member && !m.member_id && s->members.header) {
            m.member_id = member->id;
            m.cluster_id = s->members.header->cluster_id;
        }
        if (!m.issuer && !m.revoked && !m.adopted)
            rc = accounts_is_root(s->a->client, m.user, &m.root, s->err);
        m.client = m.issuer = NULL;
        if (!m.revoked && (*m.member || m.root))
            u->machines.v[u->machines.n++] = m;
    }
    return rc;
}

enum rc upgrade_plan(struct attendant *a, struct upgrade *out, struct err *err)
{
    struct step s;
    enum rc rc = step_begin(&s, a, err);
    if (rc == RC_OK)
        rc = step_connect(&s);
    if (rc == RC_OK) /* an older copy of the directory catches up */
        rc = publish_all(&s);
    if (rc == RC_OK)
        rc = trust_read(a->opt.dir, &out->arena, &out->bundle, err);
    return step_end(&s, rc == RC_OK && !out->bundle.pem ? list_machines(&s, out) : rc);
}

/* The bundle comes last, so an interrupted command lists the machines again. */
enum rc upgrade_apply(struct attendant *a, struct upgrade *u, const struct recovery_key *key,
                      struct err *err)
{
    struct step s;
    struct ca_dir ca = {.record.fd = -1};
    int64_t number = u->bundle.number;
    enum rc rc = step_begin(&s, a, err);
    if (rc == RC_OK)
        rc = step_open_ca(&s, &ca);
    for (size_t k = 0; k < u->machines.n && rc == RC_OK; k++)
        rc = machine_update(&ca, &u->machines.v[k], err);
    if (rc == RC_OK)
        rc = custody_sign(&ca, key, u->new_key ? CUSTODY_NEW_KEY : 0, err);
    if (rc == RC_OK)
        rc = trust_read(ca.dir, &u->arena, &u->bundle, err);
    u->changed = u->bundle.number != number;
    rc = step_end(&s, step_close_ca(&s, &ca, rc));
    return rc == RC_OK ? attendant_publish(a, err) : rc;
}
