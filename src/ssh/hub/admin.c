#include "ssh/hub/admin.h"

#include "core/base/mem.h"
#include "net/io/conn.h"
#include "net/io/std_streams.h"
#include "net/stream/splice.h"
#include "ssh/config/words.h"
#include "ssh/hub/names.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int hub_admin_address(const char *control, struct io_address *out)
{
    const char *slash = strrchr(control, '/');
    *out = (struct io_address){.kind = IO_ADDRESS_UNIX};
    if (snprintf(out->path, IO_PATH_MAX, "%s", control) < IO_PATH_MAX || !slash)
        return -1;
    AUTO(mem_free_at) char *dir = mem_printf("%.*s/", (int)(slash - control), control);
    int fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    snprintf(out->path, IO_PATH_MAX, "/proc/self/fd/%d%s", fd, slash);
    return fd;
}

static enum rc dial(const char *control, int *out, struct err *err)
{
    struct io_address address;
    struct io_sockaddr to = {.un.sun_family = AF_UNIX};
    struct timeval wait = {HUB_ADMIN_WAIT_S};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return err_set(err, RC_NO_FDS, "cannot create a socket: %s", strerrordesc_np(errno));
    int dir = hub_admin_address(control, &address);
    memcpy(to.un.sun_path, address.path, IO_PATH_MAX);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
    int errnum = connect(fd, &to.any, sizeof(to.un)) == 0 ? 0 : errno;
    if (dir >= 0)
        close(dir);
    if (errnum == 0) {
        *out = fd;
        return RC_OK;
    }
    close(fd);
    if (errnum == EACCES)
        return err_set(err, RC_PERMISSION,
                       "%s: Permission denied; run this command as the user who started the hub",
                       control);
    return err_set(err, RC_NOT_FOUND,
                   "cannot connect to a hub at %s (%s); run this command as the user who started "
                   "the hub, with the same -f, --state-dir or --control",
                   control, strerrordesc_np(errnum));
}

/* Connect to the control socket, send a request, and read the status line of the response. The rest
 * of the response stays unread in *fd. */
static enum rc begin(const char *control, const char *verb, const char *name, int *fd,
                     struct err *err)
{
    AUTO(mem_free_at) char *request = mem_printf("%s %s\n", verb, name);
    char line[ERR_TEXT_MAX];
    size_t n = 0;
    enum rc rc = dial(control, fd, err);
    if (rc != RC_OK)
        return rc;
    (void)send(*fd, request, strlen(request), MSG_NOSIGNAL);
    while (n < sizeof(line) - 1 && read(*fd, &line[n], 1) == 1 && line[n] != '\n')
        n++;
    line[n] = '\0';
    if (strcmp(line, "ok") == 0)
        return RC_OK;
    close(*fd);
    if (n == 0)
        return err_set(err, RC_CLOSED, "the hub at %s did not respond; see the hub's log", control);
    return err_set(err, RC_INVALID, "%s", line);
}

enum rc hub_admin_request(const char *control, const char *verb, const char *name, struct buf *out,
                          struct err *err)
{
    char piece[BUFSIZ];
    int fd = -1;
    ssize_t n;
    enum rc rc = begin(control, verb, name, &fd, err);
    if (rc != RC_OK)
        return rc;
    while ((n = read(fd, piece, sizeof(piece))) > 0)
        buf_append(out, piece, (size_t)n);
    close(fd);
    return n == 0 ? RC_OK
                  : err_set(err, RC_CLOSED, "the hub at %s closed the connection unexpectedly",
                            control);
}

bool hub_admin_finds_hub(const char *control)
{
    int fd = -1;
    return dial(control, &fd, NULL) == RC_OK && close(fd) == 0;
}

static bool parse_endpoint(char *line, struct arena *arena, struct permit_endpoint *e)
{
    enum { ACCOUNT, NAME, OWNER, PUBLISHED, INVITES, FILE_NAME, LINE, ALLOWED, FIELDS };
    char *f[FIELDS];
    if (!names_split(line, f, FIELDS))
        return false;
    struct permit_allowed *allowed = arena_zalloc(arena, sizeof(*allowed));
    *e = (struct permit_endpoint){
        .account = f[ACCOUNT],
        .owner = f[OWNER],
        .published = *f[PUBLISHED] == '1',
        .invites = *f[INVITES] == '1',
        .at = {*f[FILE_NAME] ? f[FILE_NAME] : NULL, (unsigned)strtoul(f[LINE], NULL, 10)},
        .allowed = allowed};
    for (char *key; allowed->n < PERMIT_ALLOWED_MAX && (key = strsep(&f[ALLOWED], ",")) && *key;)
        snprintf(allowed->keys[allowed->n++], SSH_FINGERPRINT_MAX, "%s", key);
    return address_parse(f[NAME], &e->name, NULL) == RC_OK;
}

