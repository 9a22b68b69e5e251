/* A member's certificate is good for that member: by its hosts, or since its key came first. */
#include "server/peer/identity.h"

#include "db/state/members.h"
#include "server/peer/pins.h"

#include "lab.h"

#include <openssl/x509v3.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#define SECOND (LAB_FIRST + 1)
#define THIRD  (LAB_FIRST + 2)

static struct lab lab;

static X509 *certificate(const char *names)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = X509_new();
    X509_EXTENSION *san = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names);
    assert_non_null(san);
    X509_set_version(x, X509_VERSION_3);
    X509_set_pubkey(x, key);
    X509_add_ext(x, san, -1);
    assert_true(X509_sign(x, key, EVP_sha256()) > 0);
    X509_EXTENSION_free(san);
    EVP_PKEY_free(key);
    return x;
}

static bool knows_the_others(struct lab *l)
{
    return members_find(state_members(member_state(l->sides[0].member)), SECOND);
}

static struct peers *opened(enum peers_identity identity)
{
    lab_open(&lab);
    for (size_t i = 0; i < LAB_SIDES; i++)
        lab_start(&lab, i);
    lab_until(&lab, knows_the_others);
    lab.sides[0].peers->opt.identity = identity;
    return lab.sides[0].peers;
}

static enum rc settle(struct peers *p, struct identity_claim claim, struct err *why)
{
    enum rc rc;
    do {
        worker_drain(p->env->workers, QUEUE_POOL);
        *why = (struct err){0};
        rc = identity_verify(p, &claim, why);
    } while (rc == RC_AGAIN);
    assert_int_equal(rc != RC_OK, why->text[0] != '\0');
    return rc;
}

static enum rc judge(struct peers *p, uint64_t member, X509 *x, struct err *why)
{
    return settle(p, (struct identity_claim){.member = member, .certificate = x}, why);
}

static enum rc judge_dialled(struct peers *p, uint64_t member, X509 *x, struct err *why)
{
    return settle(p, (struct identity_claim){.member = member, .certificate = x, .dialled = true},
                  why);
}

static void a_certificate_is_for_the_members_hosts(void **state)
{
    (void)state;
    struct peers *p = opened(PEERS_IDENTITY_HOSTS);
    struct err why;
    X509 *own = certificate("DNS:m1.example,IP:127.0.0.1");
    X509 *other = certificate("DNS:m2.example,IP:10.0.0.2");
    assert_int_equal(judge(p, SECOND, own, &why), RC_OK);
    assert_int_equal(judge(p, SECOND, other, &why), RC_FOREIGN);
    assert_non_null(
        strstr(why.text, "not valid for any host in the peer URLs of member 51 (http://127."));
    assert_int_equal(judge(p, SECOND, NULL, &why), RC_OK); /* the CA was not asked either */
    assert_int_equal(judge_dialled(p, SECOND, own, &why), RC_OK);
    assert_int_equal(judge_dialled(p, SECOND, other, &why), RC_FOREIGN);
    p->opt.identity = PEERS_IDENTITY_OFF;
    assert_int_equal(judge(p, SECOND, other, &why), RC_OK);
    X509_free(own);
    X509_free(other);
    lab_close(&lab);
}

static void the_first_key_of_a_member_is_its_key(void **state)
{
    (void)state;
    struct peers *p = opened(PEERS_IDENTITY_FIRST_KEY);
    struct err why;
    char keys[128];
    X509 *second = certificate("DNS:m1.example");
    X509 *third = certificate("DNS:m2.example");
    snprintf(keys, sizeof(keys), "%s/keys", lab.dir);
    p->opt.keys = keys;
    for (int again = 0; again < 3; again++) { /* the file remembers it */
        assert_int_equal(judge(p, SECOND, second, &why), RC_OK);
        assert_int_equal(judge(p, THIRD, third, &why), RC_OK);
        assert_int_equal(judge(p, SECOND, third, &why), RC_FOREIGN);
        assert_non_null(strstr(why.text, "the key pinned for member 51"));
        assert_non_null(strstr(why.text, keys)); /* where to let it have a new one */
        assert_int_equal(judge(p, THIRD, second, &why), RC_FOREIGN);
    }
    assert_int_equal(unlink(keys), 0);
    assert_int_equal(judge(p, SECOND, third, &why), RC_OK);
    assert_int_equal(unlink(keys), 0);
    pins_free(p->pins);
    p->pins = NULL;
    p->opt.keys = "/nowhere/keys"; /* what cannot be remembered is not believed */
    assert_int_not_equal(judge(p, SECOND, second, &why), RC_OK);
    X509_free(second);
    X509_free(third);
    lab_close(&lab);
}

