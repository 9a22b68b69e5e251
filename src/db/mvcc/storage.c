#include "db/mvcc/storage.h"

#include <stdarg.h>
#include <stdio.h>

enum rc storage_report_damage(struct storage *s, const char *fmt, ...)
{
    char text[ERR_TEXT_MAX];
    va_list args;
    if (atomic_exchange(&s->damage_claimed, true))
        return RC_CORRUPT;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    err_set(&s->damage, RC_CORRUPT, "%s", text);
    atomic_store(&s->damaged, true);
    return RC_CORRUPT;
}
