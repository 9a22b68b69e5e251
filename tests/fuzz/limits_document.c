/* fuzz: db/state */
/* A limits document, as a client, a peer or a snapshot supplies it. Whatever can be normalized must
 * then pass the check that every member makes before it appends the entry. */
#include "db/state/limits_document.h"

#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf entry = {0};
    struct pb_limits_set_request r;
    struct err err = {0};
    bool valid = limits_document_parse(slice_of(data, size), &arena, &r) == RC_OK;
    if (wire_decode(&wire_limits_set_request, slice_of(data, size), &arena, &r) != RC_OK ||
        !r.document || limits_document_normalize(r.document, &err) != RC_OK) {
        must(!valid);
        return 0;
    }
    wire_encode(&wire_limits_set_request, &r, &entry);
    enum rc rc = limits_document_parse(buf_slice(&entry), &arena, &r);
    must(rc == RC_OK);
    return 0;
}
