/* fuzz: backup/config */
/* Any bytes as restore.key and as backup.yaml. Settings that are accepted must encrypt unless they
 * say otherwise, and writing them again must not change that. */
#include "backup/config/config.h"
#include "backup/seal/key_file.h"
#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(backup_config_fini) struct backup_config c = {0};
    AUTO(backup_config_fini) struct backup_config again = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct backup_keys keys = {0};
    struct err err = {0};
    enum rc rc = key_file_parse(slice_of(data, size), &keys, &err);
    must(rc == RC_OK ? keys.identities_n > 0 : err.text[0] != '\0');

    backup_config_init(&c);
    if (backup_config_parse(&c, slice_of(data, size), "/backup.yaml", NULL) != RC_OK)
        return 0;
    must(c.keys.can_verify && c.keys.plaintext == (c.keys.recipients_n == 0));
    must(c.keys.identities_n == 0 && c.every_ms > 0 && c.base_every_ms > 0 && c.keep_ms > 0);
    backup_config_format(&c, &text);
    backup_config_init(&again);
    if (backup_config_parse(&again, buf_slice(&text), "/backup.yaml", NULL) == RC_OK)
        must(again.keys.plaintext == c.keys.plaintext && again.keep_ms == c.keep_ms);
    return 0;
}
