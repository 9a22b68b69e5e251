/* Checks the `ssh:` entries of an access file, and groups their keys by account. */
#include "access/ssh/rights.h"

#include "access/rights/key_text.h"
#include "access/ssh/inner.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "ssh/config/public_key.h"
#include "ssh/config/words.h"

#include <stdarg.h>
#include <stdlib.h>

static enum rc fail(const struct access_ssh_rights *r, unsigned line, const char *why,
                    struct err *err)
{
    return err_set(err, RC_INVALID, "%s:%u: %s", r->file->path, line, why);
}

/* ---- One entry ---- */

static enum rc read_key_file(const char *dir, const char *name, struct buf *blob, struct err *err)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    AUTO(mem_free_at) char *path = *name == '/' ? mem_strdup(name) : mem_printf("%s/%s", dir, name);
    /* This reader refuses a FIFO or a device, which could block. */
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct err why = {0};
    enum rc rc = sshconf_files_read(&files, path, NULL, &text, &why);
    secret_buf_fini(&files.record);
    if (rc == RC_NOT_FOUND)
        return err_set(
            err, rc, "%s; key must be a path relative to the access file, or the public key itself",
            why.text);
    if (rc != RC_OK)
        return err_set(err, rc, "%s", why.text);
    rc = sshconf_public_key_parse(buf_slice(&text), blob, &why);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "%s %s", path, why.text);
}

static enum rc read_key(struct access_ssh_rights *r, struct access_word value,
                        struct access_ssh_key *out, struct err *err)
{
    AUTO(buf_fini) struct buf blob = {0};
    struct err why = {0};
    struct ssh_key key;
    if (!sshconf_public_key_is_inline(value.text)) {
        const char *name = arena_string(&r->arena, text_trim_blanks(value.text));
        if (read_key_file(r->file->dir, name, &blob, &why) != RC_OK)
            return fail(r, value.line, why.text, err);
    } else if (sshconf_public_key_parse(value.text, &blob, &why) != RC_OK) {
        return fail(r, value.line, arena_printf(&r->arena, "the value of key %s", why.text), err);
    }
    out->blob = arena_copy(&r->arena, buf_slice(&blob));
    enum rc rc = ssh_key_parse(out->blob, &key, NULL);
    must(rc == RC_OK);
    ssh_key_fingerprint(&key, out->fingerprint);
    return RC_OK;
}

static bool is_listed(const struct access_addresses *list, const struct access_address *p)
{
    for (size_t i = 0; i < list->n; i++)
        if (strcmp(list->v[i].text, p->text) == 0 && strcmp(list->v[i].host, p->host) == 0)
            return true;
    return false;
}

static enum rc add_address(struct access_ssh_rights *r, struct access_ssh_key *key,
                           enum access_forward forward, struct access_word word, struct err *err)
{
    struct access_addresses *list = &key->listed[forward];
    struct access_address p;
    struct err why = {0};
    if (access_address_parse(&r->arena, word.text, forward, &p, &why) != RC_OK ||
        access_address_check_reach(&p.addr, &why) != RC_OK)
        return fail(r, word.line, why.text, err);
    if (is_listed(list, &p))
        return RC_OK;
    if (list->n == ACCESS_SSH_ADDRESSES_MAX)
        return fail(r, word.line,
                    arena_printf(&r->arena,
                                 "a key can have at most %d addresses under %s; use HOST:*",
                                 ACCESS_SSH_ADDRESSES_MAX, access_forward_name(forward)),
                    err);
    p.line = word.line;
    list->v = sshconf_grow(&r->arena, list->v, list->n, sizeof(p));
    list->v[list->n++] = p;
    return RC_OK;
}

static bool is_key(const struct access_ssh_key *key, const char *account, const char *fingerprint)
{
    return strcmp(key->fingerprint, fingerprint) == 0 && strcmp(key->account, account) == 0;
}

/* A server uses only the first line of a key, so a user's entries for one key must be merged. */
static struct access_ssh_key *add_key(struct access_ssh_rights *r, const struct access_ssh_key *key)
{
    for (size_t i = r->keys_n; i > 0 && r->keys[i - 1].user == key->user; i--)
        if (is_key(&r->keys[i - 1], key->account, key->fingerprint))
            return &r->keys[i - 1];
    r->keys[r->keys_n] = *key;
    return &r->keys[r->keys_n++];
}

static enum rc add_entry(struct access_ssh_rights *r, const struct access_user *u,
                         const struct access_ssh *entry, struct err *err)
{
    struct access_ssh_key found = {u, (const char *)entry->account.text.p, .line = entry->key.line};
    struct err why = {0};
    if (access_account_check(entry->account.text, &why) != RC_OK)
        return fail(r, entry->account.line, why.text, err);
    enum rc rc = read_key(r, entry->key, &found, err);
    if (rc != RC_OK)
        return rc;
    struct access_ssh_key *key = add_key(r, &found);
    for (size_t i = 0; rc == RC_OK && i < entry->reach_n; i++)
        rc = add_address(r, key, ACCESS_REACH, entry->reach[i], err);
    for (size_t i = 0; rc == RC_OK && i < entry->listen_n; i++)
        rc = add_address(r, key, ACCESS_LISTEN, entry->listen[i], err);
    return rc;
}

