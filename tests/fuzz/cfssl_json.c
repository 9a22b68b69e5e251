/* fuzz: pki/cfssl */
/* Any bytes as a file of cfssl's, with a request or with profiles: it is read, or a sentence says
 * why not. */
#include "core/base/must.h"
#include "pki/cfssl/policy.h"
#include "pki/cfssl/request.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static int fd = -1;
    char path[32];
    struct cfssl c = {.level = CFSSL_ERROR + 1};
    if (fd < 0)
        fd = memfd_create("cfssl", 0);
    must(fd >= 0 && ftruncate(fd, 0) == 0 && pwrite(fd, data, size, 0) == (ssize_t)size);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    struct request r;
    must((request_read(&c, path, &r) == RC_OK) == !*c.text.text);
    request_fini(&r);
    c.text = c.help = (struct err){0};
    struct policy p;
    must((policy_read(&c, path, &p) == RC_OK) == !*c.text.text);
    policy_fini(&p);
    return 0;
}