enum rc hub_admin_endpoints(const char *control, struct arena *arena, struct permit_endpoint **out,
                            size_t *n, struct err *err)
{
    AUTO(buf_fini) struct buf answer = {0};
    size_t lines = 0;
    enum rc rc = hub_admin_request(control, "endpoints", "", &answer, err);
    if (rc != RC_OK)
        return rc;
    buf_append_u8(&answer, '\0');
    for (size_t i = 0; i < answer.n; i++)
        lines += answer.p[i] == '\n';
    char *rest = memcpy(arena_alloc(arena, answer.n), answer.p, answer.n);
    struct permit_endpoint *all = arena_alloc(arena, (lines + 1) * sizeof(*all));
    for (size_t i = 0; i < lines; i++)
        if (!parse_endpoint(strsep(&rest, "\n"), arena, &all[i]))
            return err_set(err, RC_MALFORMED, "the hub at %s runs a different version of moat",
                           control);
    *out = all;
    *n = lines;
    return RC_OK;
}

/* Collect the values of all fields whose first character is `kind`. `fields` is a sequence of
 * NUL-terminated strings that ends with an empty string. */
static const char *const *values_of(const char *fields, char kind, struct arena *arena, size_t *n)
{
    const char **values = NULL;
    for (*n = 0; *fields; fields += strlen(fields) + 1) {
        if (*fields != kind)
            continue;
        values = sshconf_grow(arena, values, *n, sizeof(*values));
        values[(*n)++] = fields + 1;
    }
    return values;
}

static const char *value_of(const char *fields, char kind, struct arena *arena)
{
    size_t n;
    const char *const *values = values_of(fields, kind, arena, &n);
    return n > 0 ? values[0] : NULL;
}

enum rc hub_admin_settings(const char *control, struct arena *arena, struct hub_settings *out,
                           struct err *err)
{
    AUTO(buf_fini) struct buf answer = {0};
    enum rc rc = hub_admin_request(control, "settings", "", &answer, err);
    if (rc != RC_OK)
        return rc;
    struct slice all = arena_copy(arena, buf_slice(&answer));
    const char *fields = (const char *)all.p;
    size_t end = 0;
    while (end < all.n && fields[end])
        end += strnlen(fields + end, all.n - end) + 1;
    if (end >= all.n)
        return err_set(err, RC_CLOSED, "the hub at %s closed the connection unexpectedly", control);
    *out = (struct hub_settings){
        .args = {.file = value_of(fields, 'f', arena), .strict = value_of(fields, 's', arena)},
        .state_dir = value_of(fields, 'd', arena),
        .policy = value_of(fields, 'P', arena),
        .policy_text = slice_skip(all, end + 1)};
    out->args.options = values_of(fields, 'o', arena, &out->args.n_options);
    out->args.ports = values_of(fields, 'p', arena, &out->args.n_ports);
    out->args.host_keys = values_of(fields, 'h', arena, &out->args.n_host_keys);
    return RC_OK;
}

static void on_done(void *loop, const struct splice *s, enum rc why)
{
    (void)s;
    (void)why;
    io_loop_stop(loop);
}

enum rc hub_admin_connect(const char *control, const char *name, struct err *err)
{
    struct io_loop *loop;
    int fd = -1;
    enum rc rc = io_loop_new(&(struct io_loop_options){.command = true}, &loop, err);
    if (rc != RC_OK)
        return rc;
    rc = begin(control, "connect", name, &fd, err);
    if (rc == RC_OK) {
        struct splice *s = splice_new(
            &(struct splice_options){.env = io_loop_env(loop), .arg = loop, .done = on_done});
        struct layer *far = splice_end(s, 0);
        io_stdio_start(loop, splice_end(s, 1), true);
        if (!io_conn_adopt(loop, fd, far))
            far->ops->close(
                far, rc = err_set(err, RC_NO_FDS, "cannot add the connection to the event loop"));
        io_loop_run(loop);
    }
    io_loop_free(loop);
    return rc;
}
