#include "backup/config/create.h"

#include "backup/config/settings.h"
#include "backup/format/marker.h"
#include "backup/seal/key_file.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/clock.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

/* The restore key's own recipient comes first; backup_target_check relies on that. */
bool backup_create_keys(struct backup_keys *k, bool plaintext, const struct backup_keys *extra)
{
    if (k->identities_n == 0) {
        backup_keys_generate(k);
    } else if (!k->can_verify) {
        backup_keys_derive(k, &k->identities[0]);
        k->recipients[k->recipients_n++] = k->identities[0].recipient;
    }
    k->plaintext = plaintext;
    k->recipients_n = plaintext ? 0 : k->recipients_n;
    for (size_t i = 0; i < extra->recipients_n; i++)
        if (!backup_keys_add_recipient(k, &extra->recipients[i]))
            return false;
    return true;
}

static enum rc create_file(struct backup_creation *f, const char *path, const struct buf *bytes,
                           struct err *err)
{
    const struct backup_service *readers = path == f->key_path ? NULL : &f->service;
    enum rc rc = backup_service_create_file(readers, path, buf_slice(bytes), err);
    f->failed = rc == RC_OK ? NULL : path;
    return rc;
}

/* Remove the files that were written before the failure. */
static void remove_files(const struct backup_creation *f, bool keep_key)
{
    const char *const paths[] = {keep_key ? NULL : f->key_path, f->password_path, f->config_path};
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        if (!paths[i])
            continue;
        if (paths[i] == f->failed)
            return;
        unlink(paths[i]);
    }
}

enum rc backup_create(struct backup_creation *f, const struct backup_config *c,
                      struct backup_store *store, const char *location, struct err *err)
{
    AUTO(secret_buf_fini) struct buf key = {0};
    AUTO(secret_buf_fini) struct buf config = {0};
    AUTO(buf_fini) struct buf marker = {0};
    enum rc rc = RC_OK;
    /* Other accounts must be able to enter a directory such as /etc/moat. */
    if (mkdir(f->dir, 0755) != 0 && errno != EEXIST) {
        f->failed = f->dir;
        return err_set(err, RC_IO, "%s", strerrordesc_np(errno));
    }
    if (f->key_path) {
        key_file_format(&c->keys.identities[0], location, &key);
        rc = create_file(f, f->key_path, &key, err);
    }
    if (rc == RC_OK && f->password_path)
        rc = create_file(f, f->password_path, &f->password, err);
    backup_config_format(c, &config);
    if (rc == RC_OK)
        rc = create_file(f, f->config_path, &config, err);
    if (rc == RC_OK && !f->has_marker) {
        backup_marker_sign(&c->keys, os_clock_wall_ms(), &marker);
        rc = backup_store_put(store, BACKUP_MARKER_NAME, buf_slice(&marker), err);
    }
    if (rc != RC_OK)
        remove_files(f, !f->failed && rc != RC_EXISTS);
    return rc;
}

bool backup_create_repeats(const struct backup_config *old, struct backup_config *c, bool plaintext,
                           const struct backup_keys *extra)
{
    bool same = plaintext == old->keys.plaintext;
    for (size_t i = 0; i < backup_settings_n && same; i++) {
        AUTO(mem_free_at) char *stored = backup_setting_text(old, &backup_settings[i]);
        AUTO(mem_free_at) char *given = backup_setting_text(c, &backup_settings[i]);
        same = strcmp(stored, given) == 0;
    }
    for (size_t i = 0; i < extra->recipients_n && same; i++)
        same = backup_keys_has_recipient(&old->keys, &extra->recipients[i]);
    if (c->keys.identities_n > 0) /* the marker may have supplied further recipients */
        return same && backup_keys_select(&c->keys, &old->keys.writer_verify);
    return same && old->keys.recipients_n <= extra->recipients_n + 1;
}
