#include "setup/authority/lost_ca.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/random.h"
#include "core/x509/crl.h"
#include "etcd/client/calls.h"
#include "pki/ca/create.h"
#include "pki/ca/issue.h"
#include "pki/ca/machines.h"
#include "pki/ca/owner.h"
#include "setup/authority/cluster_file.h"
#include "setup/authority/rotation_file.h"

static const char *next_id(struct ca_dir *ca, enum ca_role role)
{
    for (unsigned number = 1;; number++) {
        const char *id = arena_printf(&ca->arena, "%s-%u", ca_names[role].id, number);
        if (!ca_issuer_of(ca, &(struct issued){.ca = id}))
            return id;
    }
}

static enum rc record_cas(struct ca_dir *ca, enum ca_role role, struct slice pem, struct err *err)
{
    AUTO(pki_chain_fini) struct pki_chain certs = {0};
    if (pki_chain_read(pem, &certs, NULL) != RC_OK)
        return err_set(err, RC_CORRUPT, "the member's %s is missing or damaged: use another member",
                       ca_names[role].trusted);
    enum rc rc = RC_OK;
    for (size_t i = certs.n; i-- > 0 && rc == RC_OK;) { /* the newest is first */
        AUTO(buf_fini) struct buf one = {0};
        pki_cert_write(certs.v[i], &one);
        struct event e = {.kind = EVENT_CA,
                          .ca = next_id(ca, role),
                          .until_s = pki_cert_not_after_s(certs.v[i]),
                          .cert = arena_string(&ca->arena, buf_slice(&one))};
        rc = ca_log_event(ca, &e, err);
    }
    return rc;
}

static enum rc write_file(const char *dir, const char *name, struct slice text, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    return atomic_file_write(path, text, ATOMIC_FILE_SECRET, err);
}

enum rc lost_ca_open(struct ca_dir *ca, const char *dir, const struct recovery_input *from,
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
    const char *strict = arena_printf(&arena, "%sremote-requests: false\n", rules_initial);
    enum rc rc = write_file(dir, "record", from->copy.record, err);
    if (rc == RC_OK && bundle) /* the new bundle continues its numbers */
        rc = write_file(dir, TRUST_FILE, slice_str(bundle), err);
    if (rc == RC_OK && from->copy.head.local_only)
        rc = write_file(dir, "policy.yaml", slice_str(strict), err);
    if (rc == RC_OK)
        rc = ca_open(ca, dir, CHAIN_LOG_CREATE, calls_now_s(), err);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT && rc == RC_OK && from->copy.record.n == 0; r++)
        rc = record_cas(ca, r, from->cas[r], err);
    return rc == RC_OK ? cluster_file_write(ca, &cluster, err) : rc;
}

static enum rc mark_lost(struct ca_dir *ca, const struct ca *old, struct slice crls,
                         struct err *err)
{
    struct event e = {.kind = EVENT_CRL, .ca = old->id, .cert = ""};
    while (crls.n > 0) {
        const struct slice pem = slice_take_until(&crls, '\0');
        struct pki_crl crl;
        if (!pki_crl_read_signed(pem, old->chain.v[0], &ca->arena, &crl) || crl.number <= e.number)
            continue;
        e.cert = (const char *)pem.p;
        e.number = crl.number;
        e.until_s = crl.life.to_s;
    }
    enum rc rc = atomic_file_make_dir(arena_printf(&ca->arena, "%s/ca/%s", ca->dir, old->id), err);
    return rc == RC_OK && !old->retired && !old->last_crl ? ca_log_event(ca, &e, err) : rc;
}

/* Servers find a CA by its name, and the names of all earlier CAs may not be known. */
enum rc lost_ca_replace(struct ca_dir *ca, const struct recovery_input *from,
                        const char *passphrase, struct err *err)
{
    const struct machines list = machines_list(ca, &ca->arena);
    enum rc rc = RC_OK;
    uint32_t unique;
    os_random(&unique, sizeof(unique));
    for (size_t i = 0; i < list.n && rc == RC_OK; i++) {
        list.v[i].adopted = true;
        rc = list.v[i].revoked ? RC_OK : machine_update(ca, &list.v[i], err);
    }
    for (size_t i = 0; i < ca->cas_n && rc == RC_OK; i++)
        rc = mark_lost(ca, &ca->cas[i], buf_slice(&from->crls[ca->cas[i].role]), err);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT && rc == RC_OK; r++) {
        const char *name =
            arena_printf(&ca->arena, "moat %s-%08x", r == CA_ROLE_TLS ? "CA" : "members", unique);
        rc = ca_add(ca, &(struct new_ca){next_id(ca, r), name, r, EVENT_CA, passphrase}, err);
    }
    /* Doctor reports a rotation in this phase until the operator continues it. */
    const char *rotation = arena_printf(&ca->arena, "{\"phase\":\"%s\",\"grace\":%ld}",
                                        rotation_phases[ROTATION_PREPARE], ROTATION_GRACE_S);
    return rc == RC_OK ? write_file(ca->dir, ROTATION_FILE, slice_str(rotation), err) : rc;
}

bool lost_ca_is_recorded(const char *dir)
{
    CA_OWNER_SCOPE(dir);
    AUTO(ca_close) struct ca_dir ca;
    return ca_open(&ca, dir, CHAIN_LOG_READ, 0, NULL) == RC_OK && ca.cas_n > CA_ROLE_COUNT &&
           ca.cas[ca.cas_n - CA_ROLE_COUNT - 1].last_crl;
}