static enum rc add_entries(struct access_ssh_rights *r, struct err *err)
{
    const struct access_model *m = &r->file->model;
    enum rc rc = RC_OK;
    size_t n = 0;
    for (size_t i = 0; i < m->users_n; i++)
        n += m->users[i].ssh_n;
    r->keys = arena_zalloc(&r->arena, (n + 1) * sizeof(*r->keys));
    for (size_t i = 0; i < m->users_n; i++)
        for (size_t j = 0; rc == RC_OK && j < m->users[i].ssh_n; j++)
            rc = add_entry(r, &m->users[i], &m->users[i].ssh[j], err);
    return rc;
}

/* ---- All entries ---- */

static int by_fingerprint(const void *a, const void *b)
{
    const struct access_ssh_key *x = *(const struct access_ssh_key *const *)a;
    const struct access_ssh_key *y = *(const struct access_ssh_key *const *)b;
    int order = strcmp(x->fingerprint, y->fingerprint);
    return order ? order : (x->line > y->line) - (x->line < y->line);
}

static int by_account(const void *a, const void *b)
{
    const struct access_ssh_key *x = *(const struct access_ssh_key *const *)a;
    const struct access_ssh_key *y = *(const struct access_ssh_key *const *)b;
    int order = strcmp(x->account, y->account);
    return order ? order : (x > y) - (x < y);
}

/* Whoever holds a shared key has the rights of both users, so tests about either would be false. */
static enum rc refuse_shared_key(struct access_ssh_rights *r, const struct access_ssh_key *first,
                                 const struct access_ssh_key *second, struct err *err)
{
    return err_set(err, RC_INVALID,
                   "%s:%u: user %s has the same SSH key as user %s in line %u (%s); a server "
                   "cannot distinguish them, so give each user its own key",
                   r->file->path, second->line, key_text_word_str(&r->arena, second->user->name),
                   key_text_word_str(&r->arena, first->user->name), first->line,
                   first->fingerprint);
}

static enum rc group_keys(struct access_ssh_rights *r, struct err *err)
{
    const struct access_ssh_key **v = arena_alloc(&r->arena, (r->keys_n + 1) * sizeof(void *));
    for (size_t i = 0; i < r->keys_n; i++)
        v[i] = &r->keys[i];
    qsort(v, r->keys_n, sizeof(void *), by_fingerprint);
    for (size_t i = 1; i < r->keys_n; i++)
        if (v[i]->user != v[i - 1]->user && strcmp(v[i]->fingerprint, v[i - 1]->fingerprint) == 0)
            return refuse_shared_key(r, v[i - 1], v[i], err);
    qsort(v, r->keys_n, sizeof(void *), by_account);
    r->accounts = arena_zalloc(&r->arena, (r->keys_n + 1) * sizeof(*r->accounts));
    for (size_t i = 0; i < r->keys_n; i++) {
        if (i == 0 || strcmp(v[i]->account, v[i - 1]->account) != 0)
            r->accounts[r->accounts_n++] = (struct access_ssh_account){v[i]->account, &v[i]};
        r->accounts[r->accounts_n - 1].n++;
    }
    return RC_OK;
}

enum rc access_ssh_load(const struct access_file *file, enum access_ssh_server server,
                        struct access_ssh_rights **out, struct err *err)
{
    struct access_ssh_rights *r = mem_zalloc(sizeof(*r));
    r->file = file;
    r->server = server;
    enum rc rc = add_entries(r, err);
    if (rc == RC_OK)
        rc = group_keys(r, err);
    if (rc == RC_OK)
        rc = access_ssh_read_section(r, err);
    if (rc == RC_OK)
        rc = access_ssh_compile(r, err);
    if (rc != RC_OK) {
        access_ssh_free(r);
        return rc;
    }
    access_ssh_review(r);
    *out = r;
    return RC_OK;
}

void access_ssh_free(struct access_ssh_rights *r)
{
    if (!r)
        return;
    for (size_t i = 0; r->logins && i < r->keys_n; i++)
        permit_login_fini(&r->logins[i]);
    sshconf_server_free(r->config);
    permit_policy_fini(&r->policy);
    permit_policy_fini(&r->section);
    buf_fini(&r->origins);
    buf_fini(&r->warnings);
    arena_fini(&r->arena);
    free(r);
}

const struct access_ssh_key *access_ssh_keys(const struct access_ssh_rights *r, size_t *n)
{
    *n = r->keys_n;
    return r->keys;
}

const struct access_ssh_key *access_ssh_keys_of(const struct access_ssh_rights *r,
                                                const struct access_user *u, size_t *n)
{
    size_t first = 0;
    for (size_t end = r->keys_n; first < end;) {
        size_t middle = first + (end - first) / 2;
        if (slice_cmp(r->keys[middle].user->name, u->name) < 0)
            first = middle + 1;
        else
            end = middle;
    }
    *n = 0;
    while (first + *n < r->keys_n && slice_eq(r->keys[first + *n].user->name, u->name))
        ++*n;
    return &r->keys[first];
}

const struct access_ssh_key *access_ssh_find(const struct access_ssh_rights *r, const char *account,
                                             const char *fingerprint)
{
    for (size_t i = 0; i < r->keys_n; i++)
        if (is_key(&r->keys[i], account, fingerprint))
            return &r->keys[i];
    return NULL;
}

const char *const *access_ssh_warnings(const struct access_ssh_rights *r, size_t *n)
{
    *n = r->warnings.n / sizeof(const char *);
    return (const void *)r->warnings.p;
}
