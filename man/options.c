#include "options.h"

#include "cmd/ctl/ctl.h"
#include "etcd/conf/conf.h"

#include <stdio.h>
#include <stdlib.h>

#define COMMAND_MARKER "; ctl-options "

static void append_escaped(struct buf *out, const char *text)
{
    for (; *text; text++) {
        if (strchr("*_\\", *text))
            buf_append_u8(out, '\\');
        buf_append_u8(out, (uint8_t)*text);
    }
}

static void append_global_options(struct buf *out)
{
    static const char *const values[] = {
        [FLAG_BOOL] = "",    [FLAG_STRING] = "=_TEXT_", [FLAG_STRINGS] = "=_LIST_",
        [FLAG_INT] = "=_N_", [FLAG_UINT] = "=_N_",      [FLAG_DURATION] = "=_DURATION_",
    };
    for (size_t i = 0; i < ctl_program.flags_n; i++) {
        const struct flag *flag = &ctl_program.flags[i];
        if (i > 0)
            buf_append_u8(out, '\n');
        if (flag->letter)
            buf_printf(out, "*-%c*, ", flag->letter);
        buf_printf(out, "*--%s*%s\n\t", flag->name, values[flag->type]);
        append_escaped(out, flag->help);
        if (flag->initial) {
            buf_append_str(out, " (default: ");
            append_escaped(out, flag->initial);
            buf_append_u8(out, ')');
        }
        buf_append_u8(out, '\n');
    }
}

static bool append_command_options(struct buf *out, const char *path)
{
    const struct command *command = command_at(&ctl_program, path);
    if (!command)
        return false;
    for (size_t i = 0; i < command->flags_n; i++) {
        const struct flag *flag = &command->flags[i];
        buf_printf(out, "\t- *--%s*", flag->name);
        if (flag->letter)
            buf_printf(out, " (*-%c*)", flag->letter);
        buf_append_str(out, ": ");
        append_escaped(out, flag->help);
        buf_append_u8(out, '\n');
    }
    return true;
}

static bool append_line(struct buf *out, const char *line)
{
    if (line[0] != ';')
        buf_printf(out, "%s\n", line);
    else if (strcmp(line, "; server-options") == 0)
        conf_manual(out);
    else if (strcmp(line, "; ctl-options") == 0)
        append_global_options(out);
    else if (slice_has_prefix(slice_str(line), slice_str(COMMAND_MARKER)))
        return append_command_options(out, line + strlen(COMMAND_MARKER));
    else
        return false;
    return true;
}

bool man_read_with_options(const char *path, struct buf *out)
{
    FILE *file = fopen(path, "r");
    if (!file) {
        perror(path);
        return false;
    }
    char *line = NULL;
    size_t size = 0;
    bool good = true;
    for (unsigned number = 1; getline(&line, &size, file) >= 0; number++) {
        line[strcspn(line, "\n")] = '\0';
        if (!append_line(out, line)) {
            fprintf(stderr, "%s:%u: \"%s\" names no option list; see man/options.h\n", path, number,
                    line);
            good = false;
        }
    }
    if (ferror(file)) {
        perror(path);
        good = false;
    }
    free(line);
    fclose(file);
    return good;
}
