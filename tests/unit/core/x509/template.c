/* A host in a list of names is taken for what it looks like. */
#include "core/x509/template.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_host_is_typed_by_its_looks(void **state)
{
    static const struct {
        const char *host;
        enum pki_name kind;
        const char *text; /* NULL: the same */
    } hosts[] = {
        {"localhost", PKI_DNS},
        {"*.example.com", PKI_DNS},
        {"127.0.0.1", PKI_IP},
        {"::1", PKI_IP},
        {"1.2.3", PKI_DNS},
        {"127.0.0.01", PKI_DNS},
        {"ann@example.com", PKI_EMAIL},
        {"Ann B <ann@example.com>", PKI_EMAIL, "ann@example.com"},
        {"@example.com", PKI_DNS},
        {"a@b@c", PKI_DNS},
        {"a b@c", PKI_DNS},
        {"https://ann@example.com/", PKI_URI},
        {"spiffe://cluster/etcd", PKI_URI},
        {"urn:uuid:1", PKI_URI},
        {"localhost:2379", PKI_DNS},
    };
    struct pki_list names = {0};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        pki_list_add_host(&names, slice_str(hosts[i].host));
        assert_int_equal(names.n, i + 1);
        assert_int_equal(names.v[i].kind, hosts[i].kind);
        assert_string_equal(names.v[i].text, hosts[i].text ? hosts[i].text : hosts[i].host);
    }
    assert_string_equal(pki_list_find(&names, PKI_EMAIL), "ann@example.com");
    pki_list_fini(&names);
    assert_null(pki_list_find(&names, PKI_EMAIL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_host_is_typed_by_its_looks)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
