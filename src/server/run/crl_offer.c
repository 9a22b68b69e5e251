#include "server/run/crl_offer.h"

#include "core/text/fields.h"
#include "wire/crl_offer.h"

struct offer {
    const char *lists[2]; /* by index of the feed */
};

static const struct field offer_fields[] = {
    {CRL_OFFER_CLIENTS, FIELD_TEXT, offsetof(struct offer, lists[REVOCATIONS_CLIENTS])},
    {CRL_OFFER_MEMBERS, FIELD_TEXT, offsetof(struct offer, lists[REVOCATIONS_PEERS])},
    {0},
};

static void answer(struct rpc_http_request *req, unsigned status, const char *text)
{
    struct rpc_http_reply out = {.status = status, .content_type = "text/plain; charset=utf-8"};
    buf_append_str(&out.body, text);
    rpc_http_answer(req, &out);
}

void crl_offer_serve(struct revocations *r, struct rpc_http_request *req)
{
    static const char *const lines[] = {[OFFER_VERIFYING] = CRL_OFFER_VERIFYING,
                                        [OFFER_STORING] = CRL_OFFER_STORING,
                                        [OFFER_UNSTORED] = CRL_OFFER_UNSTORED,
                                        [OFFER_STORED] = CRL_OFFER_STORED};
    AUTO(arena_fini) struct arena arena = {0};
    struct offer offer;
    struct err why = {0};
    enum offer_progress least = OFFER_STORED;
    if (!r->feeds[REVOCATIONS_CLIENTS].config && !r->feeds[REVOCATIONS_PEERS].config) {
        answer(req, 404, CRL_OFFER_REFUSED "the server runs without --pki\n");
        return;
    }
    if (!slice_is(rpc_http_user(req), CRL_OFFER_USER)) {
        answer(req, 403, CRL_OFFER_REFUSED "only the CA's attendant may send revocation lists\n");
        return;
    }
    if (fields_read(offer_fields, req->body, &arena, &offer) != RC_OK) {
        answer(req, 400, CRL_OFFER_REFUSED "the request is not a JSON object with two strings\n");
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(r->feeds); i++) {
        if (!r->feeds[i].config || !*offer.lists[i])
            continue;
        enum offer_progress p = revocations_offer(&r->feeds[i], slice_str(offer.lists[i]), &why);
        least = p < least ? p : least;
    }
    if (least == OFFER_REFUSED)
        answer(req, 400, arena_printf(&arena, CRL_OFFER_REFUSED "%s\n", why.text));
    else
        answer(req, 200, lines[least]);
}
