#include "ssh/config/utf16.h"

#include "core/base/buf.h"
#include "core/base/mem.h"

bool sshconf_follows_utf16(struct slice line)
{
    return line.n > 2 && line.p[0] == '\0' && !memchr(line.p + 1, '\0', line.n - 1);
}

/* Return a shell command that converts a UTF-16 file to ASCII. It uses sed, not iconv, because the
 * file may also contain 8-bit lines, which iconv would garble. Keys, options and host names are
 * ASCII, so removing NUL bytes and byte-order marks is enough. */
char *sshconf_utf16_command(const char *path)
{
    AUTO(buf_fini) struct buf out = {0};
    buf_append_str(&out, "LC_ALL=C sed -i 's/[\\x00\\xfe\\xff]//g; s/\\r$//' ");
    buf_append_str(&out, *path == '-' ? "'./" : "'");
    for (const char *c = path; *c; c++) {
        if (*c == '\'')
            buf_append_str(&out, "'\\''");
        else
            buf_append_u8(&out, (uint8_t)*c);
    }
    return mem_printf("%.*s'", (int)out.n, (const char *)out.p);
}
