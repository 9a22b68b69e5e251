#include "setup/authority/restore_ca.h"

#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/text/outbound.h"
#include "core/x509/crl.h"
#include "core/x509/member.h"
#include "etcd/client/calls.h"
#include "pki/ca/machines.h"
#include "pki/ca/owner.h"
#include "setup/authority/authority.h"
#include "setup/authority/cluster_file.h"
#include "setup/authority/forwarding.h"
#include "setup/authority/issuers.h"
#include "setup/authority/trust_update.h"
#include "setup/connect/connection.h"
#include "setup/mailbox/identity.h"

#include <unistd.h>

#define PROBE_MS 3000u

/* ---- Checks ---- */

enum rc restore_ca_check_key(const struct restore_ca *r, const struct trust_bundle *b,
                             struct err *err)
{
    return r->key->path ? trust_check_key(b, r->key, err)
                        : err_set(err, r->no_key.rc, "%s", r->no_key.text);
}

/* A record that has lines of its own is never replaced, because they may be revocations. */
enum rc restore_ca_choose(struct restore_ca *r, struct err *err)
{
    CA_OWNER_SCOPE(r->dir);
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf own = {0};
    const char *path = arena_printf(&arena, "%s/record", r->dir);
    const struct sealed_copy *c = &r->from.copy;
    struct trust_bundle pin;
    enum rc rc = trust_read(r->dir, &arena, &pin, err);
    if (rc == RC_OK && access(path, F_OK) == 0)
        rc = atomic_file_read_large(path, CHAIN_LOG_BYTES_MAX, &own, err);
    r->unpacks = c->bundle.pem && (own.n == 0 || slice_has_prefix(c->record, buf_slice(&own))) &&
                 pin.number <= c->bundle.number;
    if (rc != RC_OK || r->unpacks)
        return rc;
    if (pin.number < c->bundle.number || pin.generation < c->bundle.generation)
        return err_set(err, RC_FOREIGN,
                       "the CA in %s is superseded, or belongs to another cluster: move that "
                       "directory away, or choose "
                       "another one with --ca-dir",
                       r->dir);
    return pin.pem ? restore_ca_check_key(r, &pin, err) : RC_OK;
}

/* Without a sealed copy, only the published CRLs connect a directory with the backup. */
static bool has_signed_last_crl(const struct restore_ca *r, struct ca_dir *ca, enum ca_role role)
{
    struct slice last = {0};
    struct pki_crl crl;
    for (struct slice rest = buf_slice(&r->from.crls[role]); rest.n > 0;)
        last = slice_take_until(&rest, '\0');
    for (size_t i = 0; i < ca->cas_n; i++)
        if (pki_crl_read_signed(last, ca->cas[i].chain.v[0], &ca->arena, &crl))
            return true;
    return last.n == 0;
}

/* The attendant's key is not sealed. This one exists only in memory, so it is not recorded. */
static enum rc make_identity(struct ca_dir *ca, const struct route *route, struct identity *out,
                             struct identity *ssh, struct err *err)
{
    AUTO(buf_fini) struct buf cert_pem = {0};
    AUTO(secret_buf_fini) struct buf key_pem = {0};
    AUTO(buf_fini) struct buf servers = {0};
    const struct ca *by = ca_signer(ca, CA_ROLE_TLS);
    const struct pki_issuer issuer = {by->chain.v[0], by->key};
    struct pki_template t = {.usages = TO(PKI_DIGITAL_SIGNATURE) | TO(PKI_CLIENT_AUTH),
                             .life = {by->added_s - CA_BACKDATE_S, by->until_s}};
    struct pki_key *key = NULL;
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT(AUTHORITY_USER));
    enum rc rc = pki_key_new(PKI_ECDSA, 256, &key, err);
    if (rc == RC_OK)
        rc = pki_cert_issue_pem(&t, key, &issuer, &(struct pki_serial){0}, &cert_pem, err);
    if (rc == RC_OK) {
        pki_key_write(key, &key_pem);
        ca_append_servers(ca, &servers);
        rc = identity_open(
            out, (struct slice[]){buf_slice(&cert_pem), buf_slice(&key_pem), buf_slice(&servers)},
            err);
    }
    if (rc == RC_OK && route->active) {
        AUTO(buf_fini) struct buf blob = {0};
        const struct issued own = {.name = AUTHORITY_USER,
                                   .ca = by->id,
                                   .cert = arena_string(&ca->arena, buf_slice(&cert_pem)),
                                   .until_s = by->until_s};
        forwarding_certify(ca, &own, &blob);
        rc = identity_set_ssh(ssh, buf_slice(&blob), buf_slice(&key_pem),
                              route_hosts_text(route, &ca->arena), err);
    }
    pki_key_free(key);
    pki_template_fini(&t);
    return rc;
}

