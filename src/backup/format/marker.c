/* marker - writes and reads the object that records a backup's public keys. */
#include "backup/format/marker.h"

#include "backup/format/inner.h"

void backup_marker_sign(const struct backup_keys *keys, int64_t now_ms, struct buf *out)
{
    AUTO(buf_fini) struct buf body = {0};
    char text[AGE_RECIPIENT_TEXT_MAX];
    struct backup_header h = {
        .name.kind = BACKUP_MARKER,
        .marker = {keys->plaintext, now_ms, keys->writer_verify, keys->drill_verify},
    };
    for (size_t i = 0; i < keys->recipients_n; i++)
        buf_printf(&body, "%s\n", age_recipient_text(&keys->recipients[i], text));
    backup_object_sign(&h, buf_slice(&body), keys, out);
}

enum rc backup_marker_open(struct slice bytes, struct backup_keys *out, struct err *err)
{
    struct slice line = slice_before(bytes, '\n');
    struct slice body = {0};
    struct backup_header h = {0};
    enum rc rc = line.n < BACKUP_HEADER_MAX ? backup_header_parse(line, &h) : RC_CORRUPT;
    if (rc == RC_VERSION)
        return backup_too_new(err, BACKUP_MARKER_NAME);
    if (rc != RC_OK)
        return backup_damaged(err, BACKUP_MARKER_NAME,
                              "is truncated or was altered: its header is malformed");

    struct backup_keys keys = {
        .plaintext = h.marker.plaintext,
        .can_verify = true,
        .writer_verify = h.marker.writer_verify,
        .drill_verify = h.marker.drill_verify,
    };
    rc = backup_object_open(BACKUP_MARKER_NAME, bytes, &keys, &h, &body, err);
    if (rc != RC_OK)
        return rc;
    while (body.n > 0) {
        struct age_recipient recipient;
        if (age_recipient_parse(slice_take_until(&body, '\n'), &recipient, NULL) != RC_OK ||
            !backup_keys_add_recipient(&keys, &recipient))
            return backup_damaged(err, BACKUP_MARKER_NAME,
                                  "is damaged: its list of recipients is malformed");
    }
    *out = keys;
    return RC_OK;
}
