#include "setup/invite/refound.h"

#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/x509/crl.h"
#include "pki/ca/merge.h"
#include "pki/ca/revoke.h"
#include "setup/invite/inner.h"

#define PROBE_MS        3000u
#define REPLACED_RECORD "record.replaced" /* the records that a sealed copy has replaced */

/* A missing file is empty. */
static enum rc read_record(const char *path, struct buf *out, struct err *err)
{
    struct err why = {0};
    enum rc rc = atomic_file_read_large(path, CHAIN_LOG_BYTES_MAX, out, &why);
    return rc == RC_OK || rc == RC_NOT_FOUND ? RC_OK : err_set(err, rc, "%s", why.text);
}

/* ---- Checks ---- */

enum rc refound_check_key(const struct refound *r, const struct trust_bundle *b, struct err *err)
{
    return r->key->path ? trust_check_key(b, r->key, err)
                        : err_set(err, r->no_key.rc, "%s", r->no_key.text);
}

enum rc refound_choose(const struct refound *r, bool *unpacks, struct err *err)
{
    CA_OWNER_SCOPE(r->dir);
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf text = {0};
    const struct sealed_copy *c = &r->copy;
    struct trust_bundle pin;
    enum rc rc = trust_read(r->dir, &arena, &pin, err);
    if (rc == RC_OK)
        rc = read_record(arena_printf(&arena, "%s/record", r->dir), &text, err);
    if (rc != RC_OK)
        return rc;
    const struct slice own = buf_slice(&text);
    bool is_ahead = own.n > c->record.n && slice_has_prefix(own, c->record) && pin.pem &&
                    pin.generation >= c->bundle.generation;
    *unpacks = c->bundle.pem && !is_ahead && pin.number <= c->bundle.number;
    if (c->bundle.pem && own.n > 0 && !slice_has_prefix(c->record, slice_before(own, '\n')))
        return err_set(err, RC_FOREIGN,
                       "%s holds the CA of another cluster: move that directory away, or choose "
                       "another one with --ca-dir",
                       r->dir);
    return !*unpacks && pin.pem ? refound_check_key(r, &pin, err) : RC_OK;
}

/* Without a sealed copy, only the published CRLs connect a directory with the backup. */
static bool has_signed_last_crl(const struct refound *r, struct ca_dir *ca, enum ca_role role)
{
    const struct texts *crls = &r->crls[role];
    struct pki_crl crl;
    for (size_t i = 0; i < ca->cas_n && crls->n > 0; i++)
        if (pki_crl_read_signed(slice_str(crls->v[crls->n - 1]), ca->cas[i].chain.v[0], &ca->arena,
                                &crl))
            return true;
    return crls->n == 0;
}

/* The attendant's key is not sealed. This one exists only in memory, so it is not recorded. */
static enum rc make_identity(struct ca_dir *ca, struct identity *out, struct err *err)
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
    pki_key_free(key);
    pki_template_fini(&t);
    return rc;
}

static void note_refusal(void *refused, const char *sentence)
{
    (void)sentence;
    *(bool *)refused = true;
}

static enum rc check_no_leader(const struct identity *id, const char *url, struct err *err)
{
    AUTO(blocking_loop_fini) struct blocking_loop loop = {0};
    struct tls_options files = identity_options(id);
    const struct slice endpoint = slice_str(url);
    struct pb_status_response status = {0};
    bool refused = false;
    files.ignore_dates = true;
    if (blocking_loop_init(&loop, err) != RC_OK)
        return RC_IO;
    const struct client_options opt = {.endpoints = &endpoint,
                                       .endpoints_n = 1,
                                       .tls = client_tls_new(&files, err),
                                       .trouble = note_refusal,
                                       .arg = &refused};
    if (!opt.tls)
        return RC_INVALID;
    AUTO(calls_fini) struct calls c = {.client = client_new(&loop, &opt), .timeout_ms = PROBE_MS};
    const uint64_t until_ns = blocking_deadline(PROBE_MS);
    enum rc rc;
    while ((rc = client_ready(c.client, METHOD_STATUS)) == RC_AGAIN && !refused &&
           blocking_now_ns() < until_ns)
        (void)blocking_loop_wait(&loop, until_ns, -1);
    if (rc == RC_OK)
        rc = calls_run(&c, METHOD_STATUS, &(struct pb_status_request){0}, &status);
    client_free(c.client);
    if (rc != RC_PERMISSION && status.leader == 0)
        return RC_OK;
    return err_set(
        err, RC_EXISTS,
        "the former cluster still answers at %s%s, so a restore would split its clients. Run `moat "
        "leave --force` on its members, or add --new-ca for a test copy",
        url, status.leader ? " and has a leader" : "");
}

