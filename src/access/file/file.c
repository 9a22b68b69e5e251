#include "access/file/file.h"

#include "access/file/inner.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define READ_STEP (64 << 10)

/* The hub's own policy file allows empty sections, but in an access file they are mistakes.
 * NOLINTNEXTLINE(misc-no-recursion): reader_expand has limited the depth */
static void check_hub(struct reader *r, const struct yml_node *node, struct slice name)
{
    reader_check_not_empty(r, node, name);
    for (size_t i = 0; i < node->n; i++)
        check_hub(r, node->values[i], node->kind == YML_MAPPING ? node->keys[i]->text : name);
}

static void read_sections(struct reader *r, const struct yml_node *root)
{
    struct access_model *m = &r->file.model;
    reader_check_fields(r, root, PLACE_TOP);
    struct field tenants = reader_field(r, root, "tenants");
    m->tenants = reader_bool(r, tenants);
    m->tenants_line = tenants.at.line;
    struct field audit = reader_field(r, root, "audit");
    m->audit = reader_bool(r, audit);
    m->audit_line = audit.at.line;
    struct field users = reader_field(r, root, "users");
    if (users.value)
        reader_users(r, users);
    else
        reader_fail(r, root->at, "the file has no `users:` section; add it, with all users");
    reader_all_limits(r, reader_field(r, root, "limits"));
    const struct yml_node *hub = reader_field(r, root, "hub").value;
    if (hub && hub->kind != YML_MAPPING)
        reader_fail(r, hub->at, "expected a mapping, such as {reserve: ['localhost:2379']}");
    else if (hub)
        check_hub(r, hub, SLICE_LIT("hub"));
    r->file.hub = hub;
    reader_tests(r, reader_field(r, root, "tests"));
}

static enum rc read_all(int fd, struct buf *out)
{
    while (out->n <= ACCESS_FILE_BYTES_MAX) {
        buf_reserve(out, READ_STEP);
        ssize_t n = read(fd, out->p + out->n, READ_STEP);
        if (n == 0)
            break;
        if (n < 0 && errno != EINTR)
            return rc_of_errno(errno);
        out->n += n > 0 ? (size_t)n : 0;
    }
    return RC_OK;
}

enum rc access_file_read(const char *path, struct access_file *out, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    char why[ERR_TEXT_MAX];
    bool is_stdin = strcmp(path, "-") == 0;
    int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    enum rc rc = fd < 0 ? rc_of_errno(errno) : read_all(fd, &text);
    if (rc != RC_OK)
        err_set(err, rc, "cannot read the access file \"%s\": %s", path,
                strerror_r(errno, why, sizeof(why)));
    if (fd >= 0 && !is_stdin)
        close(fd);
    return rc == RC_OK ? access_file_parse(path, buf_slice(&text), out, err) : rc;
}

static const char *directory_of(struct arena *a, const char *path)
{
    const char *slash = strrchr(path, '/');
    return !slash          ? "."
           : slash == path ? "/"
                           : arena_string(a, slice_of(path, (size_t)(slash - path)));
}

enum rc access_file_parse(const char *path, struct slice text, struct access_file *out,
                          struct err *err)
{
    struct reader r = {.arena = &r.file.arena, .err = err};
    r.file.path =
        strcmp(path, "-") == 0 ? "standard input" : arena_string(r.arena, slice_str(path));
    r.file.dir = directory_of(r.arena, path);
    if (text.n > ACCESS_FILE_BYTES_MAX)
        reader_fail(&r, (struct yml_position){1, 1},
                    "the file is larger than %d MiB; check that it is the access file",
                    ACCESS_FILE_BYTES_MAX >> 20);
    const struct yml_node *root = r.failed ? NULL : reader_load(&r, text);
    root = root ? reader_expand(&r, root) : NULL;
    if (root && !r.failed)
        read_sections(&r, root);
    if (r.failed) {
        access_file_fini(&r.file);
        return RC_INVALID;
    }
    *out = r.file;
    return RC_OK;
}

void access_file_fini(struct access_file *f)
{
    arena_fini(&f->arena);
    arena_fini(&f->nodes);
    *f = (struct access_file){0};
}