/* A call would try a closed port again until it times out, so wait for the connection first. */
static enum rc check_no_leader(const struct identity *id, const struct identity *ssh,
                               const char *url, struct err *err)
{
    AUTO(connect_close) struct connection link = {0};
    const struct slice endpoint = slice_str(url);
    const uint64_t until_ns = blocking_deadline(PROBE_MS);
    struct connect_settings to = {&endpoint, 1, identity_options(id), .timeout_ms = PROBE_MS};
    struct pb_status_response status = {0};
    to.tls.ignore_dates = true;
    if (ssh->n > 0)
        to.ssh = (struct bastion_options){.url = identity_ssh_url(ssh), .unattended = true};
    enum rc rc = connect_open(&link, &to, err);
    if (rc != RC_OK)
        return rc;
    while ((rc = client_ready(link.calls.client, METHOD_STATUS)) == RC_AGAIN &&
           link.calls.lost.rc == RC_OK && blocking_now_ns() < until_ns)
        (void)blocking_loop_wait(&link.loop, until_ns, -1);
    if (rc == RC_OK)
        rc = calls_run(&link.calls, METHOD_STATUS, &(struct pb_status_request){0}, &status);
    if (rc != RC_PERMISSION && status.leader == 0)
        return RC_OK;
    return err_set(
        err, RC_EXISTS,
        "the former cluster still answers at %s%s, so a restore would split its clients. Run `moat "
        "leave --force` on its members, or add --new-ca for a test copy",
        url, status.leader ? " and has a leader" : "");
}

static bool has_outbound_member(const struct ca_dir *ca)
{
    for (size_t i = 0; i < ca->issued.n; i++) {
        AUTO(pki_template_fini) struct pki_template t = {0};
        AUTO(pki_list_fini) struct pki_list hosts = {0};
        if (issuers_read(ca, &ca->issued.v[i], &t))
            pki_member_hosts(&t, &hosts);
        for (size_t k = 0; k < hosts.n; k++)
            if (outbound_is_host(slice_str(hosts.v[k].text)))
                return true;
    }
    return false;
}

enum rc restore_ca_check(struct restore_ca *r, const char *dir, struct arena *arena,
                         struct err *err)
{
    CA_OWNER_SCOPE(dir);
    AUTO(ca_close) struct ca_dir ca;
    AUTO(identity_close) struct identity id = {0};
    AUTO(identity_close) struct identity ssh = {0};
    struct cluster_file f;
    char now[EVENT_TIME_LEN + 1];
    enum rc rc = ca_open(&ca, dir, CHAIN_LOG_READ, calls_now_s(), err);
    if (rc == RC_OK)
        rc = recovery_input_check(&r->from, &ca, err);
    if (rc == RC_OK)
        rc = ca_unlock(&ca, r->passphrase, err);
    if (rc == RC_OK)
        rc = cluster_file_read(dir, arena, &f, err);
    if (rc != RC_OK)
        return rc;
    for (enum ca_role role = 0; role < CA_ROLE_COUNT && !r->from.copy.bundle.pem; role++)
        if (!has_signed_last_crl(r, &ca, role))
            return err_set(
                err, RC_FOREIGN,
                "the CA in %s has not signed the backup's revocation lists, so it belongs to "
                "another cluster or is older than a rotation: name the right copy with --ca-dir",
                dir);
    const struct ca *signer = ca_signer(&ca, CA_ROLE_TLS);
    event_time(ca.now_s, now);
    if (ca.now_s < signer->added_s - CA_BACKDATE_S || ca.now_s >= signer->until_s)
        return err_set(err, RC_INVALID,
                       "the cluster's CA is not valid at %s: correct this machine's clock, or add "
                       "--new-ca if the CA has expired",
                       now);
    r->from.cluster = f.id;
    r->clock_doubt = recovery_input_doubt_clock(&ca);
    const struct route route = recovery_input_find_route(&r->from, &ca);
    r->over_ssh = route.active;
    r->had_outbound = has_outbound_member(&ca);
    rc = make_identity(&ca, &route, &id, &ssh, err);
    for (size_t i = 0; i < f.endpoints.n && rc == RC_OK; i++)
        rc = check_no_leader(&id, &ssh, f.endpoints.v[i], err);
    return rc;
}

/* ---- Taking over ---- */

enum rc restore_ca_take_over(const struct restore_ca *r, const char *name, const char *client_url,
                             struct err *err)
{
    CA_OWNER_SCOPE(r->dir);
    AUTO(ca_close) struct ca_dir ca = {.record.fd = -1};
    struct cluster_file f = {0};
    enum rc rc = r->unpacks ? sealed_unpack(&r->from.copy, r->key, r->dir, err) : RC_OK;
    if (rc == RC_OK)
        rc = ca_open(&ca, r->dir, CHAIN_LOG_WRITE, calls_now_s(), err);
    if (rc == RC_OK)
        rc = ca_unlock(&ca, r->passphrase, err);
    if (rc == RC_OK)
        rc = recovery_input_merge(&r->from, &ca, err);
    const struct machines all = machines_list(&ca, &ca.arena);
    for (size_t i = 0; i < all.n && rc == RC_OK; i++)
        if (*all.v[i].member)
            rc = machine_revoke(&ca, &all.v[i], &(size_t){0}, err);
    if (rc == RC_OK)
        rc = cluster_file_read(r->dir, &ca.arena, &f, err);
    f.first = name;
    f.endpoints = (struct texts){&client_url, 1};
    f.founded = false;
    if (rc == RC_OK)
        rc = cluster_file_write(&ca, &f, err);
    const unsigned flags = TRUST_UPDATE_LEAP | (r->is_snapshot ? TRUST_UPDATE_SNAPSHOT : 0);
    return rc == RC_OK ? trust_update_take_over(&ca, r->key, flags, err) : rc;
}
