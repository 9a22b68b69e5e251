/* err_set, for a message of any length and contents. Each caller's proof checks its own format. */
#define REAL_ERR
#include "lib/text.h"

#include "core/base/err.c"

void prove_set(void)
{
    PLANTED("core/base/err.c", "sizeof(err->text)", "sizeof(*err)");
    struct slice s = any_slice_of(any_up_to(INT32_MAX));
    struct err err = ANY(struct err);
    bool was_empty = err.text[0] == '\0';
    struct err *to = any_bool() ? &err : NULL;
    enum rc rc = ANY(enum rc);
    CHECK(err_set(to, rc, "%.*s", (int)s.n, (const char *)s.p) == rc);
    CHECK(!to || !was_empty || (err.rc == rc && is_string(err.text)));
    REACH(to && was_empty && err.text[0] != '\0');
}
