/* Decides whether a tunnel endpoint is transferred to another key of the same account. Both
 * conditions must hold:
 *
 * - The new key's authorized_keys line names the endpoint, or its certificate has the same CA and
 *   key ID as the old owner's.
 * - The old owner is no longer authorized. update.c computes this in advance, because authorizing a
 *   key can be slow. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"
#include "ssh/proto/cert.h"

static bool is_same_device(const struct endpoint *e, const struct client_conn *cc)
{
    struct ssh_cert owner;
    struct ssh_cert next;
    return e->credential &&
           ssh_cert_parse(buf_slice(&e->credential->blob), &owner, NULL) == RC_OK &&
           ssh_cert_parse(cc->key.blob, &next, NULL) == RC_OK && next.id.n > 0 &&
           slice_eq(next.id, owner.id) && slice_eq(next.signer, owner.signer);
}

bool transfer_approve(const struct client_conn *cc, const struct permit_listening *l)
{
    char addr[ADDRESS_TEXT_MAX];
    const struct endpoint *e = endpoint_of(l->contested);
    if (!e || !list_empty(&e->claims) || e->version != cc->account->version ||
        hub_now_s(cc->hub) < e->until_s)
        return false;
    /* Normally, a key may take over an endpoint that its authorized_keys line names. This does not
     * apply if the owner's certificate has only expired and both keys use the same line. Many
     * devices share one cert-authority line, so any of them could take the port of a device that
     * renews its certificate late. */
    bool has_expired = e->until_s > 0;
    bool is_named = l->invites && !(has_expired && sshconf_at_eq(e->is.at, cc->login.at));
    if (!(is_named || is_same_device(e, cc)) ||
        tenant_has_room(cc->tenant, TENANT_NAME, NULL) != RC_OK)
        return false;
    AUTO(mem_free_at)
    char *why = mem_printf("the previous owner %s %s", e->is.owner,
                           has_expired ? "has expired" : "is no longer authorized to listen there");
    address_format(&e->is.name, addr);
    client_conn_audit(cc, (struct audit_event){AUDIT_TRANSFER, .addr = addr, .reason = why});
    return true;
}
