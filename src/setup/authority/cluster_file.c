#include "setup/authority/cluster_file.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "pki/ca/owner.h"
#include "setup/authority/member_url.h"
#include "setup/mailbox/token.h"

#include <unistd.h>

static const struct field cluster_fields[] = {
    {"cluster", FIELD_TEXT, offsetof(struct cluster_file, id)},
    {"first", FIELD_TEXT, offsetof(struct cluster_file, first)},
    {"endpoints", FIELD_TEXTS, offsetof(struct cluster_file, endpoints)},
    {"names", FIELD_TEXTS, offsetof(struct cluster_file, names)},
    {"founded", FIELD_BOOL, offsetof(struct cluster_file, founded)},
    {0},
};

static bool is_complete(const struct cluster_file *f)
{
    struct address address;
    for (size_t i = 0; i < f->endpoints.n; i++)
        if (member_url_parse(f->endpoints.v[i], &address, NULL) != RC_OK)
            return false;
    return f->endpoints.n > 0 && strlen(f->id) == TOKEN_CLUSTER_LEN &&
           strspn(f->id, "0123456789abcdef") == TOKEN_CLUSTER_LEN;
}

enum rc cluster_file_read(const char *dir, struct arena *arena, struct cluster_file *out,
                          struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" CA_CLUSTER_FILE, dir);
    AUTO(mem_free_at) char *record = mem_printf("%s/record", dir);
    AUTO(buf_fini) struct buf text = {0};
    struct err why = {0};
    enum rc rc = atomic_file_read(path, &text, &why);
    if (rc == RC_NOT_FOUND && access(record, F_OK) == 0)
        return err_set(err, rc,
                       "the CA in %s does not belong to a cluster that `moat init` created: issue "
                       "its certificates with `moat pki issue`",
                       dir);
    if (rc == RC_NOT_FOUND)
        return err_set(err, rc,
                       "there is no CA in %s: run the command where the CA is, or create a cluster "
                       "with `moat init`. If the CA is lost, run `moat "
                       "pki recover` on a member",
                       dir);
    if (rc == RC_PERMISSION)
        return err_set(err, rc, "%s: run the command as root, or as the owner of %s", why.text,
                       dir);
    if (rc != RC_OK)
        return err_set(err, rc, "%s", why.text);
    if (fields_read(cluster_fields, text_trim_blanks(buf_slice(&text)), arena, out) != RC_OK ||
        !is_complete(out))
        return err_set(err, RC_CORRUPT,
                       "%s is damaged: it must be a JSON object with \"cluster\" and a list of "
                       "https \"endpoints\"; restore the file from your copy of the CA directory",
                       path);
    return RC_OK;
}

enum rc cluster_file_write(const struct ca_dir *ca, const struct cluster_file *f, struct err *err)
{
    AUTO(mem_free_at) char *path = ca_path(ca, CA_CLUSTER_FILE);
    AUTO(buf_fini) struct buf text = {0};
    fields_write(cluster_fields, f, &text);
    buf_append_u8(&text, '\n');
    return atomic_file_write(path, buf_slice(&text), ATOMIC_FILE_PUBLIC, err);
}
