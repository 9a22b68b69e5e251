#include "ssh/config/diagnostics.h"

#include "core/base/text.h"
#include "ssh/config/words.h"

#include <stdarg.h>
#include <stdio.h>

#define NOTE_MAX 1024

void sshconf_note(struct sshconf_notes *notes, enum sshconf_severity severity, struct sshconf_at at,
                  const char *fmt, ...)
{
    char raw[NOTE_MAX];
    char text[NOTE_MAX];
    va_list args;
    if (!notes || notes->n[severity] == SSHCONF_NOTES_MAX)
        return;
    va_start(args, fmt);
    vsnprintf(raw, sizeof(raw), fmt, args);
    va_end(args);
    text_show(slice_str(raw), text, sizeof(text));
    struct sshconf_note **end = &notes->first;
    for (; *end; end = &(*end)->next)
        if (sshconf_at_eq((*end)->at, at) && strcmp((*end)->text, text) == 0)
            return;
    if (at.file)
        at.file = arena_string(&notes->arena, slice_str(at.file));
    *end = arena_alloc(&notes->arena, sizeof(**end));
    **end = (struct sshconf_note){NULL, severity, at, arena_string(&notes->arena, slice_str(text))};
    notes->n[severity]++;
}

void sshconf_notes_fini(struct sshconf_notes *notes)
{
    arena_fini(&notes->arena);
    *notes = (struct sshconf_notes){0};
}

const char *sshconf_where(struct sshconf_at at, char out[SSHCONF_WHERE_MAX])
{
    const size_t room = sizeof(":4294967295");
    text_show(slice_str(at.file ? at.file : "default"), out, SSHCONF_WHERE_MAX - room);
    if (at.line > 0)
        snprintf(out + strlen(out), room, ":%u", at.line);
    return out;
}

bool sshconf_at_eq(struct sshconf_at a, struct sshconf_at b)
{
    return a.line == b.line && (a.file && b.file ? strcmp(a.file, b.file) == 0 : a.file == b.file);
}
