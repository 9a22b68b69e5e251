#include "pki/etcdca/tar.h"

#include "core/base/must.h"
#include "core/base/secret.h"

#include <stdio.h>

#define BLOCK 512 /* bytes */

struct header { /* ustar header; numbers are written as octal digits */
    char name[TAR_NAME_MAX + 1];
    char mode[8];
    char owner[8];
    char group[8];
    char size[12];
    char changed[12];
    char sum[8]; /* sum of all header bytes, with this field counted as spaces */
    char type;
    char link[100];
    char magic[6];
    char version[2];
    char rest[247]; /* unused: owner and group names, device numbers, name prefix */
};
_Static_assert(sizeof(struct header) == BLOCK, "a header is one block");

/* Fill the field with zero-padded octal digits and a terminating NUL. */
static void put_octal(uint64_t value, char *field, size_t n)
{
    field[--n] = '\0';
    for (; n > 0; value >>= 3)
        field[--n] = (char)('0' + (value & 7));
    must(value == 0);
}

static void append(struct buf *out, const void *p, size_t n)
{
    secret_buf_reserve(out, n);
    buf_append(out, p, n);
}

void tar_add(struct buf *out, const char *name, unsigned mode, int64_t at_s, struct slice bytes)
{
    static const uint8_t zeros[BLOCK];
    struct header h = {.owner = "0000000",
                       .group = "0000000",
                       .sum = {' ', ' ', ' ', ' ', ' ', ' ', ' ', ' '},
                       .type = '0',
                       .magic = "ustar",
                       .version = {'0', '0'}};
    unsigned sum = 0;
    must(strlen(name) <= TAR_NAME_MAX && at_s >= 0);
    snprintf(h.name, sizeof(h.name), "%s", name);
    put_octal(mode, h.mode, sizeof(h.mode));
    put_octal(bytes.n, h.size, sizeof(h.size));
    put_octal((uint64_t)at_s, h.changed, sizeof(h.changed));
    for (size_t i = 0; i < sizeof(h); i++)
        sum += ((const uint8_t *)&h)[i];
    put_octal(sum, h.sum, sizeof(h.sum) - 1);
    append(out, &h, sizeof(h));
    append(out, bytes.p, bytes.n);
    append(out, zeros, (BLOCK - bytes.n % BLOCK) % BLOCK);
}

void tar_end(struct buf *out)
{
    static const uint8_t zeros[2 * BLOCK];
    append(out, zeros, sizeof(zeros));
}
