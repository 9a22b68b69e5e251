/* snapshot - the etcdctl command snapshot save, which downloads a member's data into one file. The
 * other snapshot commands work offline on such files.
 *
 * The server sends the file followed by its SHA-256 hash. The file is written under a temporary
 * name, and renamed once it is complete and synced to disk. */
#include "cmd/ctl/print.h"
#include "cmd/ctl/progress.h"
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/text/gotext.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SECTOR      512 /* a database is a multiple of this; the rest is the digest */
#define SHA256_SIZE 32

struct saving {
    int fd;
    uint64_t size;
    struct buf version; /* of the server */
};

/* The system's reason between head and tail. */
static int fail_with_errno(const char *head, const char *tail)
{
    struct buf why = {0};
    go_errno(errno, &why);
    cli_fail(EXIT_INTERRUPTED, "%s%.*s%s", head, (int)why.n, (const char *)why.p, tail);
    buf_fini(&why);
    return EXIT_INTERRUPTED;
}

static int take_chunk(struct saving *s, struct slice message, struct progress *bar)
{
    struct arena arena = {0};
    struct pb_snapshot_response r;
    int code = EXIT_OK;
    if (wire_decode(&wire_snapshot_response, message, &arena, &r) != RC_OK) {
        code = cli_fail(EXIT_INTERRUPTED,
                        "could not write snapshot: the server sent a malformed message");
    } else if (fd_write_all(s->fd, r.blob) != RC_OK) {
        code = fail_with_errno("could not write snapshot: ", "");
    } else {
        s->size += r.blob.n;
        if (r.version.n > 0 && s->version.n == 0)
            buf_append_slice(&s->version, r.version);
        progress_total(bar, s->size + r.remaining_bytes);
        progress_set(bar, s->size);
    }
    arena_fini(&arena);
    return code;
}

static int receive(struct ctl *ctl, struct saving *s)
{
    const struct pb_snapshot_request request = {0};
    struct buf message = {0};
    struct progress bar;
    int code = EXIT_OK;
    /* The stream has a deadline only if one was asked for. */
    bool limited = flag_changed(ctl->flags, "command-timeout");
    uint64_t deadline = limited ? ctl_deadline(ctl) : BLOCKING_FOREVER;
    struct client_call *call = client_start(
        ctl->calls.client, &(struct client_request){METHOD_SNAPSHOT, &request, deadline},
        &ctl->calls.status);
    if (!call)
        return ctl_call_failed(ctl, EXIT_INTERRUPTED, NULL);
    progress_begin(&bar, "snapshot", 0);
    enum rc rc;
    while ((rc = client_await(ctl->calls.client, call, deadline, &message)) == RC_OK &&
           code == EXIT_OK)
        code = take_chunk(s, buf_slice(&message), &bar);
    progress_end(&bar);
    if (code == EXIT_OK && rc == RC_TIMEOUT) {
        code = cli_fail(EXIT_INTERRUPTED, "could not write snapshot: context deadline exceeded");
    } else if (code == EXIT_OK) {
        client_status_copy(&ctl->calls.status, client_call_status(call));
        if (ctl->calls.status.code != GRPC_OK)
            code = ctl_call_failed(ctl, EXIT_INTERRUPTED, "could not write snapshot: %s");
    }
    if (code == EXIT_OK && s->size % SECTOR != SHA256_SIZE)
        code = cli_fail(EXIT_INTERRUPTED, "sha256 checksum not found [bytes: %llu]",
                        (unsigned long long)s->size);
    client_call_free(call);
    buf_fini(&message);
    return code;
}

static int save(struct ctl *ctl, const char *path, const char *part, struct saving *s)
{
    s->fd = atomic_file_begin(AT_FDCWD, part);
    if (s->fd < 0) {
        char *head = mem_printf("could not open %s (open %s: ", part, part);
        int code = fail_with_errno(head, ")");
        free(head);
        return code;
    }
    int code = receive(ctl, s);
    if (code == EXIT_OK && fsync(s->fd) < 0)
        code = fail_with_errno("could not fsync snapshot: ", "");
    if (close(s->fd) < 0 && code == EXIT_OK)
        code = fail_with_errno("could not close file descriptor: ", "");
    if (code == EXIT_OK && !atomic_file_commit(AT_FDCWD, part, path)) {
        char *head =
            mem_printf("could not rename %s to %s (rename %s %s: ", part, path, part, path);
        code = fail_with_errno(head, ")");
        free(head);
    }
    if (code != EXIT_OK)
        unlink(part);
    return code;
}

int cmd_snapshot_save(struct ctl *ctl)
{
    struct saving s = {0};
    if (ctl->args.n != 1)
        return cli_fail(EXIT_BAD_ARGS, "snapshot save expects one argument <filename>");
    int code = ctl_setup(ctl);
    if (code != EXIT_OK)
        return code;
    const struct slice *endpoints = ctl->settings.endpoints;
    size_t n = ctl->settings.endpoints_n;
    /* Of the client directory's endpoints, the first that answers is used. */
    if (n != 1 && connect_origin(&ctl->choice, "endpoints") != CONNECT_DIRECTORY) {
        struct buf list = {0};
        for (size_t i = 0; i < n; i++)
            buf_printf(&list, "%s%.*s", i ? " " : "", (int)endpoints[i].n,
                       (const char *)endpoints[i].p);
        cli_fail(EXIT_INTERRUPTED,
                 "snapshot must be requested to one selected node, not multiple [%.*s]",
                 (int)list.n, (const char *)list.p);
        buf_fini(&list);
        return EXIT_INTERRUPTED;
    }
    ctl->calls.client = ctl_client(ctl, endpoints, n, &code);
    if (!ctl->calls.client)
        return code == EXIT_BAD_CONNECTION ? EXIT_INTERRUPTED : code;
    char *part = mem_printf("%s.part", ctl->args.v[0]);
    code = save(ctl, ctl->args.v[0], part, &s);
    free(part);
    if (code == EXIT_OK)
        printf("Snapshot saved at %s\n", ctl->args.v[0]);
    if (code == EXIT_OK && s.version.n > 0)
        printf("Server version %.*s\n", (int)s.version.n, (const char *)s.version.p);
    buf_fini(&s.version);
    return code;
}

int cmd_offline(struct ctl *ctl)
{
    ctl->offline = true;
    int code = ctl_setup(ctl);
    return code == EXIT_OK ? ctl->caller->offline(ctl->cli) : code;
}
