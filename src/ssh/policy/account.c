#include "ssh/policy/account.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/os/account.h"
#include "ssh/config/words.h"
#include "ssh/policy/keys.h"
#include "ssh/proto/pattern.h"
#include "ssh/proto/wire.h"

#include <errno.h>
#include <search.h>
#include <unistd.h>

/* ---- Looking up system accounts ---- */

static enum rc find_groups(struct permit_account *a, const struct os_account *found,
                           struct err *err)
{
    gid_t gids[PERMIT_GROUPS_MAX];
    a->n_groups = os_account_groups(found, gids, PERMIT_GROUPS_MAX);
    if (a->n_groups == 0)
        return err_set(err, RC_LIMIT, "%s is in more than %u groups", a->name, PERMIT_GROUPS_MAX);
    size_t size = a->n_groups * sizeof(*gids);
    const char **names = arena_alloc(&a->arena, a->n_groups * sizeof(*names));
    a->gids = memcpy(arena_alloc(&a->arena, size), gids, size);
    a->groups = names;
    for (size_t i = 0; i < a->n_groups; i++) {
        AUTO(mem_free_at) char *name = NULL;
        enum rc rc = os_group_name(gids[i], &name);
        /* Fail if the lookup fails, because the unknown group might be in DenyGroups. */
        if (rc != RC_OK && rc != RC_NOT_FOUND)
            return err_set(err, rc, "cannot look up group %u of %s: %s", gids[i], a->name,
                           strerrordesc_np(errno));
        names[i] = arena_string(&a->arena, slice_str(name ? name : ""));
    }
    return RC_OK;
}

enum rc permit_account_find(const char *name, struct permit_account *out, struct err *err)
{
    AUTO(os_account_fini) struct os_account found = {0};
    enum rc rc =
        name ? os_account_find(name, &found, err) : os_account_find_uid(geteuid(), &found, err);
    if (rc != RC_OK)
        return rc;
    struct permit_account a = {.uid = found.uid, .gid = found.gid};
    a.name = arena_string(&a.arena, slice_str(found.name));
    a.home = arena_string(&a.arena, slice_str(found.home));
    a.shell = arena_string(&a.arena, slice_str(found.shell));
    a.expiry_s = os_account_expiry_s(&found);
    rc = find_groups(&a, &found, err);
    if (rc == RC_OK)
        *out = a;
    else
        permit_account_fini(&a);
    return rc;
}

bool permit_lists_group(const struct permit_account *a, const struct sshconf_strings *list)
{
    for (size_t i = 0; i < list->n; i++)
        for (size_t j = 0; j < a->n_groups; j++)
            if (*a->groups[j] &&
                ssh_pattern_matches(slice_str(list->values[i]), slice_str(a->groups[j]), false))
                return true;
    return false;
}

void permit_account_fini(struct permit_account *a)
{
    arena_fini(&a->arena);
    *a = (struct permit_account){0};
}

/* ---- Serialization ---- */

void permit_account_encode(const struct permit_account *a, struct buf *out)
{
    ssh_wr_string(out, slice_str(a->name));
    ssh_wr_string(out, slice_str(a->home));
    ssh_wr_string(out, slice_str(a->shell ? a->shell : ""));
    buf_append_u32_big(out, a->uid);
    buf_append_u32_big(out, a->gid);
    buf_append_u64_big(out, a->expiry_s);
    for (size_t i = 0; i < a->n_groups; i++) {
        buf_append_u8(out, true);
        buf_append_u32_big(out, a->gids[i]);
        ssh_wr_string(out, slice_str(a->groups[i]));
    }
    buf_append_u8(out, false);
}

enum rc permit_account_decode(struct slice bytes, struct permit_account *out)
{
    struct rd r = {.in = bytes};
    struct permit_account a = {0};
    a.name = arena_string(&a.arena, ssh_rd_string(&r));
    a.home = arena_string(&a.arena, ssh_rd_string(&r));
    a.shell = arena_string(&a.arena, ssh_rd_string(&r));
    a.uid = rd_u32_big(&r);
    a.gid = rd_u32_big(&r);
    a.expiry_s = rd_u64_big(&r);
    for (; rd_u8(&r) && a.n_groups < PERMIT_GROUPS_MAX; a.n_groups++) {
        gid_t *gids = sshconf_grow(&a.arena, a.gids, a.n_groups, sizeof(*gids));
        const char **names = sshconf_grow(&a.arena, a.groups, a.n_groups, sizeof(*names));
        gids[a.n_groups] = rd_u32_big(&r);
        names[a.n_groups] = arena_string(&a.arena, ssh_rd_string(&r));
        a.gids = gids;
        a.groups = names;
    }
    enum rc rc = rd_done(&r);
    if (rc == RC_OK)
        *out = a;
    else
        permit_account_fini(&a);
    return rc;
}

/* ---- An account's key files ---- */

struct listing {
    const struct permit_account *account;
    const struct sshconf_owner *owner; /* NULL if StrictModes is off */
    enum permit_files which;
    struct sshconf_files *files;
    struct arena *arena;
    struct permit_file **end; /* of the list */
    void *listed;             /* a search tree of struct permit_file, by role and setting */
};

