#include "setup/mailbox/identity.h"

#include "core/base/fd.h"
#include "pki/trust/route_names.h"
#include "ssh/proto/key.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* TLS settings are read from paths, and read again for each new connection. */
enum rc identity_open(struct identity *id, const struct slice pem[IDENTITY_PARTS], struct err *err)
{
    *id = (struct identity){0};
    for (size_t i = 0; i < IDENTITY_PARTS; i++) {
        int fd = memfd_create("moat-identity", MFD_CLOEXEC);
        enum rc rc = fd < 0 ? rc_of_errno(errno) : fd_write_all(fd, pem[i]);
        if (fd >= 0)
            id->fds[id->n++] = fd;
        if (rc != RC_OK)
            return err_set(err, rc, "cannot keep a certificate in memory: %s", rc_text(rc));
        snprintf(id->paths[i], sizeof(id->paths[i]), "/proc/self/fd/%d", fd);
    }
    struct stat st;
    if (stat(id->paths[0], &st) != 0)
        return err_set(err, RC_IO, "cannot read %s: mount /proc, and run the command again",
                       id->paths[0]);
    return RC_OK;
}

void identity_close(struct identity *id)
{
    while (id->n > 0)
        close(id->fds[--id->n]);
}

struct tls_options identity_options(const struct identity *id)
{
    return (struct tls_options){.cert = id->paths[IDENTITY_CERT],
                                .key = id->paths[IDENTITY_KEY],
                                .cacert = id->paths[IDENTITY_TRUSTED]};
}

enum rc identity_set_ssh(struct identity *id, struct slice cert, struct slice key,
                         const char *hosts, struct err *err)
{
    AUTO(buf_fini) struct buf line = {0};
    AUTO(identity_close) struct identity next = {0};
    if (cert.n > 0)
        ssh_line_write(cert, "", &line);
    const struct slice parts[] = {buf_slice(&line), key, slice_str(hosts)};
    if (id->n < IDENTITY_PARTS) {
        identity_close(id);
        return identity_open(id, parts, err);
    }
    enum rc rc = identity_open(&next, parts, err);
    for (size_t i = 0; i < IDENTITY_PARTS && rc == RC_OK; i++)
        if (dup3(next.fds[i], id->fds[i], O_CLOEXEC) < 0)
            rc = err_set(err, RC_IO, "cannot keep a certificate in memory: %s",
                         rc_text(rc_of_errno(errno)));
    return rc;
}

struct tunnel_url identity_ssh_url(const struct identity *id)
{
    return (struct tunnel_url){ROUTE_URL, id->paths[IDENTITY_TRUSTED], id->paths[IDENTITY_KEY],
                               .cert = id->paths[IDENTITY_CERT]};
}

struct tunnel_url identity_member_url(const struct identity *id)
{
    struct tunnel_url url = identity_ssh_url(id);
    url.ignores_config = true;
    return url;
}
