/* fuzz: backup/format */
/* Any bytes as a backup's object. The first line is also signed with a valid key, so that the
 * fuzzer reaches the parsers behind the signature. Whatever is accepted can be written and read
 * again. */
#include "backup/format/manifest.h"
#include "backup/format/marker.h"
#include "core/base/base64.h"
#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_name(struct slice text)
{
    struct backup_name name;
    char again[BACKUP_NAME_MAX];
    if (backup_name_parse(text, &name))
        must(slice_is(text, backup_name_text(&name, again)));
}

static void check_header(const char *name, const struct backup_header *h, struct slice body,
                         const struct backup_keys *keys)
{
    AUTO(backup_manifest_fini) struct backup_manifest m = {0};
    AUTO(buf_fini) struct buf object = {0};
    struct backup_header again;
    backup_object_sign(h, body, keys, &object);
    must(backup_object_open(name, buf_slice(&object), keys, &again, NULL, NULL) == RC_OK);
    if (backup_manifest_parse(h, body, &m, NULL) == RC_OK)
        must(backup_manifest_part_size(&m, backup_manifest_parts(&m) - 1) > 0);
}

/* Input: a name, a header and a body, separated by newlines. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf object = {0};
    struct slice body = slice_of(data, size);
    struct slice text = slice_take_until(&body, '\n');
    struct backup_keys keys = {0};
    struct backup_keys marker;
    struct backup_header h;
    uint8_t signature[SIGN_SIGNATURE_LEN];
    char name[BACKUP_NAME_MAX] = "";
    check_name(text);
    if (backup_marker_open(body, &marker, NULL) == RC_OK)
        must(marker.can_verify && !marker.can_sign);
    if (text.n == 0 || text.n >= sizeof(name))
        return 0;
    memcpy(name, text.p, text.n);

    backup_keys_derive(&keys, &(struct age_identity){.secret = {1}});
    keys.drill_sign = keys.writer_sign;
    keys.drill_verify = keys.writer_verify;
    buf_append_slice(&object, slice_take_until(&body, '\n'));
    buf_append_u8(&object, '\n');
    sign_message(&keys.writer_sign, buf_slice(&object), signature);
    base64_encode(slice_of(signature, sizeof(signature)), &object);
    buf_append_u8(&object, '\n');
    if (backup_object_open_header(name, buf_slice(&object), object.n + body.n, &keys, &h, NULL) ==
        RC_OK)
        check_header(name, &h, body, &keys);
    return 0;
}
