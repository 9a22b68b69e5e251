#include "setup/invite/identity.h"

#include "core/base/fd.h"

#include <errno.h>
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