enum rc refound_check(struct refound *r, const char *dir, struct arena *arena, struct err *err)
{
    CA_OWNER_SCOPE(dir);
    AUTO(ca_close) struct ca_dir ca;
    struct cluster_file f;
    char now[EVENT_TIME_LEN + 1];
    enum rc rc = ca_open(&ca, dir, CHAIN_LOG_READ, calls_now_s(), err);
    if (rc == RC_OK)
        rc = ca_unlock(&ca, r->passphrase, err);
    if (rc == RC_OK)
        rc = cluster_file_read(dir, arena, &f, err);
    if (rc != RC_OK)
        return rc;
    for (enum ca_role role = 0; role < CA_ROLE_COUNT && !r->copy.bundle.pem; role++)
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
    r->former.cluster = f.id;
    r->former.endpoints = f.endpoints;
    return make_identity(&ca, &r->former.identity, err);
}

enum rc refound_probe(const struct refound *r, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; i < r->former.endpoints.n && rc == RC_OK; i++)
        rc = check_no_leader(&r->former.identity, r->former.endpoints.v[i], err);
    return rc;
}

/* ---- Taking over ---- */

/* Unpack the copy if it is newer, and return the replaced records, which may revoke more. */
static enum rc unpack(const struct refound *r, struct buf *replaced, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf own = {0};
    const char *path = arena_printf(&arena, "%s/" REPLACED_RECORD, r->dir);
    bool unpacks = false;
    enum rc rc = refound_choose(r, &unpacks, err);
    if (rc == RC_OK)
        rc = read_record(path, replaced, err);
    if (rc != RC_OK || !unpacks)
        return rc;
    rc = read_record(arena_printf(&arena, "%s/record", r->dir), &own, err);
    if (rc == RC_OK && !slice_has_prefix(r->copy.record, buf_slice(&own))) {
        buf_append_slice(replaced, buf_slice(&own));
        rc = atomic_file_write(path, buf_slice(replaced), ATOMIC_FILE_SECRET, err);
    }
    return rc == RC_OK ? sealed_unpack(&r->copy, r->key, r->dir, err) : rc;
}

static enum rc revoke_members(const struct refound *r, struct ca_dir *ca, struct slice replaced,
                              struct err *err)
{
    struct merge m = {.ca = ca, .write = true, .err = err};
    size_t count = 0;
    (void)merge_record(&m, replaced, AUTHORITY_USER);
    (void)merge_record(&m, r->copy.record, AUTHORITY_USER);
    for (struct slice rest = buf_slice(&r->certs); rest.n > 0;) {
        const struct slice name = slice_take_until(&rest, '\0');
        merge_certificates(&m, name, slice_take_until(&rest, '\0'));
    }
    for (enum ca_role role = 0; role < CA_ROLE_COUNT; role++)
        for (size_t i = 0; i < r->crls[role].n; i++)
            merge_crl(&m, role, slice_str(r->crls[role].v[i]));
    const struct machines all = machines_list(ca, &ca->arena);
    for (size_t i = 0; i < all.n && m.rc == RC_OK; i++)
        if (*all.v[i].member)
            m.rc = machine_revoke(ca, &all.v[i], &count, err);
    return m.rc;
}

enum rc refound_take_over(const struct refound *r, const char *name, const char *client_url,
                          struct err *err)
{
    CA_OWNER_SCOPE(r->dir);
    AUTO(buf_fini) struct buf replaced = {0};
    AUTO(ca_close) struct ca_dir ca = {.record.fd = -1};
    struct cluster_file f = {0};
    enum rc rc = unpack(r, &replaced, err);
    if (rc == RC_OK)
        rc = ca_open(&ca, r->dir, CHAIN_LOG_WRITE, calls_now_s(), err);
    if (rc == RC_OK)
        rc = ca_unlock(&ca, r->passphrase, err);
    if (rc == RC_OK)
        rc = revoke_members(r, &ca, buf_slice(&replaced), err);
    if (rc == RC_OK)
        rc = custody_sign(&ca, r->key, CUSTODY_CLAIM | CUSTODY_LEAP, err);
    if (rc == RC_OK)
        rc = custody_take_over(&ca, r->key, err);
    if (rc == RC_OK)
        rc = cluster_file_read(r->dir, &ca.arena, &f, err);
    f.first = name;
    f.endpoints = (struct texts){&client_url, 1};
    f.founded = false;
    if (rc == RC_OK)
        rc = cluster_file_write(&ca, &f, err);
    return rc == RC_OK ? ca_finish(&ca, err) : rc;
}
