/* fuzz: backup/seal */
/* Any bytes as sealed data, with and without encryption, and as the plaintext of a round trip. */
#include "backup/seal/stream.h"
#include "core/base/must.h"

#define OUTPUT_MAX (1u << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* The corpus has a stream for this key. */
    const struct slice identity =
        SLICE_LIT("AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX");
    struct backup_keys keys = {.identities_n = 1, .recipients_n = 1};
    must(age_identity_parse(identity, &keys.identities[0], NULL) == RC_OK);
    keys.recipients[0] = keys.identities[0].recipient;
    for (int plaintext = 0; plaintext < 2; plaintext++) {
        AUTO(buf_fini) struct buf out = {0};
        AUTO(buf_fini) struct buf sealed = {0};
        struct err err = {0};
        keys.plaintext = plaintext;
        enum rc rc = unseal_bytes(&keys, slice_of(data, size), OUTPUT_MAX, &out, &err);
        must(rc == RC_OK ? out.n <= OUTPUT_MAX : out.n == 0 && err.text[0]);
        buf_clear(&out);
        seal_bytes(&keys, slice_of(data, size), &sealed);
        must(unseal_bytes(&keys, buf_slice(&sealed), size, &out, NULL) == RC_OK);
        must(slice_eq(buf_slice(&out), slice_of(data, size)));
    }
    return 0;
}
