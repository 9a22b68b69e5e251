/* What passwords of the v2 API cost, and what becomes of requests that wait for the pool or the
 * log when their clients go, or the server does. */
#include "api/v2_login.h"

#include "api/inner.h"
#include "base/base64.h"
#include "users.h"

#include <stdio.h>

/* A request on a connection of its own. */
struct asker {
    struct layer_below below;
    struct layer *layer;
};

static void on_wake(struct layer_below *below)
{
    (void)below;
}

static void on_pause(struct layer_below *below, bool paused)
{
    (void)below;
    (void)paused;
}

static void ask(struct lab *l, struct asker *a, const char *line, const char *who, const char *body)
{
    struct buf text = {0};
    buf_printf(&text, "%s HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\nAuthorization: Basic ",
               line, strlen(body));
    base64_encode(slice_str(who), &text);
    buf_printf(&text, "\r\n\r\n%s", body);
    a->below = (struct layer_below){on_wake, on_pause, on_wake};
    a->layer = http_conn_new(
        &(struct http_options){.env = &l->env, .handler = api_handler(l->api, RPC_PROTOCOLS_ALL)});
    a->layer->below = &a->below;
    assert_int_equal(a->layer->ops->feed(a->layer, buf_slice(&text)), RC_OK);
    buf_fini(&text);
    lab_run(l);
}

/* Hang up. Returns the status of the answer; 0: none has come. */
static unsigned long leave(struct asker *a)
{
    struct buf out = {0};
    (void)!a->layer->ops->emit(a->layer, &out, 4096);
    buf_append_u8(&out, 0);
    unsigned long status = out.n > 12 ? strtoul((const char *)out.p + 9, NULL, 10) : 0;
    buf_fini(&out);
    a->layer->ops->close(a->layer, RC_END);
    return status;
}

static unsigned long status_of(struct lab *l, const char *line, const char *who, const char *body)
{
    struct asker a;
    ask(l, &a, line, who, body);
    lab_pass_ms(l, 500); /* the first write of v2 waits for storage */
    return leave(&a);
}

#define LIST     "GET /v2/auth/users"
#define PUT_ROOT "PUT /v2/auth/users/root"

static void open_with_root(struct lab *l)
{
    lab_open(l, NULL);
    l->api->opt.v2 = API_V2_LOCAL | API_V2_PLAIN;
    assert_int_equal(status_of(l, PUT_ROOT, "", "{\"user\":\"root\",\"password\":\"pw\"}"), 201);
    assert_int_equal(status_of(l, "PUT /v2/auth/enable", "", ""), 200);
}

static void a_right_password_is_compared_once(void **state)
{
    struct lab l;
    struct asker many[API_PASSWORDS_MAX + 1];
    (void)state;
    open_with_root(&l);
    l.pool_idle = true;
    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        ask(&l, &many[i], LIST, "root:pw", "");
    assert_int_equal(l.api->pool_jobs, 1);
    assert_int_equal(leave(&many[0]), 0);
    l.pool_idle = false;
    lab_run(&l);
    for (size_t i = 1; i < ARRAY_LEN(many); i++)
        assert_int_equal(leave(&many[i]), 200);
    assert_int_equal(status_of(&l, LIST, "root:wrong", ""), 401);
    l.pool_idle = true;
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    assert_int_equal(status_of(&l, LIST, "root:wrong", ""), 0);
    l.pool_idle = false;
    assert_int_equal(status_of(&l, PUT_ROOT, "root:pw", "{\"user\":\"root\",\"password\":\"new\"}"),
                     200);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 401);
    assert_int_equal(status_of(&l, LIST, "root:new", ""), 200);
    lab_close(&l);
}

static void too_many_wrong_passwords_do_not_keep_a_known_one_out(void **state)
{
    struct lab l;
    struct asker many[API_PASSWORDS_MAX];
    char who[32];
    (void)state;
    open_with_root(&l);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    l.pool_idle = true;
    for (size_t i = 0; i < ARRAY_LEN(many); i++) {
        snprintf(who, sizeof(who), "root:%zu", i);
        ask(&l, &many[i], LIST, who, "");
    }
    assert_int_equal(status_of(&l, LIST, "root:more", ""), 503);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        assert_int_equal(leave(&many[i]), 0);
    lab_close(&l);
}

static void changes_whose_clients_go_leave_nothing_behind(void **state)
{
    struct lab l;
    struct asker a[3];
    (void)state;
    open_with_root(&l);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    l.halted = l.pool_idle = true;
    ask(&l, &a[0], "PUT /v2/auth/roles/a", "root:pw", "{\"role\":\"a\"}");
    ask(&l, &a[1], "PUT /v2/auth/roles/b", "root:pw", "{\"role\":\"b\"}");
    ask(&l, &a[2], "PUT /v2/auth/users/c", "root:pw", "{\"user\":\"c\",\"password\":\"p\"}");
    for (size_t i = 0; i < ARRAY_LEN(a); i++)
        assert_int_equal(leave(&a[i]), 0);
    l.halted = l.pool_idle = false;
    lab_run(&l);
    assert_int_equal(status_of(&l, "GET /v2/auth/roles/a", "root:pw", ""), 200);
    assert_int_equal(status_of(&l, "GET /v2/auth/roles/b", "root:pw", ""), 404);
    assert_int_equal(status_of(&l, "GET /v2/auth/users/c", "root:pw", ""), 404);
    lab_close(&l);
}

static void changes_behind_a_log_that_stands_still_are_refused_in_time(void **state)
{
    struct lab l;
    struct asker a[2];
    (void)state;
    open_with_root(&l);
    l.halted = true;
    ask(&l, &a[0], "PUT /v2/auth/roles/a", "root:pw", "{\"role\":\"a\"}");
    ask(&l, &a[1], "PUT /v2/auth/roles/b", "root:pw", "{\"role\":\"b\"}");
    lab_pass_ms(&l, MEMBER_WAIT_MS_MAX + 2000);
    assert_int_equal(leave(&a[0]), 500);
    assert_int_equal(leave(&a[1]), 500);
    l.halted = false;
    lab_run(&l);
    assert_int_equal(status_of(&l, "PUT /v2/auth/roles/b", "root:pw", "{\"role\":\"b\"}"), 201);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_right_password_is_compared_once),
        cmocka_unit_test(too_many_wrong_passwords_do_not_keep_a_known_one_out),
        cmocka_unit_test(changes_whose_clients_go_leave_nothing_behind),
        cmocka_unit_test(changes_behind_a_log_that_stands_still_are_refused_in_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
