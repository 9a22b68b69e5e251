#include "ssh/privsep/message.h"

#include "core/base/fd.h"
#include "ssh/proto/wire.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#define HEAD_LEN 9u

struct rights {
    _Alignas(struct cmsghdr) uint8_t bytes[CMSG_SPACE(sizeof(int))];
};

void message_append(struct buf *out, enum message_kind kind, struct slice body)
{
    buf_append_u8(out, (uint8_t)kind);
    buf_append_u64(out, body.n);
    buf_append_slice(out, body);
}

void message_send(int socket, enum message_kind kind, struct slice body, int fd)
{
    AUTO(buf_fini) struct buf bytes = {0};
    struct rights rights = {0};
    message_append(&bytes, kind, body);
    struct msghdr h = {.msg_iov = &(struct iovec){bytes.p, bytes.n}, .msg_iovlen = 1};
    if (fd >= 0) {
        struct cmsghdr head = {CMSG_LEN(sizeof(fd)), SOL_SOCKET, SCM_RIGHTS};
        memcpy(rights.bytes, &head, sizeof(head));
        memcpy(rights.bytes + CMSG_LEN(0), &fd, sizeof(fd));
        h.msg_control = &rights;
        h.msg_controllen = sizeof(rights);
    }
    /* If sendmsg fails because too many descriptors are in flight, send the message without the
     * descriptor. */
    ssize_t n = sendmsg(socket, &h, MSG_NOSIGNAL);
    (void)!fd_write_all(socket, slice_skip(buf_slice(&bytes), n > 0 ? (size_t)n : 0));
}

/* Read until m->bytes has `until` bytes. Never read past the end of a message, so that a passed
 * descriptor arrives with its own message. */
static enum rc fill(int socket, struct message *m, size_t until)
{
    while (m->bytes.n < until) {
        struct rights rights = {0};
        buf_reserve(&m->bytes, until - m->bytes.n);
        struct msghdr h = {
            .msg_iov = &(struct iovec){m->bytes.p + m->bytes.n, until - m->bytes.n},
            .msg_iovlen = 1,
            .msg_control = &rights,
            /* accept one descriptor per message; the kernel closes any others */
            .msg_controllen = m->fd < 0 ? CMSG_LEN(sizeof(int)) : 0,
        };
        ssize_t n = recvmsg(socket, &h, MSG_CMSG_CLOEXEC);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return n < 0 && errno == EAGAIN ? RC_AGAIN : RC_CLOSED;
        if (h.msg_controllen >= CMSG_LEN(sizeof(int)))
            memcpy(&m->fd, rights.bytes + CMSG_LEN(0), sizeof(int));
        m->bytes.n += (size_t)n;
    }
    return RC_OK;
}

enum rc message_receive(int socket, size_t max, struct message *m)
{
    enum rc rc = fill(socket, m, HEAD_LEN);
    if (rc != RC_OK)
        return rc;
    uint64_t n = load_u64(m->bytes.p + 1);
    rc = n > max ? RC_LIMIT : fill(socket, m, HEAD_LEN + n);
    m->kind = m->bytes.p[0];
    m->body = slice_skip(buf_slice(&m->bytes), HEAD_LEN);
    return rc;
}

void message_fini(struct message *m)
{
    if (m->fd >= 0)
        close(m->fd);
    buf_fini(&m->bytes);
    *m = MESSAGE_INIT;
}

void message_wr_name(struct buf *out, const char *name)
{
    ssh_wr_string(out, slice_of(name, strlen(name) + 1));
}

const char *message_rd_name(struct rd *r)
{
    struct slice s = ssh_rd_string(r);
    if (s.n > 0 && strnlen((const char *)s.p, s.n) == s.n - 1)
        return (const char *)s.p;
    r->failed = true;
    return "";
}
