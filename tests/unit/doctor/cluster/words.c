/* A fix for another machine's files must not run on the caller's machine. */
#include "doctor/cluster/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void check(const char *fix, bool remote)
{
    AUTO(arena_fini) struct arena texts = {0};
    struct slice url = SLICE_LIT("https://192.0.2.1:2380");
    struct pb_member listed = {.peer_urls = &url, .peer_urls_n = 1};
    const struct cluster_context context = {0};
    const struct exam e = {.context = &context, .texts = &texts};
    const char *said = say_fix_on_host(&e, &(struct survey_member){.listed = &listed}, fix);
    assert_string_equal(said, remote ? say(&e, "ssh root@192.0.2.1 '%s'", fix) : fix);
}

static void commands_run_on_the_members_host(void **state)
{
    (void)state;
    check("chmod 600 /k", true);
    check("(umask 077; openssl rand -hex 32 >/etc/moat/jwt.key)", true);
    check("chgrp 100 /k && chmod 640 /k", true);
    check("kubeadm certs renew etcd-peer", true);
    check("moat pki renew a --dir /pki", true);
}

static void other_fixes_stay_as_they_are(void **state)
{
    (void)state;
    check("restart the server with: --enable-v2=false", false);
    check("moat pki renew a  # on the CA's machine; then copy the new files to /pki", false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_run_on_the_members_host),
        cmocka_unit_test(other_fixes_stay_as_they_are),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
