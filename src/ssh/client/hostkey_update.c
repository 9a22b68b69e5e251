/* UpdateHostKeys (OpenSSH's PROTOCOL 2.5): a host that is trusted through one key announces all its
 * keys.
 *
 * The host must prove that it holds each new key. Otherwise it could claim another host's key and
 * later redirect the client to that host. No key is removed until all proofs are verified and the
 * new keys are written. */
#include "ssh/client/hostkey_inner.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/request.h"
#include "ssh/proto/sign.h"
#include "ssh/proto/wire.h"

static bool is_among(struct slice blobs, const struct ssh_key *key)
{
    for (struct rd r = {.in = blobs}; r.in.n > 0 && !r.failed;) {
        struct ssh_key one;
        if (ssh_key_parse(ssh_rd_string(&r), &one, NULL) == RC_OK && ssh_key_same(&one, key))
            return true;
    }
    return false;
}

static bool is_the_user_s(const struct hostkey_verifier *t, const struct known_host *h)
{
    const struct sshconf_texts *files = &t->opt.host->user_known_hosts;
    for (size_t i = 0; i < files->n; i++)
        if (h->at.file == files->at[i])
            return true;
    return false;
}

/* Report whether moat may update the host's entries. Certificates, patterns and system-wide files
 * are managed by an administrator, so they are left alone. */
static bool is_ours_to_keep(const struct hostkey_verifier *t)
{
    const struct known_hosts *known = &t->known[HOSTKEY_EXACT];
    for (size_t i = 0; i < known->n; i++)
        if (known->at[i].kind == KNOWN_HOST_KEY &&
            (known_host_has_patterns(&known->at[i]) || !is_the_user_s(t, &known->at[i])))
            return false;
    return !t->ca.type && t->opt.host->user_known_hosts.n > 0;
}

static bool is_worth_learning(const struct hostkey_verifier *t, struct slice blob)
{
    struct ssh_key key;
    const char *name;
    if (ssh_key_parse(blob, &key, NULL) != RC_OK || ssh_key_same(&key, &t->key) ||
        known_hosts_find(&t->known[HOSTKEY_EXACT], KNOWN_HOST_KEY, &key) ||
        hostkey_is_too_short(t, &key) || hostkey_revocation(t, &key) ||
        hostkey_revoking_file(t, blob))
        return false;
    for (size_t i = 0; (name = ssh_algorithm(SSH_FOR_HOSTS, i)); i++)
        if (ssh_algorithm_fits(name, blob) && ssh_names_have(slice_str(t->algorithms), name))
            return true;
    return false;
}

static bool next_fresh(struct rd *r, struct ssh_key *key)
{
    return ssh_key_parse(ssh_rd_string(r), key, NULL) == RC_OK;
}

static bool is_retired(const struct hostkey_verifier *t, const struct known_host *h)
{
    return h->kind == KNOWN_HOST_KEY && !is_among(t->announced, &h->key);
}

/* Report the key changes and, with UpdateHostKeys=ask, ask the user. Return false if the user
 * declines or nothing has changed. */
static bool is_agreed(const struct hostkey_verifier *t)
{
    const struct known_hosts *known = &t->known[HOSTKEY_EXACT];
    AUTO(buf_fini) struct buf text = {0};
    char fingerprint[SSH_FINGERPRINT_MAX];
    struct ssh_key key;
    for (struct rd r = {.in = buf_slice(&t->fresh)}; next_fresh(&r, &key);)
        buf_printf(&text, "Learned new hostkey: %s %s\n", ssh_key_label(&key),
                   ssh_key_fingerprint(&key, fingerprint));
    for (size_t i = 0; i < known->n; i++)
        if (is_retired(t, &known->at[i]))
            buf_printf(&text, "Deprecating obsolete hostkey: %s %s\n",
                       ssh_key_label(&known->at[i].key),
                       ssh_key_fingerprint(&known->at[i].key, fingerprint));
    if (text.n == 0)
        return false;
    if (t->opt.host->update_host_keys != SSHCONF_ASK) {
        user_notify(&t->user, false, "%.*s", (int)text.n, (const char *)text.p);
        return true;
    }
    buf_append_str(&text, "Accept updated hostkeys? (yes/no): ");
    buf_append_u8(&text, '\0');
    return user_agrees(&t->user, (const char *)text.p);
}

static void write_down(const struct hostkey_verifier *t)
{
    const struct sshconf_host *host = t->opt.host;
    const struct known_hosts *known = &t->known[HOSTKEY_EXACT];
    const char *name = t->names[HOSTKEY_EXACT];
    struct ssh_key key;
    struct err err = {0};
    enum rc rc = RC_OK;
    if (!is_agreed(t))
        return;
    for (struct rd r = {.in = buf_slice(&t->fresh)}; rc == RC_OK && next_fresh(&r, &key);)
        rc =
            known_hosts_add(host->user_known_hosts.at[0], name, &key, host->hash_known_hosts, &err);
    for (size_t i = 0; rc == RC_OK && i < known->n; i++)
        if (is_retired(t, &known->at[i]))
            rc = known_hosts_remove(known->at[i].at.file, name, &known->at[i].key, &err);
    if (rc != RC_OK)
        user_notify(&t->user, true, "The known host keys of %s were not updated: %s.", name,
                    err.text);
}

static void on_proofs(void *arg, enum rc rc, struct slice body)
{
    const struct hostkey_verifier *t = arg;
    struct rd proofs = {.in = body};
    struct ssh_key key;
    for (struct rd r = {.in = buf_slice(&t->fresh)}; rc == RC_OK && next_fresh(&r, &key);) {
        AUTO(buf_fini) struct buf blob = {0};
        AUTO(buf_fini) struct buf data = {0};
        ssh_key_blob(&key, &blob);
        ssh_request_proof(t->session_id, buf_slice(&blob), &data);
        rc = ssh_verify(&key, buf_slice(&data), ssh_rd_string(&proofs));
    }
    if (rc == RC_OK)
        write_down(t);
    else if (rc != RC_CLOSED)
        /* RC_UNSUPPORTED means that an old server signed its proof with SHA-1. In that case, the
         * message is printed only with -v. */
        user_notify(&t->user, rc != RC_UNSUPPORTED,
                    "The known host keys of %s were not updated: the server did not prove that it "
                    "owns the new keys.",
                    t->names[HOSTKEY_EXACT]);
}

void hostkey_update(struct hostkey_verifier *t, struct ssh_session *s, struct slice keys)
{
    struct rd r = {.in = keys};
    if (!t->may_update || t->opt.host->update_host_keys == SSHCONF_NO || !is_ours_to_keep(t))
        return;
    t->may_update = false; /* update at most once per session */
    for (unsigned i = 0; r.in.n > 0 && i < HOSTKEY_ANNOUNCED_MAX; i++) {
        struct slice blob = ssh_rd_string(&r);
        if (is_worth_learning(t, blob))
            ssh_wr_string(&t->fresh, blob);
    }
    if (rd_done(&r) != RC_OK || !is_among(keys, &t->key))
        return;
    t->announced = arena_copy(&t->arena, keys);
    t->session_id = arena_copy(&t->arena, ssh_session_facts(s)->id);
    const struct ssh_request prove = {.kind = SSH_REQUEST_PROVE, .keys = buf_slice(&t->fresh)};
    if (t->fresh.n > 0)
        ssh_request_send(s, &prove, on_proofs, t);
    else
        write_down(t);
}
