/* data - restores the first member's data, without what belonged to the former members. */
#include "backup/output/restore_dirs.h"
#include "backup/rebuild/inner.h"
#include "pki/ca/issue.h"
#include "pki/ca/machines.h"
#include "pki/ca/owner.h"
#include "setup/authority/accounts.h"
#include "setup/authority/authority.h"
#include "setup/connect/connection.h"
#include "wire/mailbox.h"

#include <inttypes.h>

#define LARGE_BYTES (INT64_C(1) << 30) /* more data might not fit the default quota */

static bool is_issuer(const char *pem)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    return issue_read_template(&(struct issued){.cert = pem}, &t) && t.ca;
}

/* A new CA does not know the former members, but their issuers were published. */
static enum rc list_members_users(struct rebuild *r, struct texts *out)
{
    CA_OWNER_SCOPE(r->ca.dir);
    struct setup *s = &r->init.s;
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = ca_open(&ca, r->ca.dir, CHAIN_LOG_READ, calls_now_s(), &s->err);
    const struct machines all = rc == RC_OK ? machines_list(&ca, &s->arena) : (struct machines){0};
    for (size_t i = 0; i < all.n; i++)
        if (*all.v[i].member && !ca_is_valid(&ca, ca_find(&ca, all.v[i].user)))
            texts_add(out, &s->arena, all.v[i].user);
    for (struct slice rest = buf_slice(&r->ca.from.certs); rest.n > 0 && r->opt->new_ca;) {
        const char *name = (const char *)slice_take_until(&rest, '\0').p;
        if (is_issuer((const char *)slice_take_until(&rest, '\0').p))
            texts_add(out, &s->arena, setup_text(s, "%s" AUTHORITY_ADMIN_SUFFIX, name));
    }
    return rc;
}

/* The attendant publishes its keys again, and clients repeat their confirmations. */
static enum rc forget_former_cluster(struct rebuild *r)
{
    struct setup *s = &r->init.s;
    AUTO(connect_close) struct connection link = {0};
    const struct slice url = slice_str(r->init.store.server.url);
    const struct connect_settings to = {
        .endpoints = &url, .endpoints_n = 1, .timeout_ms = CONNECT_CALL_MS};
    struct texts former = {0};
    enum rc rc = list_members_users(r, &former);
    if (rc == RC_OK)
        rc = connect_open(&link, &to, &s->err);
    if (rc == RC_OK)
        rc = calls_delete(&link.calls, MAILBOX_PREFIX, true);
    if (rc == RC_OK)
        rc = accounts_remove_tokens(&link.calls, former, &s->err);
    return calls_explain(&link.calls, rc, "prepare the restored data", &s->err);
}

enum rc rebuild_prepare_data(struct rebuild *r)
{
    struct node *n = &r->init.n;
    struct first_store *store = &r->init.store;
    const struct backup_image *image = r->backup.image;
    struct restore_options opt = {.snapshot = &r->file.bbolt,
                                  .import = {.bump_revision = r->backup.bump, .unlocks = true}};
    struct import_result result = {0};
    if (image)
        opt.import.keys = restore_dirs_keys(image);

    int64_t bytes = (int64_t)(image ? opt.import.keys.bytes : r->file.map.n);
    n->plan.quota_bytes = bytes > LARGE_BYTES ? 4 * bytes : 0;
    enum rc rc = first_store_fork(store, n);
    account_enter(&n->account);
    if (rc == RC_OK)
        rc = restore_snapshot(&store->conf, &opt, &result, &n->s->err);
    account_leave(&n->account);
    if (rc == RC_OK)
        rc = first_store_start(store, n);
    if (rc == RC_OK)
        rc = forget_former_cluster(r);
    if (rc == RC_OK)
        rc = first_store_prepare(store, n);
    if (rc == RC_OK)
        setup_say("Restored revision %" PRId64 ". The new cluster starts at revision %" PRId64 ".",
                  result.revision - (int64_t)r->backup.bump, result.revision);
    return rc;
}
