#include "setup/authority/rotation_file.h"

#include "core/os/atomic_file.h"
#include "pki/ca/owner.h"

const char *const rotation_phases[] = {"none",    "prepare", "trust", "clients",
                                       "issuers", "retire",  NULL};

const struct field rotation_file_fields[] = {
    {"phase", FIELD_WORD, offsetof(struct rotation_file, phase), rotation_phases},
    {"grace", FIELD_NUMBER, offsetof(struct rotation_file, grace_s)},
    {"reissued", FIELD_NUMBER, offsetof(struct rotation_file, reissued_s)},
    {"force", FIELD_BOOL, offsetof(struct rotation_file, force)},
    {"confirmed", FIELD_TEXT, offsetof(struct rotation_file, confirmed)},
    {"waits_for", FIELD_TEXT, offsetof(struct rotation_file, waits_for)},
    {"connected", FIELD_TEXTS, offsetof(struct rotation_file, connected)},
    {"blocked", FIELD_BOOL, offsetof(struct rotation_file, blocked)},
    {0},
};

enum rc rotation_file_read(const char *dir, struct arena *arena, struct rotation_file *out,
                           struct err *err)
{
    CA_OWNER_SCOPE(dir);
    AUTO(buf_fini) struct buf text = {0};
    const char *path = arena_printf(arena, "%s/" ROTATION_FILE, dir);
    struct err why = {0};
    *out = (struct rotation_file){.grace_s = ROTATION_GRACE_S, .confirmed = "", .waits_for = ""};
    enum rc rc = atomic_file_read(path, &text, &why);
    if (rc != RC_OK)
        return rc == RC_NOT_FOUND ? RC_OK : err_set(err, rc, "%s", why.text);
    if (fields_read(rotation_file_fields, buf_slice(&text), arena, out) == RC_OK &&
        out->phase != ROTATION_NONE)
        return RC_OK;
    return err_set(
        err, RC_CORRUPT,
        "%s is damaged: delete it, and continue with `moat pki rotate-ca --recovery-key FILE`",
        path);
}
