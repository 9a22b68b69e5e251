#include "pki/ca/ca.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

char *ca_path(const struct ca_dir *a, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *rest = mem_vprintf(fmt, args);
    va_end(args);
    return mem_printf("%s/%s", a->dir, rest);
}

/* ---- Applying recorded events to the state in memory ---- */

const struct ca_names ca_names[CA_ROLE_COUNT] = {
    [CA_ROLE_TLS] = {"tls", "ca.pem", "crl.pem", "crl.der"},
    [CA_ROLE_MEMBERS] = {"members", "members.pem", "members-crl.pem", NULL}};

const char *const ca_ssh_ids[SSH_CERT_KINDS] = {
    "", [SSH_CERT_USER] = "ssh-user-1", [SSH_CERT_HOST] = "ssh-host-1"};

/* A CA's ID consists of its role and a number, as in "members-1". */
static enum ca_role role_of(const char *id)
{
    return strncmp(id, "members-", 8) == 0 ? CA_ROLE_MEMBERS : CA_ROLE_TLS;
}

static struct ca *find_ca(const struct ca_dir *a, const char *id)
{
    for (size_t i = 0; i < a->cas_n; i++)
        if (strcmp(a->cas[i].id, id) == 0)
            return &a->cas[i];
    return NULL;
}

static bool is_trusted_alone(const struct event *e)
{
    return e->trust && strcmp(e->trust, "self") == 0;
}

static enum rc add_ca(struct ca_dir *a, const struct event *e, struct err *err)
{
    struct ca ca = {.id = e->ca,
                    .role = role_of(e->ca),
                    .pem = e->cert,
                    .added_s = e->at_s,
                    .until_s = e->until_s,
                    .alone = is_trusted_alone(e),
                    .signs = e->kind == EVENT_CA};
    enum rc rc = pki_chain_read(slice_str(e->cert ? e->cert : ""), &ca.chain, err);
    if (rc != RC_OK)
        return rc;
    pki_chain_write_intermediates(&ca.chain, &ca.intermediates);
    a->cas = mem_realloc(a->cas, (a->cas_n + 1) * sizeof(*a->cas));
    a->cas[a->cas_n++] = ca;
    return RC_OK;
}

static struct issued *add_issued(struct issued_list *list, const struct event *e)
{
    if (list->n % 64 == 0)
        list->v = mem_realloc(list->v, (list->n + 64) * sizeof(*list->v));
    list->v[list->n] = (struct issued){.name = e->name,
                                       .profile = e->profile,
                                       .ca = e->ca,
                                       .serial = e->serial,
                                       .cert = e->cert,
                                       .at_s = e->at_s,
                                       .until_s = e->until_s,
                                       .order = list->n};
    return &list->v[list->n++];
}

static enum rc take_issued(struct ca_dir *a, struct issued_list *list, const struct event *e,
                           struct err *err)
{
    struct issued *is = NULL;
    if (!e->serial || (e->kind == EVENT_ISSUE && !(e->name && e->profile && e->cert)))
        return err_set(err, RC_CORRUPT,
                       "this line of the CA's record file does not identify a certificate");
    for (size_t i = 0; i < list->n && e->kind == EVENT_REVOKE && !is; i++)
        if (strcmp(list->v[i].serial, e->serial) == 0 && strcmp(list->v[i].ca, e->ca) == 0)
            is = &list->v[i];
    /* The revoked certificate may be missing from the record file, if an imported CA issued it
     * before the import. In that case, add an entry for it now. */
    if (!is && e->kind == EVENT_REVOKE)
        is = add_issued(list,
                        &(struct event){.ca = e->ca, .serial = e->serial, .until_s = e->until_s});
    if (is)
        is->revoked_s = e->at_s;
    else
        is = add_issued(list, e);
    if (list == &a->issued)
        ca_key_apply(a, e, is);
    return RC_OK;
}

static enum rc apply_ssh(struct ca_dir *a, enum ssh_cert_kind kind, const struct event *e,
                         struct err *err)
{
    if (e->kind == EVENT_CA && e->cert && !a->ssh_cas[kind]) {
        a->ssh_cas[kind] = e->cert;
        return RC_OK;
    }
    return a->ssh_cas[kind] && (e->kind == EVENT_ISSUE || e->kind == EVENT_REVOKE)
               ? take_issued(a, &a->ssh, e, err)
               : err_set(err, RC_CORRUPT,
                         "this line of the CA's record file is not valid for the CA %s", e->ca);
}

