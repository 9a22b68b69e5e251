#include "cmd/data/recover_owner.h"

#include "core/base/mem.h"
#include "core/os/account.h"
#include "setup/command/separate.h"
#include "setup/profile/places.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define GROUPS_MAX 64

enum rc recover_find_owner(const struct local_member *m, struct account *out, struct err *err)
{
    struct stat st;
    *out = (struct account){0};
    if (geteuid() != 0)
        return RC_OK;
    if (stat(m->db, &st) != 0)
        return errno == ENOENT
                   ? err_set(err, RC_NOT_FOUND,
                             "%s does not exist: specify the server's --data-dir", m->db)
                   : err_set(err, rc_of_errno(errno), "cannot examine %s: %s", m->db,
                             strerrordesc_np(errno));
    *out = (struct account){.uid = st.st_uid, .gid = st.st_gid};
    enum rc rc = account_check_path(out, m->db, err);
    return rc == RC_OK && *m->wal_dir ? account_check_path(out, m->wal_dir, err) : rc;
}

static const char *absolute_path(const char *path, struct arena *arena)
{
    AUTO(mem_free_at) char *absolute = *path ? places_absolute(path) : NULL;
    return absolute ? arena_string(arena, slice_str(absolute)) : "";
}

enum rc recover_become_owner(const struct account *owner, struct local_member *m, bool prompts,
                             struct err *err)
{
    gid_t groups[GROUPS_MAX];
    AUTO(os_account_fini) struct os_account a = {0};
    if (owner->uid == 0)
        return RC_OK;
    bool is_relative = *m->data_dir != '/';
    m->data_dir = absolute_path(m->data_dir, &m->arena);
    m->wal_dir = absolute_path(m->wal_dir, &m->arena);
    bool known = os_account_find_uid(owner->uid, &a, NULL) == RC_OK;
    const struct separate_options opt = {groups,
                                         known ? os_account_groups(&a, groups, GROUPS_MAX) : 0,
                                         .dir = m->data_dir, .reads_line = prompts};
    if (!separate_become(owner, &opt))
        return err_set(err, RC_PERMISSION,
                       "cannot switch to the owner of %s: run this command as user %u", m->db,
                       (unsigned)owner->uid);
    if (is_relative && access(m->data_dir, X_OK) != 0) /* such as a copy below /root */
        m->data_dir = ".";
    return RC_OK;
}
