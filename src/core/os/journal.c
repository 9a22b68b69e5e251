#include "core/os/journal.h"

#include "core/base/buf.h"
#include "core/base/wr.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = JOURNAL_SOCKET};

int journal_open(void)
{
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    int code = errno;
    close(fd);
    errno = code;
    return -1;
}

/* Map a log level to a syslog severity (RFC 5424, section 6.2.1). */
static int priority_of(enum log_level level)
{
    static const int priorities[] = {
        [LOG_DEBUG] = 7, [LOG_INFO] = 6, [LOG_WARN] = 4, [LOG_ERROR] = 3};
    return level <= LOG_ERROR ? priorities[level] : 2;
}

/* Append a field. A value that contains a newline is sent with a length prefix, so that it cannot
 * inject other fields. */
static void append_field(struct buf *out, const char *name, struct slice value)
{
    buf_append_str(out, name);
    if (memchr(value.p, '\n', value.n)) {
        buf_append_u8(out, '\n');
        buf_append_u64(out, value.n);
    } else {
        buf_append_u8(out, '=');
    }
    buf_append_slice(out, value);
    buf_append_u8(out, '\n');
}

bool journal_send(int fd, enum log_level level, struct slice line)
{
    AUTO(buf_fini) struct buf entry = {0};
    buf_printf(&entry, "PRIORITY=%d\n", priority_of(level));
    append_field(&entry, "SYSLOG_IDENTIFIER", slice_str(program_invocation_short_name));
    append_field(&entry, "MESSAGE", slice_of(line.p, line.n - 1));
    /* Pass the address with each message instead of connecting the socket once, because journald
     * may have been restarted. */
    return sendto(fd, entry.p, entry.n, MSG_NOSIGNAL, (const struct sockaddr *)&address,
                  sizeof(address)) >= 0;
}
