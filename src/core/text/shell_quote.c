#include "core/text/shell_quote.h"

#include "core/base/buf.h"
#include "core/base/mem.h"

#include <string.h>

/* A word that contains square brackets is quoted too, because some shells treat an IPv6 address
 * such as [::1] as a glob pattern. */
char *shell_word(const char *word)
{
    struct buf out = {0};
    if (*word && !strpbrk(word, " \t\n'\"\\$`*?[]{}()<>|&;!#~"))
        return mem_strdup(word);
    buf_append_u8(&out, '\'');
    for (const char *c = word; *c; c++)
        buf_append_str(&out, *c == '\'' ? "'\\''" : (char[]){*c, '\0'});
    buf_append_str(&out, "'");
    buf_append_u8(&out, '\0');
    return (char *)out.p;
}
