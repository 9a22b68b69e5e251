#include "core/os/random.h"

#include "core/base/must.h"

#include <errno.h>
#include <sys/random.h>

void os_random(void *p, size_t n)
{
    unsigned char *at = p;
    while (n > 0) {
        ssize_t got = getrandom(at, n, 0);
        if (got < 0) {
            must(errno == EINTR);
            continue;
        }
        at += got;
        n -= (size_t)got;
    }
}
