#include "pki/trust/route_files.h"

#include "core/base/fd.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "core/x509/der.h"
#include "ssh/proto/cert.h"

#include <unistd.h>

/* The result's p is NULL if the file cannot be read. */
static struct slice read_file(const char *dir, const char *name, struct arena *arena)
{
    AUTO(buf_fini) struct buf text = {0};
    if (atomic_file_read(arena_printf(arena, "%s/%s", dir, name), &text, NULL) != RC_OK)
        return (struct slice){0};
    return slice_str(arena_string(arena, buf_slice(&text)));
}

static void read_own_key(const char *dir, struct arena *arena, struct buf *blob)
{
    struct pki_cert *cert = NULL;
    if (pki_cert_read(read_file(dir, "cert.pem", arena), &cert, NULL) != RC_OK)
        return;
    struct pki_key *key = pki_cert_key(cert);
    if (key && ssh_key_is_supported(key))
        ssh_key_write(key, blob);
    pki_key_free(key);
    pki_cert_free(cert);
}

/* Return the position of the certificate's CA in the route, from 1, or 0 if it is not listed. */
static size_t find_authority(const struct route *r, const struct ssh_cert *cert)
{
    AUTO(buf_fini) struct buf line = {0};
    ssh_line_write(cert->signer, "", &line);
    size_t position = r->authorities.n;
    while (position > 0 && !slice_is(buf_slice(&line), r->authorities.v[position - 1]))
        position--;
    return position;
}

/* Return the line of the certificate with the newest CA and then the latest expiry, or NULL. */
static const char *choose_certificate(const char *dir, const struct route *r, struct slice offer,
                                      struct arena *arena)
{
    AUTO(buf_fini) struct buf all = {0};
    AUTO(buf_fini) struct buf own = {0};
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf best = {0};
    size_t best_authority = 1;
    uint64_t best_until_s = 0;
    struct ssh_key key;
    read_own_key(dir, arena, &own);
    if (ssh_key_parse(buf_slice(&own), &key, NULL) != RC_OK)
        return NULL;
    route_files_export(dir, &all);
    buf_append_slice(&all, offer);
    for (struct slice rest = buf_slice(&all);
         pki_der_take_pem(ROUTE_CERT_LABEL, &rest, &blob) == RC_OK; buf_clear(&blob)) {
        struct ssh_cert cert;
        if (ssh_cert_parse(buf_slice(&blob), &cert, NULL) != RC_OK ||
            !ssh_key_same(&cert.key, &key) || ssh_cert_read(buf_slice(&blob), &cert, NULL) != RC_OK)
            continue;
        size_t authority = find_authority(r, &cert);
        if (authority < best_authority ||
            (authority == best_authority && cert.until_s < best_until_s))
            continue;
        best_authority = authority;
        best_until_s = cert.until_s;
        buf_clear(&best);
        ssh_line_write(buf_slice(&blob), "", &best);
    }
    return best.n > 0 ? arena_printf(arena, "%.*s\n", (int)best.n, best.p) : NULL;
}

static void want(struct route_files *files, const char *dir, const char *name, const char *text)
{
    const struct slice old = read_file(dir, name, &files->arena);
    bool is_same = text ? old.p && slice_is(old, text) : !old.p;
    if (!is_same)
        files->v[files->n++] = (struct route_file){name, text};
}

enum rc route_files_plan(const char *dir, struct slice offer, struct route_files *out,
                         struct err *err)
{
    struct arena *arena = &out->arena;
    struct route r;
    struct err why = {0};
    enum rc rc = route_parse(offer, arena, &r, &why);
    if (rc != RC_OK)
        return rc == RC_NOT_FOUND ? RC_OK : err_set(err, rc, "%s", why.text);
    const struct slice trusted = read_file(dir, "servers.pem", arena);
    const struct route stored = route_read(dir, arena);
    /* Only the recovery key can raise the directory's epoch, so a thief of the CA cannot sign a
     * route that outlasts a rotation. */
    if (route_is_older(&r, &stored) && stored.epoch <= route_epoch(dir) &&
        route_is_signed_by(&stored, trusted))
        r = stored;
    else if (!route_is_signed_by(&r, trusted))
        return err_set(err, RC_PERMISSION,
                       "no CA that this machine trusts has signed the SSH route");
    const char *cert = choose_certificate(dir, &r, offer, arena);
    if (cert)
        want(out, dir, ROUTE_CERT_FILE, cert);
    want(out, dir, ROUTE_CA_FILE, route_authorities_text(&r, arena));
    want(out, dir, ROUTE_HOSTS_FILE, r.active ? route_hosts_text(&r, arena) : NULL);
    want(out, dir, ROUTE_FILE, r.pem);
    return RC_OK;
}

enum rc route_files_follow(const char *dir, struct slice offer, struct err *err)
{
    struct route_files files = {0};
    AUTO(fd_close_at) int lock = -1;
    bool has_route = route_parse(offer, &files.arena, &(struct route){0}, NULL) != RC_NOT_FOUND;
    enum rc rc = has_route ? lock_take_dir(dir, LOCK_TURN_MS, &lock, err) : RC_OK;
    if (rc == RC_OK)
        rc = route_files_plan(dir, offer, &files, err);
    for (const struct route_file *f = files.v; f < files.v + files.n && rc == RC_OK; f++) {
        const char *path = arena_printf(&files.arena, "%s/%s", dir, f->name);
        if (f->text)
            rc = atomic_file_write(path, slice_str(f->text), ATOMIC_FILE_PUBLIC, err);
        else
            (void)unlink(path);
    }
    arena_fini(&files.arena);
    return rc;
}

void route_files_export(const char *dir, struct buf *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf blob = {0};
    const struct route r = route_read(dir, &arena);
    if (r.pem)
        buf_append_str(out, r.pem);
    if (ssh_line_read(read_file(dir, ROUTE_CERT_FILE, &arena), &blob, NULL) == RC_OK)
        pki_der_write_pem(ROUTE_CERT_LABEL, buf_slice(&blob), out);
}
