#include "db/member/advice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void check(const struct member_options *opt, const char *ending, const char *absent)
{
    struct err advice[3] = {0};
    advise_own_loss(&advice[0], opt, UINT64_MAX, UINT64_MAX, LOSS_OLDER);
    advise_peer_loss(&advice[1], opt, UINT64_MAX);
    advise_divergence(&advice[2], opt, UINT64_MAX, UINT64_MAX, DIVERGENCE_LOG, false);
    for (size_t i = 0; i < ARRAY_LEN(advice); i++) {
        assert_non_null(strstr(advice[i].text, ending));
        assert_null(strstr(advice[i].text, absent));
    }
}

static void a_pod_is_sent_to_the_charts_procedure(void **state)
{
    (void)state;
    check(&(struct member_options){.in_helm_chart = true}, "docs/howto/kubernetes.md", "`moat ");
    check(&(struct member_options){0}, "`moat recover compare *.report`", "kubernetes");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_pod_is_sent_to_the_charts_procedure)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
