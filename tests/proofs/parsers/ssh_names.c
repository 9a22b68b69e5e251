/* SSH strings, name lists and algorithm names, for all inputs. */
#include "lib/ssh_wire.h"

STUBS(slice_skip);

#define LOOP_find_algorithm_1       INDUCTION(true, HAVOC(i))
#define LOOP_ssh_names_have_1       INDUCTION(true, havoc_slice(&list), HAVOC(one))
#define LOOP_ssh_algorithms_agree_1 INDUCTION(true, havoc_slice(&client), HAVOC(one))

#include "ssh/proto/algorithms.c"
#include "ssh/proto/pattern.c"

static enum ssh_purpose any_purpose(void)
{
    return any_up_to(SSH_FOR_MAC);
}

void prove_string(void)
{
    PLANTED("ssh/proto/wire.h", "return rd_bytes(r, n);", "return slice_of(r->in.p, n);");
    const struct rd before = any_rd();
    struct rd r = before;
    struct slice string = ssh_rd_string(&r);
    CHECK(is_slice(string) && string.n <= before.in.n);
    CHECK(is_slice(r.in) && r.in.n <= before.in.n && (r.failed || !before.failed));
    REACH(string.n == UINT32_MAX);
}

void prove_list(void)
{
    PLANTED("core/base/slice.h", "before.n + (at != NULL)", "before.n + 1");
    struct slice list = any_slice();
    struct slice name;
    bool is_empty = list.n == 0;
    CHECK(ssh_names_next(&list, &name) == !is_empty);
    CHECK(is_slice(list) && (is_empty || is_slice(name)));
    bool has = ssh_names_have(list, any_string(OBJECT_MAX));
    REACH(has);
}

void prove_agree(void)
{
    STUBS(ssh_names_next, ssh_names_have);
    PLANTED("ssh/proto/algorithms.c", "if (name && ssh_names_have", "if (ssh_names_have");
    const char *name = ssh_algorithms_agree(any_purpose(), any_slice(), any_slice());
    CHECK(!name || is_string(name));
    REACH(name);
}

/* The result is always an entry for this purpose. ssh_packet.c checks those entries. */
void prove_find(void)
{
    STUBS(ssh_rd_string);
    PLANTED("ssh/proto/algorithms.c", "return a && slice_eq", "return slice_eq");
    enum ssh_purpose purpose = any_purpose();
    const struct algorithm *a = find_algorithm(purpose, any_slice());
    CHECK(!a || (__CPROVER_same_object(a, algorithms) && a->purposes & TO(purpose)));
    bool fitting = ssh_algorithm_fits(any_string(OBJECT_MAX), any_slice());
    REACH(fitting);
}