static enum rc apply(struct ca_dir *a, const struct event *e, struct err *err)
{
    for (enum ssh_cert_kind k = SSH_CERT_USER; k < SSH_CERT_KINDS; k++)
        if (strcmp(e->ca, ca_ssh_ids[k]) == 0)
            return apply_ssh(a, k, e, err);
    if (e->kind == EVENT_CA && e->key) {
        ca_key_apply(a, e, NULL);
        return RC_OK;
    }
    struct ca *ca = find_ca(a, e->ca);
    if (!ca && (e->kind == EVENT_CA || e->kind == EVENT_TRUST))
        return add_ca(a, e, err);
    if (!ca)
        return err_set(err, RC_CORRUPT,
                       "this line of the CA's record file refers to the unknown CA %s", e->ca);
    if (e->kind == EVENT_CA || e->kind == EVENT_TRUST || e->kind == EVENT_RETIRE) {
        ca->signs = ca->signs || e->kind == EVENT_CA;
        ca->alone = is_trusted_alone(e);
        ca->retired = e->kind == EVENT_RETIRE;
        ca->retired_s = ca->retired ? e->at_s : 0;
        /* The current signing CA also lists the revocations of the other CAs of its role (clients
         * or members) in its CRL. So a CA that starts to sign needs a new CRL. */
        ca->crl_outdated = e->kind == EVENT_CA;
        return RC_OK;
    }
    if (e->kind == EVENT_CRL) {
        ca->crl_outdated = false;
        ca->crl_number = e->number;
        ca->crl_until_s = e->until_s;
        ca->last_crl = e->cert ? e->cert : ca->last_crl;
        return RC_OK;
    }
    enum rc rc = take_issued(a, &a->issued, e, err);
    struct ca *signer = ca_signer(a, ca->role);
    if (rc == RC_OK && e->kind == EVENT_REVOKE && signer && !ca->retired) {
        ca->crl_outdated = !ca->last_crl;
        signer->crl_outdated = true;
    }
    return rc;
}

static enum rc take_line(void *arg, struct slice json, struct err *err)
{
    struct ca_dir *a = arg;
    struct event e;
    enum rc rc = event_read(json, &a->arena, &e, err);
    return rc == RC_OK ? apply(a, &e, err) : rc;
}

static int by_name(const void *a, const void *b)
{
    const struct issued *x = a;
    const struct issued *y = b;
    int c = strcmp(x->name ? x->name : "", y->name ? y->name : "");
    return c ? c : (x->order > y->order) - (x->order < y->order);
}

static void sort(struct issued_list *list)
{
    if (list->n > 0)
        qsort(list->v, list->n, sizeof(*list->v), by_name);
    for (size_t i = 0; i < list->n; i++)
        list->v[i].replaced =
            i + 1 < list->n && list->v[i].name && strcmp(list->v[i].name, list->v[i + 1].name) == 0;
}

enum rc ca_log_event(struct ca_dir *a, struct event *e, struct err *err)
{
    AUTO(buf_fini) struct buf json = {0};
    e->at_s = a->now_s;
    event_write(e, &json);
    enum rc rc = chain_log_append(&a->record, buf_slice(&json), err);
    if (rc == RC_OK)
        rc = take_line(a, buf_slice(&json), err);
    sort(&a->issued);
    sort(&a->ssh);
    return rc;
}

/* ---- Looking up certificates and CAs ---- */

const struct issued *issued_find(const struct issued_list *list, const char *name)
{
    const struct issued *found = NULL;
    for (size_t i = 0; i < list->n; i++)
        if (list->v[i].name && strcmp(list->v[i].name, name) == 0)
            found = &list->v[i];
    return found;
}

const struct issued *ca_find(const struct ca_dir *a, const char *name)
{
    return issued_find(&a->issued, name);
}

const struct issued *ca_renewable(const struct ca_dir *a, const struct issued *newest)
{
    const struct issued *i = newest;
    for (; i && i->key && (i->key->revoked || ca_key_is_unconfirmed(a, i->key)); i--)
        if (i == a->issued.v || !i[-1].replaced)
            return newest;
    return i;
}

struct pki_key *issued_key(const struct issued *i)
{
    struct pki_cert *cert = NULL;
    if (!i->cert || pki_cert_read(slice_str(i->cert), &cert, NULL) != RC_OK)
        return NULL;
    struct pki_key *key = pki_cert_key(cert);
    pki_cert_free(cert);
    return key;
}

bool issued_has_key(const struct issued *i, const struct pki_key *key)
{
    struct pki_key *own = issued_key(i);
    bool same = own && pki_key_same(own, key);
    pki_key_free(own);
    return same;
}

const struct issued *ca_find_for_key(const struct ca_dir *a, const char *name,
                                     const struct pki_key *key)
{
    const struct ca_key *known = ca_key_of(a, key);
    for (size_t i = a->issued.n; i-- > 0;) {
        const struct issued *is = &a->issued.v[i];
        if (is->name && strcmp(is->name, name) == 0 &&
            (is->key ? is->key == known : issued_has_key(is, key)))
            return is;
    }
    return NULL;
}

bool ca_is_valid(const struct ca_dir *a, const struct issued *i)
{
    return i && !i->revoked_s && i->until_s > a->now_s;
}

const struct ca *ca_issuer_of(const struct ca_dir *a, const struct issued *i)
{
    return find_ca(a, i->ca);
}

