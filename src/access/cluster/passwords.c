/* Gives users the passwords of a directory, in which each file has a user's name. */
#include "access/cluster/tracking.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/os/disk.h"
#include "core/text/encoding.h"
#include "core/text/utf8.h"

#include <sys/stat.h>

struct walk {
    struct access_proposal *p;
    bool write;
    struct err *err;
};

/* Setting an equal password would invalidate the user's tokens, so try to log in first. */
static void set_password(const struct walk *w, const char *name, struct slice password)
{
    struct calls *c = &w->p->connection.link.calls;
    const struct pb_authenticate_request login = {slice_str(name), password};
    const struct pb_auth_user_change_password_request change = {login.name, password};
    AUTO(mem_free_at) char *action = mem_printf("set the password of %s", name);
    enum rc rc = calls_run(c, METHOD_AUTHENTICATE, &login, NULL);
    if (rc != RC_OK && calls_failed_with(c, ETCD_AUTH_FAILED)) {
        if (access_ticket_check(w->p, w->err) != RC_OK)
            return;
        rc = calls_run(c, METHOD_USER_CHANGE_PASSWORD, &change, NULL);
        w->p->passwords_set += rc == RC_OK;
    }
    calls_explain(c, rc, action, w->err);
}

/* Each file is read twice, which a pipe does not allow. */
static enum rc read_file(const char *path, struct buf *out, struct err *err)
{
    struct stat st;
    if (stat(path, &st) == 0 && !S_ISREG(st.st_mode))
        return err_set(err, RC_INVALID, "%s is not a regular file; replace or remove it", path);
    return atomic_file_read(path, out, err);
}

/* A volume of Kubernetes also has entries such as ..data. */
static void visit(void *arg, const char *name)
{
    const struct walk *w = arg;
    const struct access_caller *caller = &w->p->caller;
    AUTO(secret_buf_fini) struct buf file = {0};
    AUTO(secret_buf_fini) struct buf text = {0};
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", w->p->password_dir, name);
    if (name[0] == '.' || w->err->rc != RC_OK || read_file(path, &file, w->err) != RC_OK)
        return;
    encoding_normalize(buf_slice(&file), &text);
    struct slice password = buf_slice(&text);
    password.n -= slice_has_suffix(password, SLICE_LIT("\n"));
    const struct access_user *user = access_model_find(&w->p->target.after, slice_str(name));
    if (!user)
        err_set(w->err, RC_INVALID, "%s: no such user; add it to %s, or remove this file", path,
                w->p->file->path);
    else if (password.n == 0 || password.n > BCRYPT_BYTES_MAX || slice_has_byte(password, 0))
        err_set(w->err, RC_INVALID, "%s: a password must have 1 to %u bytes, and no NUL byte", path,
                BCRYPT_BYTES_MAX);
    else if (slice_has_byte(password, '\n'))
        err_set(w->err, RC_INVALID, "%s: a password must be one line; remove the other lines",
                path);
    else if (!utf8_valid(password))
        err_set(w->err, RC_INVALID, "%s is not valid UTF-8; save the file as UTF-8", path);
    else if (caller->kind == CALLER_PASSWORD && slice_is(caller->name, name) &&
             !secret_eq(caller->password, password))
        err_set(w->err, RC_INVALID, "%s would end your own login; log in with a certificate", path);
    else if (w->write)
        set_password(w, name, password);
    else
        w->p->has_password_file[user - w->p->target.after.users] = true;
}

enum rc access_passwords_sync(struct access_proposal *p, bool write, struct err *err)
{
    struct disk disk;
    if (!p->password_dir)
        return RC_OK;
    struct calls *c = &p->connection.link.calls;
    if (write && p->caller.kind == CALLER_PASSWORD && client_login(c->client, &c->status) != RC_OK)
        return calls_explain(c, RC_INVALID, "log in", err);
    os_disk_init(&disk);
    enum rc rc = disk_list(&disk, p->password_dir, visit, &(struct walk){p, write, err}, err);
    return rc == RC_OK ? err->rc : rc;
}
