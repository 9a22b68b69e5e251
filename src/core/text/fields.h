/* fields - table-driven conversion between a struct and a flat JSON object. */
#ifndef MOAT_CORE_TEXT_FIELDS_H
#define MOAT_CORE_TEXT_FIELDS_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/rc.h"

#define TEXTS_MAX 256u /* maximum number of strings in one list */

struct texts { /* a list of borrowed strings; {0} is empty */
    const char *const *v;
    size_t n;
};

/* Append a copy of text. The copy and the enlarged list are allocated in the arena. */
void texts_add(struct texts *list, struct arena *arena, const char *text);
bool texts_contain(struct texts list, const char *text);

enum field_type {
    FIELD_TEXT,   /* const char * */
    FIELD_TEXTS,  /* struct texts */
    FIELD_NUMBER, /* int64_t, not negative */
    FIELD_ID,     /* uint64_t, written as a hexadecimal string */
    FIELD_BOOL,   /* bool */
    FIELD_WORD    /* unsigned, an index into `words` */
};

struct field { /* a table ends with a NULL name */
    const char *name;
    enum field_type type;
    size_t offset;
    const char *const *words; /* NULL-terminated */
};

/* Append the struct `from` as a JSON object. Fields that are NULL, empty, 0 or false are omitted,
 * except for FIELD_WORD fields. */
void fields_write(const struct field *table, const void *from, struct buf *out);

/* Parse an object into out, with its strings in the arena. Missing fields become "", 0 or false,
 * and unknown fields are ignored. Returns RC_MALFORMED if a field has the wrong type. */
MUST_USE enum rc fields_read(const struct field *table, struct slice json, struct arena *arena,
                             void *out);

#endif