struct ca *ca_signer(const struct ca_dir *a, enum ca_role role)
{
    struct ca *found = NULL;
    for (size_t i = 0; i < a->cas_n; i++)
        if (a->cas[i].role == role && a->cas[i].signs && !a->cas[i].retired)
            found = &a->cas[i];
    return found;
}

/* ---- Opening and closing ---- */

static enum rc read_policy(struct ca_dir *a, bool make, struct err *err)
{
    AUTO(mem_free_at) char *path = ca_path(a, "policy.yaml");
    AUTO(buf_fini) struct buf text = {0};
    enum rc rc = RC_OK;
    if (make && access(path, F_OK) != 0)
        rc = atomic_file_write(path, slice_str(rules_initial), ATOMIC_FILE_PUBLIC, err);
    if (!make && access(path, F_OK) != 0 && errno == ENOENT)
        return err_set(err, RC_NOT_FOUND,
                       "%s does not exist: restore it from a backup, or run `moat pki init` to "
                       "write a new one",
                       path);
    if (rc == RC_OK)
        rc = atomic_file_read(path, &text, err);
    return rc == RC_OK ? rules_parse(path, buf_slice(&text), &a->rules, err) : rc;
}

enum rc ca_open(struct ca_dir *a, const char *dir, enum chain_log_mode mode, int64_t now_s,
                struct err *err)
{
    *a = (struct ca_dir){.dir = dir, .now_s = now_s, .record.fd = -1};
    AUTO(mem_free_at) char *path = ca_path(a, "record");
    if (mode != CHAIN_LOG_CREATE && access(path, F_OK) != 0 && errno == ENOENT)
        return err_set(err, RC_NOT_FOUND,
                       "there is no CA in %s: specify the CA's directory with --dir, or create a "
                       "CA with `moat pki init`",
                       dir);
    enum rc rc = chain_log_open(&a->record, path, mode, take_line, a, err);
    sort(&a->issued);
    sort(&a->ssh);
    if (rc == RC_OK)
        rc = read_policy(a, mode == CHAIN_LOG_CREATE, err);
    if (rc == RC_OK && a->cas_n == 0 && mode != CHAIN_LOG_CREATE)
        return err_set(err, RC_NOT_FOUND, "%s has no CA yet: run `moat pki init` again", dir);
    if (rc == RC_OK && mode != CHAIN_LOG_READ)
        (void)!ca_update_files(a, NULL);
    return rc;
}

int ca_lock_shared(const char *dir)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/record", dir);
    return chain_log_lock_shared(path);
}

void ca_close(struct ca_dir *a)
{
    for (size_t i = 0; i < a->cas_n; i++) {
        pki_chain_fini(&a->cas[i].chain);
        buf_fini(&a->cas[i].intermediates);
        pki_key_free(a->cas[i].key);
    }
    free(a->cas);
    free(a->issued.v);
    free(a->ssh.v);
    map_fini(&a->keys);
    chain_log_close(&a->record);
    rules_fini(&a->rules);
    arena_fini(&a->arena);
    *a = (struct ca_dir){.record.fd = -1};
}

enum rc ca_read_key(const struct ca_dir *a, const char *ca, const char *passphrase,
                    struct pki_key **out, struct err *err)
{
    AUTO(mem_free_at) char *path = ca_path(a, "ca/%s/key.pem", ca);
    AUTO(secret_buf_fini) struct buf pem = {0};
    struct err why = {0};
    enum rc rc = atomic_file_read(path, &pem, &why);
    if (rc != RC_OK)
        return err_set(err, rc == RC_PERMISSION ? RC_IO : rc, "cannot read the CA's key: %s",
                       why.text);
    rc = pki_key_read(buf_slice(&pem), passphrase, out, &why);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "%s: %s", path, why.text);
}

static enum rc unlock(const struct ca_dir *a, struct ca *ca, const char *passphrase,
                      struct err *err)
{
    struct pki_key *key = NULL;
    enum rc rc = ca_read_key(a, ca->id, passphrase, &key, err);
    if (rc == RC_OK && !pki_cert_matches_key(ca->chain.v[0], key))
        rc = err_set(err, RC_INVALID,
                     "%s/ca/%s/key.pem: the key does not match the CA's certificate", a->dir,
                     ca->id);
    if (rc != RC_OK) {
        pki_key_free(key);
        return rc;
    }
    pki_key_free(ca->key);
    ca->key = key;
    return RC_OK;
}

enum rc ca_unlock(struct ca_dir *a, const char *passphrase, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; i < a->cas_n && rc == RC_OK; i++) {
        struct ca *ca = &a->cas[i];
        struct err why = {0};
        if (ca->retired || ca->last_crl)
            continue;
        rc = unlock(a, ca, passphrase, &why);
        if (rc == RC_NOT_FOUND && ca != ca_signer(a, ca->role))
            rc = RC_OK; /* the key may be missing if the CA is not the current signer */
        if (rc != RC_OK)
            (void)err_set(err, rc, "%s", why.text);
    }
    return rc;
}
