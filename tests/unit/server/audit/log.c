/* The end of a large lease reports its keys over several event loop iterations. The audit log must
 * get them as one entry, although it writes earlier entries in between. */
#include "server/audit/log.h"

#include "unit/db/state/lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void report(struct changes_observer *o, const char *key)
{
    o->changed(o, SLICE_LIT("ann"), &(struct state_change){SLICE_LIT("delete"), slice_str(key)});
}

/* Run the writes of the audit log, and return its lines with a key as "key:index:part ". */
static const char *written(struct lab *l, const char *path, char out[64])
{
    char line[1024];
    FILE *f = fopen(path, "re");
    size_t n = 0;
    lab_store(l);
    assert_non_null(f);
    out[0] = 0;
    while (fgets(line, sizeof(line), f)) {
        const char *key = strstr(line, "\"key\":\"");
        const char *index = strstr(line, "\"index\":");
        const char *part = strstr(line, "\"part\":");
        if (key && index)
            n += (size_t)snprintf(out + n, 64 - n, "%c:%c:%c ", key[7], index[8],
                                  part ? part[7] : '-');
    }
    assert_int_equal(fclose(f), 0);
    return out;
}

static void a_batch_leaves_out_the_unfinished_entry(void **state)
{
    (void)state;
    char path[] = "/tmp/moat-audit-XXXXXX";
    char text[64];
    struct lab l = {0};
    struct audit_log *a;
    assert_int_equal(close(mkstemp(path)), 0);
    lab_open(&l);
    assert_int_equal(audit_log_open(&l.env, path, &a, &l.err), RC_OK);
    struct changes_observer *o = audit_log_observer(a);
    assert_int_equal(changes_observe(l.state, o, &l.restored, false, &l.err), RC_OK);
    report(o, "a");
    o->applied(o, 1, 2, true);
    report(o, "b");
    o->applied(o, 2, 3, true); /* stays in the queue, because the last write was too recent */
    report(o, "c");
    o->seal(o);
    assert_string_equal(written(&l, path, text), "a:1:- b:2:- ");
    report(o, "d");
    o->seal(o);
    assert_string_equal(written(&l, path, text), "a:1:- b:2:- ");
    o->applied(o, 3, 4, true);
    o->seal(o);
    assert_string_equal(written(&l, path, text), "a:1:- b:2:- c:3:1 d:3:2 ");
    audit_log_close(a);
    lab_close(&l);
    assert_int_equal(unlink(path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_leaves_out_the_unfinished_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
