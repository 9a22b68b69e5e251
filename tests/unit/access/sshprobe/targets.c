/* The forwards that a probe tries: nothing that was not named can be a service's address. */
#include "access/sshprobe/targets.h"

#include "access/ssh/address.h"
#include "access/sshprobe/forwards.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_named_address_brings_its_wildcards_and_no_other_address(void **state)
{
    (void)state;
    AUTO(targets_fini) struct targets t = {0};
    AUTO(buf_fini) struct buf text = {0};
    char addr[ADDRESS_TEXT_MAX];
    targets_add(&t, &(struct ssh_forward){false, {"db", 5432}}, TARGET_HUB);
    targets_add(&t, &(struct ssh_forward){false, {"DB", 5432}}, TARGET_NAMED);
    targets_add(&t, &(struct ssh_forward){true, {"*", 8001}}, TARGET_NAMED);
    targets_add(&t, &(struct ssh_forward){false, {"web", 80}}, TARGET_HUB);
    targets_add(&t, &(struct ssh_forward){false, {"any", .is_path = true}}, TARGET_HUB);
    targets_finish(&t);
    for (size_t i = 0; i < t.n; i++)
        buf_printf(&text, "%c%c %s, ", t.v[i].forward.listens ? 'R' : 'L', "dhn"[t.v[i].origin],
                   access_address_format(&t.v[i].forward.addr, addr));
    buf_append_u8(&text, 0);
    assert_string_equal((char *)text.p,
                        "Ln *:*, Ld *:5432, Ld *:8001, Ld db:*, Ln localhost:*, Ln db:5432, "
                        "Ln localhost:8001, Lh web:80, Ln unix:*, "
                        "Rn localhost:*, Rn localhost:8001, Rn unix:*, ");
}

static void a_sample_matches_its_pattern(void **state)
{
    (void)state;
    static const struct {
        struct address pattern;
        const char *sample;
    } rows[] = {
        {{"*", 80}, FORWARDS_NO_HOST},
        {{"*", .is_path = true}, FORWARDS_NO_PATH},
        {{"db", 0}, "db"},
        {{"*.example", 1}, "moat-probe.example"},
        {{"10.*", 1}, "10.251.251.251"},
        {{"10.0.0.1*", 1}, "10.0.0.1"},
        {{"10.?.*.7", 1}, "10.1.251.7"},
        {{"fd00::*", 1}, "fd00::251"},
        {{"/run/*.sock", .is_path = true}, "/run/moat-probe.sock"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct address sample = target_sample(&rows[i].pattern);
        assert_string_equal(sample.name, rows[i].sample);
        assert_int_equal(sample.port, rows[i].pattern.port);
        assert_false(target_is_literal(&rows[i].pattern));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_named_address_brings_its_wildcards_and_no_other_address),
        cmocka_unit_test(a_sample_matches_its_pattern),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