static int compare_files(const void *x, const void *y)
{
    const struct permit_file *a = x;
    const struct permit_file *b = y;
    return a->role != b->role ? (int)a->role - (int)b->role : strcmp(a->setting, b->setting);
}

static void keep(void *file)
{
    (void)file; /* the arena owns the file */
}

const struct permit_file *permit_file_find(const struct permit_file *from, enum permit_role role,
                                           const char *setting)
{
    while (from && (!setting || from->role != role || strcmp(from->setting, setting) != 0))
        from = from->next;
    return from;
}

/* Expand %h, %u, %U and %% in a path (sshd_config(5), TOKENS). A relative path is relative to the
 * home directory. The caller frees the result. */
static char *expand(const struct permit_account *a, const char *setting)
{
    AUTO(buf_fini) struct buf path = {0};
    for (const char *at = setting; *at; at++) {
        bool token = *at == '%';
        at += token;
        if (!token || *at == '%')
            buf_append_u8(&path, (uint8_t)*at);
        else if (*at == 'U')
            buf_printf(&path, "%u", a->uid);
        else
            buf_append_str(&path, *at == 'h' ? a->home : a->name);
    }
    buf_append_u8(&path, '\0');
    const char *text = (const char *)path.p;
    return *text == '/' ? mem_strdup(text) : mem_printf("%s/%s", a->home, text);
}

static void list_file(struct listing *l, enum permit_role role, const char *setting,
                      const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    struct permit_file *f = arena_zalloc(l->arena, sizeof(*f));
    f->role = role;
    f->setting = setting;
    f->is_enrolled = strcmp(setting, PERMIT_ENROLLED) == 0;
    f->path = arena_string(l->arena, slice_str(path));
    if (sshconf_files_read(l->files, path, l->owner, &text, &f->failure) == RC_OK)
        f->text = arena_copy(l->arena, buf_slice(&text));
    *l->end = f;
    l->end = &f->next;
    void *added = tsearch(f, &l->listed, compare_files);
    must(added);
}

static void list_setting(struct listing *l, enum permit_role role, const char *setting)
{
    if (!setting ||
        tfind(&(struct permit_file){.role = role, .setting = setting}, &l->listed, compare_files))
        return;
    bool own = l->which == PERMIT_FILES_OWN;
    AUTO(mem_free_at) char *path = own ? expand(l->account, setting) : mem_strdup(setting);
    AUTO(buf_fini) struct buf paths = {0};
    if (own && strpbrk(setting, "*?["))
        sshconf_files_glob(l->files, path, &paths);
    else
        list_file(l, role, setting, path);
    for (size_t at = 0, n = 0; at < paths.n && n < PERMIT_WILDCARD_FILES_MAX; n++) {
        list_file(l, role, setting, (const char *)paths.p + at);
        at += strlen((const char *)paths.p + at) + 1;
    }
}

static void list_rules(void *arg, const struct sshconf_rules *rules)
{
    struct listing *l = arg;
    if (l->which == PERMIT_FILES_OWN) {
        for (size_t i = 0; i < rules->authorized_keys_file.n; i++)
            list_setting(l, PERMIT_KEYS, rules->authorized_keys_file.values[i]);
        list_setting(l, PERMIT_PRINCIPALS, rules->authorized_principals_file.value);
    } else {
        list_setting(l, PERMIT_CAS, rules->trusted_user_ca_keys.value);
        for (size_t i = 0; i < rules->revoked_keys.n; i++)
            list_setting(l, PERMIT_REVOKED, rules->revoked_keys.values[i]);
    }
}

static void list_banner(void *arg, const struct sshconf_rules *rules)
{
    list_setting(arg, PERMIT_BANNER, rules->banner.value);
}

void permit_account_list(const struct permit_account *a, const struct sshconf_server *server,
                         enum permit_files which, struct sshconf_files *files, struct arena *arena,
                         struct permit_file **list)
{
    struct sshconf_owner owner = {a->uid, a->home};
    bool strict = which == PERMIT_FILES_OWN && server->strict_modes.value;
    struct listing l = {a, strict ? &owner : NULL, which, files, arena, list};
    struct sshconf_connection c = {a->name, a->groups, a->n_groups};
    while (*l.end)
        l.end = &(*l.end)->next;
    sshconf_server_variants(server, &c, list_rules, &l);
    if (which == PERMIT_FILES_ROOT && server->enrolled)
        list_file(&l, PERMIT_KEYS, PERMIT_ENROLLED,
                  arena_printf(arena, "%s/%s", server->enrolled, a->name));
    /* Include every Banner file, even from Match blocks for other users. A client that gives a
     * nonexistent user name also gets a banner, and the hub takes that banner from the files of an
     * existing account. */
    if (which == PERMIT_FILES_ROOT && server->has_banner)
        sshconf_server_variants(server, &(struct sshconf_connection){0}, list_banner, &l);
    tdestroy(l.listed, keep);
}

void permit_account_read(const struct permit_account *a, const struct sshconf_server *server,
                         enum permit_files which, struct sshconf_files *files)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct permit_file *list = NULL;
    permit_account_list(a, server, which, files, &arena, &list);
}
