#include "setup/invite/lost_ca.h"

#include "core/os/atomic_file.h"
#include "core/os/random.h"
#include "core/x509/crl.h"
#include "pki/ca/create.h"
#include "pki/ca/issue.h"
#include "setup/invite/inner.h"

static const char *next_id(struct ca_dir *ca, enum ca_role role)
{
    unsigned number = 1;
    for (size_t i = 0; i < ca->cas_n; i++)
        number += ca->cas[i].role == role;
    return arena_printf(&ca->arena, "%s-%u", ca_names[role].id, number);
}

static enum rc record_cas(struct ca_dir *ca, enum ca_role role, struct slice pem, struct err *err)
{
    AUTO(pki_chain_fini) struct pki_chain certs = {0};
    if (pki_chain_read(pem, &certs, NULL) != RC_OK)
        return err_set(err, RC_CORRUPT, "the member's %s is missing or damaged: use another member",
                       ca_names[role].trusted);
    enum rc rc = RC_OK;
    for (size_t i = certs.n; i-- > 0 && rc == RC_OK;) { /* the newest is first */
        AUTO(pki_template_fini) struct pki_template t = {0};
        AUTO(buf_fini) struct buf one = {0};
        pki_cert_write(certs.v[i], &one);
        rc = pki_cert_template(certs.v[i], &t, err);
        struct event e = {.kind = EVENT_CA,
                          .ca = next_id(ca, role),
                          .until_s = t.life.to_s,
                          .cert = arena_string(&ca->arena, buf_slice(&one))};
        rc = rc == RC_OK ? ca_log_event(ca, &e, err) : rc;
    }
    return rc;
}

enum rc lost_ca_open(struct ca_dir *ca, const char *dir, const struct ca_remains *from,
                     struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    const char *bundle = from->copy.bundle.pem ? from->copy.bundle.pem : from->pin.pem;
    struct cluster_file cluster = {
        .id = from->cluster, .endpoints = from->endpoints, .founded = true};
    AUTO(pki_template_fini) struct pki_template t = {0};
    (void)!issue_read_template(&(struct issued){.cert = arena_string(&arena, from->issuer)}, &t);
    for (size_t i = 0; i < t.names.n; i++)
        texts_add(&cluster.names, &arena, t.names.v[i].text);
    enum rc rc = atomic_file_write(arena_printf(&arena, "%s/record", dir), from->copy.record,
                                   ATOMIC_FILE_SECRET, err);
    if (rc == RC_OK && bundle) /* the new bundle continues its numbers */
        rc = atomic_file_write(arena_printf(&arena, "%s/" TRUST_FILE, dir), slice_str(bundle),
                               ATOMIC_FILE_PUBLIC, err);
    if (rc == RC_OK)
        rc = ca_open(ca, dir, CHAIN_LOG_CREATE, calls_now_s(), err);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT && rc == RC_OK && !from->copy.bundle.pem; r++)
        rc = record_cas(ca, r, from->cas[r], err);
    struct machines list = machines_list(ca, &arena);
    for (size_t i = 0; i < list.n && rc == RC_OK; i++) {
        list.v[i].adopted = true;
        rc = list.v[i].revoked ? RC_OK : machine_update(ca, &list.v[i], err);
    }
    return rc == RC_OK ? cluster_file_write(ca, &cluster, err) : rc;
}

static enum rc mark_lost(struct ca_dir *ca, const struct ca *old, struct texts crls,
                         struct err *err)
{
    struct event e = {.kind = EVENT_CRL, .ca = old->id, .cert = ""};
    for (size_t i = 0; i < crls.n; i++) {
        struct pki_crl crl;
        if (!pki_crl_read_signed(slice_str(crls.v[i]), old->chain.v[0], &ca->arena, &crl) ||
            crl.number <= e.number)
            continue;
        e.cert = crls.v[i];
        e.number = crl.number;
        e.until_s = crl.life.to_s;
    }
    enum rc rc = atomic_file_make_dir(arena_printf(&ca->arena, "%s/ca/%s", ca->dir, old->id), err);
    return rc == RC_OK && !old->retired && !old->last_crl ? ca_log_event(ca, &e, err) : rc;
}

/* Servers find a CA by its name, and the names of all earlier CAs may not be known. */
enum rc lost_ca_replace(struct ca_dir *ca, const struct ca_remains *from,
                        const struct recovery_key *key, const char *passphrase, struct err *err)
{
    enum rc rc = RC_OK;
    uint32_t unique;
    os_random(&unique, sizeof(unique));
    for (size_t i = 0; i < ca->cas_n && rc == RC_OK; i++)
        rc = mark_lost(ca, &ca->cas[i], from->crls, err);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT && rc == RC_OK; r++) {
        const char *name =
            arena_printf(&ca->arena, "moat %s-%08x", r == CA_ROLE_TLS ? "CA" : "members", unique);
        rc = ca_add(ca, &(struct new_ca){next_id(ca, r), name, r, EVENT_CA, passphrase}, err);
    }
    /* Doctor reports a rotation in this phase until the operator continues it. */
    const char *rotation = arena_printf(&ca->arena, "{\"phase\":\"%s\",\"grace\":%ld}",
                                        rotation_phases[ROTATION_PREPARE], ROTATION_GRACE_S);
    if (rc == RC_OK)
        rc = atomic_file_write(arena_printf(&ca->arena, "%s/" ROTATION_FILE, ca->dir),
                               slice_str(rotation), ATOMIC_FILE_PUBLIC, err);
    return rc == RC_OK ? custody_sign(ca, key, CUSTODY_NEW_KEY, err) : rc;
}

bool lost_ca_is_recorded(const char *dir)
{
    CA_OWNER_SCOPE(dir);
    AUTO(ca_close) struct ca_dir ca;
    return ca_open(&ca, dir, CHAIN_LOG_READ, 0, NULL) == RC_OK && ca.cas_n > CA_ROLE_COUNT &&
           ca.cas[ca.cas_n - CA_ROLE_COUNT - 1].last_crl;
}
