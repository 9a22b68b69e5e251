#include "ctl_options.h"

#include "cmd/ctl/ctl.h"

#include <stdio.h>

static void append_escaped(struct buf *out, const char *text)
{
    for (; *text; text++) {
        if (strchr("*<\\", *text))
            buf_append_u8(out, '\\');
        buf_append_u8(out, (uint8_t)*text);
    }
}

static void append_global_options(struct buf *out)
{
    static const char *const values[] = {
        [FLAG_BOOL] = "",  [FLAG_STRING] = "=TEXT", [FLAG_STRINGS] = "=LIST",
        [FLAG_INT] = "=N", [FLAG_UINT] = "=N",      [FLAG_DURATION] = "=DURATION",
    };
    for (size_t i = 0; i < ctl_program.flags_n; i++) {
        const struct flag *flag = &ctl_program.flags[i];
        buf_printf(out, "- `--%s%s`", flag->name, values[flag->type]);
        if (flag->letter)
            buf_printf(out, " (`-%c`)", flag->letter);
        buf_append_str(out, ": ");
        append_escaped(out, flag->help);
        if (flag->initial)
            buf_printf(out, " (default: `%s`)", flag->initial);
        buf_append_u8(out, '\n');
    }
}

static bool append_command_options(struct buf *out, const char *path)
{
    const struct command *command = command_at(&ctl_program, path);
    if (!command) {
        fprintf(stderr, "an option list names \"%s\", which is not a command of moat ctl\n", path);
        return false;
    }
    for (size_t i = 0; i < command->flags_n; i++) {
        const struct flag *flag = &command->flags[i];
        buf_printf(out, "  - `--%s`", flag->name);
        if (flag->letter)
            buf_printf(out, " (`-%c`)", flag->letter);
        buf_append_str(out, ": ");
        append_escaped(out, flag->help);
        buf_append_u8(out, '\n');
    }
    return true;
}

bool ctl_options_refresh(struct slice page, struct buf *out)
{
    bool in_list = false;
    for (size_t at = 0, n; at < page.n; at += n) {
        const uint8_t *end = memchr(page.p + at, '\n', page.n - at);
        n = end ? (size_t)(end - page.p) + 1 - at : page.n - at;
        char line[128];
        char path[64];
        snprintf(line, sizeof(line), "%.*s", (int)n, (const char *)page.p + at);
        in_list = in_list && !strstr(line, "<!-- end -->");
        if (in_list && strstr(line, "<!--"))
            break;
        if (in_list)
            continue;
        buf_append(out, page.p + at, n);
        in_list = strstr(line, "<!-- options ") != NULL;
        if (strcmp(line, "<!-- options -->\n") == 0) {
            append_global_options(out);
        } else if (sscanf(line, " <!-- options %63[^>]", path) == 1) {
            char *dashes = strstr(path, " --");
            if (dashes)
                *dashes = '\0';
            if (!append_command_options(out, path))
                return false;
        }
    }
    if (in_list)
        fprintf(stderr, "an option list lacks the line \"<!-- end -->\"\n");
    return !in_list;
}