static void a_server_key_is_pinned_too(void **state)
{
    (void)state;
    struct peers *p = opened(PEERS_IDENTITY_FIRST_KEY);
    struct err why;
    char keys[128];
    char server_keys[128];
    X509 *client = certificate("DNS:m1.example");
    X509 *server = certificate("DNS:m1.example");
    X509 *renewed = certificate("DNS:m1.example");
    snprintf(keys, sizeof(keys), "%s/keys", lab.dir);
    snprintf(server_keys, sizeof(server_keys), "%s/keys-server", lab.dir);
    p->opt.keys = keys;
    struct identity_claim first = {.member = SECOND, .certificate = client};
    why = (struct err){0};
    assert_int_equal(identity_verify(p, &first, &why), RC_AGAIN); /* a worker reads the file */
    assert_int_equal(settle(p, first, &why), RC_OK);
    assert_int_equal(judge_dialled(p, SECOND, server, &why), RC_OK); /* --peer-client-cert-file */
    assert_int_equal(judge_dialled(p, SECOND, renewed, &why), RC_FOREIGN);
    assert_non_null(strstr(why.text, server_keys));
    assert_int_equal(judge_dialled(p, THIRD, client, &why), RC_FOREIGN);
    assert_int_equal(unlink(keys), 0); /* one edit allows a new key in both directions */
    assert_int_equal(judge(p, SECOND, renewed, &why), RC_OK);
    assert_int_equal(judge_dialled(p, SECOND, renewed, &why), RC_OK);
    assert_int_equal(judge_dialled(p, SECOND, server, &why), RC_FOREIGN);
    assert_int_equal(unlink(keys), 0);
    assert_int_equal(unlink(server_keys), 0);
    X509_free(client);
    X509_free(server);
    X509_free(renewed);
    lab_close(&lab);
}

static bool is_led(struct lab *l)
{
    return identity_has_known_leader(l->sides[0].peers);
}

static bool is_not_led(struct lab *l)
{
    return !is_led(l);
}

/* etcd#22026 */
static void an_unknown_id_is_heard_only_for_want_of_a_leader(void **state)
{
    (void)state;
    struct peers *p = opened(PEERS_IDENTITY_HOSTS);
    struct err why;
    char keys[128];
    X509 *second = certificate("IP:127.0.0.1");
    snprintf(keys, sizeof(keys), "%s/keys", lab.dir);
    p->opt.keys = keys;
    lab_until(&lab, is_led);
    assert_int_equal(judge(p, 0x99, second, &why), RC_FOREIGN);
    assert_non_null(strstr(why.text, "99 is not a known member"));
    p->opt.identity = PEERS_IDENTITY_OFF;
    assert_int_equal(judge(p, 0x99, second, &why), RC_FOREIGN);
    p->opt.identity = PEERS_IDENTITY_HOSTS;
    lab_stop(&lab, 1);
    lab_stop(&lab, 2);
    lab_until(&lab, is_not_led);
    assert_int_equal(judge(p, 0x99, second, &why), RC_OK);
    p->opt.identity = PEERS_IDENTITY_FIRST_KEY;
    assert_int_equal(judge(p, 0x99, second, &why), RC_OK);
    assert_int_equal(judge(p, SECOND, second, &why), RC_OK); /* that was not remembered */
    assert_int_equal(judge(p, 0x99, second, &why), RC_FOREIGN);
    assert_non_null(strstr(why.text, "key is already pinned for member 0000000000000051"));
    assert_int_equal(judge(p, THIRD, second, &why), RC_FOREIGN);
    assert_int_equal(unlink(keys), 0);
    X509_free(second);
    lab_close(&lab);
}

static struct disk *real;

static enum rc open_to_write(struct disk *d, const char *path, unsigned flags, struct file **out,
                             struct err *err)
{
    (void)d;
    return flags & DISK_READ ? RC_LIMIT : disk_open(real, path, flags, out, err);
}

static void a_key_that_cannot_be_read_is_not_replaced(void **state)
{
    (void)state;
    static const struct disk_ops ops = {.open = open_to_write};
    struct disk no_descriptors = {&ops};
    struct peers *p = opened(PEERS_IDENTITY_FIRST_KEY);
    struct err why;
    char keys[128];
    X509 *own = certificate("DNS:m1.example");
    X509 *stolen = certificate("DNS:m2.example");
    snprintf(keys, sizeof(keys), "%s/keys", lab.dir);
    p->opt.keys = keys;
    assert_int_equal(judge(p, SECOND, own, &why), RC_OK);
    real = p->env->disk;
    p->env->disk = &no_descriptors;
    assert_int_equal(judge(p, SECOND, stolen, &why), RC_LIMIT);
    p->env->disk = real;
    assert_int_equal(judge(p, SECOND, own, &why), RC_OK);
    assert_int_equal(unlink(keys), 0);
    X509_free(own);
    X509_free(stolen);
    lab_close(&lab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_certificate_is_for_the_members_hosts),
        cmocka_unit_test(the_first_key_of_a_member_is_its_key),
        cmocka_unit_test(a_server_key_is_pinned_too),
        cmocka_unit_test(an_unknown_id_is_heard_only_for_want_of_a_leader),
        cmocka_unit_test(a_key_that_cannot_be_read_is_not_replaced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
