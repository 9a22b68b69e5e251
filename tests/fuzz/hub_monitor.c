/* fuzz: ssh/hub */
/* Any bytes as a hub's requests: a keeper that lets nobody in hands out no socket. And as an audit
 * log: what is shown of it cannot steer a terminal. */
#include "core/base/fd.h"
#include "core/base/must.h"
#include "ssh/hub/audit.h"
#include "ssh/privsep/message.h"
#include "ssh/privsep/monitor.h"
#include "ssh/privsep/monitor_process.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define CONFIG       "DenyUsers *\nAuthorizedKeysFile none\nPidFile none\n"
#define REQUESTS_MAX 400u /* bytes; the socket has room for the answers to so many */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int file_of(struct slice bytes)
{
    int fd = memfd_create("input", MFD_CLOEXEC);
    must(fd_write_all(fd, bytes) == RC_OK && lseek(fd, 0, SEEK_SET) == 0);
    return fd;
}

static void serve(struct slice requests)
{
    static char config[32];
    AUTO(message_fini) struct message m = MESSAGE_INIT;
    int pair[2];
    if (!config[0])
        snprintf(config, sizeof(config), "/proc/self/fd/%d", file_of(SLICE_LIT(CONFIG)));
    must(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
    must(fd_write_all(pair[0], requests) == RC_OK && shutdown(pair[0], SHUT_WR) == 0);
    monitor_serve(pair[1], &(struct monitor_options){.args.file = config});
    close(pair[1]);
    for (; message_receive(pair[0], PTRDIFF_MAX, &m) == RC_OK; message_fini(&m))
        must(m.fd < 0 && (m.kind <= MESSAGE_ACCOUNT || m.kind == MESSAGE_LOCKOUT));
    close(pair[0]);
}

static bool has_no_comment(void *arg, const struct audit_summary *event)
{
    (void)arg;
    return event->comment.n == 0;
}

static void show(struct slice log)
{
    char *text = NULL;
    size_t n = 0;
    FILE *in = fdopen(file_of(log), "r");
    FILE *out = open_memstream(&text, &n);
    must(audit_read(&(struct audit_reading){"log", out, out, has_no_comment}, in));
    fclose(in);
    fclose(out);
    for (size_t i = 0; i < n; i++)
        must((uint8_t)text[i] >= ' ' || text[i] == '\n');
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    serve(slice_of(data, size < REQUESTS_MAX ? size : REQUESTS_MAX));
    show(slice_of(data, size));
    return 0;
}
