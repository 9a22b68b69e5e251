/* auth - the v2 etcdctl commands user, role and auth. The users and roles of the v2 API are
 * separate from those of the v3 API. */
#include "cmd/ctl2/inner.h"
#include "core/base/secret.h"
#include "core/text/json_write.h"

#include <stdio.h>

#define NO_RIGHTS "{\"kv\":{\"read\":null,\"write\":null}}"

/* One of the three resources under /v2/auth: users, roles or enable. */
struct kind {
    const char *path;
    const char *field; /* JSON field that holds a user's or role's name */
    const char *title;
    const char *usage;
};
static const struct kind users = {"users", "user", "User", "Please provide a username"};
static const struct kind roles = {"roles", "role", "Role", "Please provide a role name"};
static const struct kind switching = {"enable"};

struct ask {
    const struct kind *kind;
    const char *method;
    struct slice name; /* user or role name; empty for the whole collection */
    struct buf body;   /* freed by call_auth_api */
};

/* Check the number of arguments, then connect. */
static int check_args_and_connect(struct ctl2 *c, const struct kind *kind)
{
    size_t takes = c->line.command->takes;
    if (c->args_n != takes || (takes > 0 && !*c->args[0]))
        return ctl2_print_error(EXIT2_ERROR, "%s", takes ? kind->usage : "No arguments accepted");
    int code = ctl2_connect(c, true);
    if (code == EXIT2_OK)
        /* With --debug, etcdctl prints the endpoints twice. ctl2_connect has printed them once. */
        ctl2_show_endpoints(c);
    return code;
}

/* Send a request to /v2/auth. If `out` is not NULL, it receives a JSON reader for the response
 * body. */
static enum rc call_auth_api(struct ctl2 *c, struct ask *ask, struct client_v2_json *out)
{
    AUTO(buf_fini) struct buf target = {0};
    struct client_v2_answer a;
    buf_printf(&target, "/v2/auth/%s", ask->kind->path);
    if (ask->name.n > 0)
        client_v2_append_path(ask->name, &target);
    const struct client_v2_request request = {.method = ask->method,
                                              .target = buf_slice(&target),
                                              .content_type = ask->body.n ? CLIENT_V2_JSON : NULL,
                                              .body = buf_slice(&ask->body),
                                              .deadline_ns = ctl2_asking(c).deadline_ns};
    enum rc rc = client_v2_do(c->client, &request, &c->arena, &a, &c->failure);
    secret_buf_fini(&ask->body);
    if (rc == RC_OK && a.status != 200 && a.status != 201)
        return client_v2_json_refusal(&a, &c->failure);
    if (rc == RC_OK && out)
        *out = (struct client_v2_json){.lex.all = a.body, .arena = &c->arena};
    return rc;
}

/* Begin the body of a PUT with the name of the user or role. */
static struct json_writer begin_body(struct ask *ask)
{
    struct json_writer w = json_begin(&ask->body, JSON_GO);
    JSON_PUT(&w, ask->kind->field, BYTES(ask->name));
    return w;
}

/* Send the request, and on success print a line such as "User NAME created". */
static int call_and_report(struct ctl2 *c, struct ask *ask, const char *done)
{
    if (call_auth_api(c, ask, NULL) != RC_OK)
        return ctl2_failed(c, "");
    printf("%s %.*s %s\n", ask->kind->title, (int)ask->name.n, (const char *)ask->name.p, done);
    return EXIT2_OK;
}

/* Read a JSON array of users or roles. Each element is either a name or an object that contains the
 * name. */
static struct client_v2_texts read_names(struct client_v2_json *j, const struct kind *kind)
{
    struct buf all = {0};
    size_t n = 0;
    for (bool first = true; client_v2_json_element(j, &first); n++) {
        bool plain = json_peek(&j->lex) == '"';
        struct slice found = plain ? client_v2_json_text(j) : SLICE_LIT("");
        struct slice name;
        for (bool start = true; !plain && client_v2_json_member(j, &start, &name);) {
            if (slice_eq(name, slice_str(kind->field)))
                found = client_v2_json_text(j);
            else
                client_v2_json_skip(j);
        }
        buf_append(&all, &found, sizeof(found));
    }
    return (struct client_v2_texts){client_v2_json_keep(j, &all), n};
}

/* Send the request, and extract the list of users or roles (selected by `kind`) from the
 * response. */
static enum rc get_names(struct ctl2 *c, struct ask *ask, const struct kind *kind,
                         struct client_v2_texts *out)
{
    struct client_v2_json j;
    struct slice name;
    enum rc rc = call_auth_api(c, ask, &j);
    if (rc != RC_OK)
        return rc;
    for (bool first = true; client_v2_json_member(&j, &first, &name);) {
        if (slice_eq(name, slice_str(kind->path)))
            *out = read_names(&j, kind);
        else
            client_v2_json_skip(&j);
    }
    return client_v2_json_end(&j, &c->failure);
}

static int list(struct ctl2 *c, const struct kind *kind)
{
    struct client_v2_texts names = {0};
    int code = check_args_and_connect(c, kind);
    if (code != EXIT2_OK)
        return code;
    if (get_names(c, &(struct ask){kind, "GET"}, kind, &names) != RC_OK)
        return ctl2_failed(c, "");
    for (size_t i = 0; i < names.n; i++)
        ctl2_print_line(names.v[i]);
    return EXIT2_OK;
}

static int remove_one(struct ctl2 *c, const struct kind *kind)
{
    int code = check_args_and_connect(c, kind);
    if (code != EXIT2_OK)
        return code;
    return call_and_report(c, &(struct ask){kind, "DELETE", slice_str(c->args[0])}, "removed");
}

/* ---- auth enable and auth disable ---- */

static int set_auth_enabled(struct ctl2 *c, bool on)
{
    int code = check_args_and_connect(c, &switching);
    if (code != EXIT2_OK)
        return code;
    if (call_auth_api(c, &(struct ask){&switching, on ? "PUT" : "DELETE"}, NULL) != RC_OK)
        return ctl2_failed(c, "");
    puts(on ? "Authentication Enabled" : "Authentication Disabled");
    return EXIT2_OK;
}

int ctl2_auth_enable(struct ctl2 *c)
{
    return set_auth_enabled(c, true);
}

int ctl2_auth_disable(struct ctl2 *c)
{
    return set_auth_enabled(c, false);
}

/* ---- Users ---- */

static struct ask put_password(struct slice user, struct slice password)
{
    struct ask ask = {&users, "PUT", user};
    struct json_writer w = begin_body(&ask);
    if (password.n > 0)
        JSON_PUT(&w, "password", BYTES(password));
    JSON_PUT_RAW(&w, "roles", "null");
    json_finish(&w);
    return ask;
}

int ctl2_user_add(struct ctl2 *c)
{
    int code = check_args_and_connect(c, &users);
    if (code != EXIT2_OK)
        return code;
    const char *colon = strchr(c->args[0], ':');
    struct slice password = slice_str(colon ? colon + 1 : "");
    code = colon ? EXIT2_OK : ctl2_ask_password(c, "New password: ", &password);
    if (code != EXIT2_OK)
        return code;
    struct ask ask = put_password(slice_of(c->args[0], strcspn(c->args[0], ":")), password);
    return call_and_report(c, &ask, "created");
}

int ctl2_user_passwd(struct ctl2 *c)
{
    struct slice password = {0};
    int code = check_args_and_connect(c, &users);
    if (code == EXIT2_OK)
        code = ctl2_ask_password(c, "New password: ", &password);
    if (code != EXIT2_OK)
        return code;
    struct ask ask = put_password(slice_str(c->args[0]), password);
    if (call_auth_api(c, &ask, NULL) != RC_OK)
        return ctl2_failed(c, "");
    puts("Password updated");
    return EXIT2_OK;
}

int ctl2_user_get(struct ctl2 *c)
{
    struct client_v2_texts names = {0};
    int code = check_args_and_connect(c, &users);
    if (code != EXIT2_OK)
        return code;
    if (get_names(c, &(struct ask){&users, "GET", slice_str(c->args[0])}, &roles, &names) != RC_OK)
        return ctl2_failed(c, "");
    /* Print one extra space per role before the role names, because etcdctl does so. */
    printf("User: %s\nRoles: %*s", c->args[0], (int)names.n, "");
    ctl2_print_list(names, " ");
    putchar('\n');
    return EXIT2_OK;
}

int ctl2_user_list(struct ctl2 *c)
{
    return list(c, &users);
}

int ctl2_user_remove(struct ctl2 *c)
{
    return remove_one(c, &users);
}

static int change_roles(struct ctl2 *c, const char *verb)
{
    const struct flag_value *given = flag_strings(c->flags, "roles");
    if (given->list_n == 0)
        return ctl2_print_error(EXIT2_ERROR, "No roles specified; please use `--roles`");
    int code = check_args_and_connect(c, &users);
    if (code != EXIT2_OK)
        return code;
    struct ask ask = {&users, "PUT", slice_str(c->args[0])};
    struct json_writer w = begin_body(&ask);
    JSON_PUT_RAW(&w, "roles", "null");
    json_begin_array(&w, verb);
    for (size_t i = 0; i < given->list_n; i++)
        json_put_value(&w, NULL, STR(given->list[i]));
    json_finish(&w);
    return call_and_report(c, &ask, "updated");
}

int ctl2_user_grant(struct ctl2 *c)
{
    return change_roles(c, "grant");
}

int ctl2_user_revoke(struct ctl2 *c)
{
    return change_roles(c, "revoke");
}

/* ---- Roles ---- */

struct rights {
    struct client_v2_texts read;
    struct client_v2_texts write;
};

/* Read a role's permissions from {"permissions":{"kv":{...}}}. `levels` is the number of nested
 * objects that remain to be entered. */
/* NOLINTNEXTLINE(misc-no-recursion): the depth is at most two */
static void read_rights(struct client_v2_json *j, unsigned levels, struct rights *out)
{
    struct slice name;
    for (bool first = true; client_v2_json_member(j, &first, &name);) {
        if (levels > 0 && slice_eq(name, slice_str(levels == 2 ? "permissions" : "kv")))
            read_rights(j, levels - 1, out);
        else if (levels == 0 && slice_eq(name, SLICE_LIT("read")))
            out->read = client_v2_json_texts(j);
        else if (levels == 0 && slice_eq(name, SLICE_LIT("write")))
            out->write = client_v2_json_texts(j);
        else
            client_v2_json_skip(j);
    }
}

/* Send a request whose response is a role, and return the role's permissions in *out. */
static enum rc call_role(struct ctl2 *c, struct ask *ask, struct rights *out)
{
    struct client_v2_json j;
    *out = (struct rights){0};
    enum rc rc = call_auth_api(c, ask, &j);
    if (rc != RC_OK)
        return rc;
    read_rights(&j, 2, out);
    return client_v2_json_end(&j, &c->failure);
}

static enum rc get_role(struct ctl2 *c, struct rights *out)
{
    return call_role(c, &(struct ask){&roles, "GET", slice_str(c->args[0])}, out);
}

int ctl2_role_add(struct ctl2 *c)
{
    struct rights rights;
    int code = check_args_and_connect(c, &roles);
    if (code != EXIT2_OK)
        return code;
    if (get_role(c, &rights) == RC_OK)
        return ctl2_print_error(EXIT2_ERROR, "Role %s already exists", c->args[0]);
    struct ask ask = {&roles, "PUT", slice_str(c->args[0])};
    struct json_writer w = begin_body(&ask);
    JSON_PUT_RAW(&w, "permissions", NO_RIGHTS);
    json_finish(&w);
    return call_and_report(c, &ask, "created");
}

static void print_paths(const char *title, struct client_v2_texts paths)
{
    printf("KV %s:\n", title);
    for (size_t i = 0; i < paths.n; i++)
        printf("\t%s\n", (const char *)paths.v[i].p);
}

int ctl2_role_get(struct ctl2 *c)
{
    struct rights rights;
    int code = check_args_and_connect(c, &roles);
    if (code != EXIT2_OK)
        return code;
    if (get_role(c, &rights) != RC_OK)
        return ctl2_failed(c, "");
    printf("Role: %s\n", c->args[0]);
    print_paths("Read", rights.read);
    print_paths("Write", rights.write);
    return EXIT2_OK;
}

int ctl2_role_list(struct ctl2 *c)
{
    return list(c, &roles);
}

int ctl2_role_remove(struct ctl2 *c)
{
    return remove_one(c, &roles);
}

static int check_right(const struct ctl2 *c, bool *read, bool *write)
{
    struct slice path = slice_str(flag_string(c->flags, "path"));
    AUTO(buf_fini) struct buf clean = {0};
    bool both = flag_bool(c->flags, "readwrite") || flag_bool(c->flags, "rw");
    *read = both || flag_bool(c->flags, "read");
    *write = both || flag_bool(c->flags, "write");
    if (path.n == 0)
        return ctl2_print_error(EXIT2_ERROR, "No path specified; please use `--path`");
    client_v2_clean_path(path, &clean);
    if (!slice_eq(buf_slice(&clean), path))
        return ctl2_print_error(EXIT2_ERROR, "Not canonical path; please use `--path=%.*s`",
                                (int)clean.n, (const char *)clean.p);
    if (flag_bool(c->flags, "read") + flag_bool(c->flags, "write") + both != 1)
        return ctl2_print_error(EXIT2_ERROR,
                                "Please specify exactly one of --read, --write or --readwrite");
    return EXIT2_OK;
}

static void put_path(struct json_writer *w, const char *name, const char *path)
{
    json_begin_array(w, name);
    if (path)
        json_put_value(w, NULL, STR(path));
    json_end_or_null(w);
}

static int change_right(struct ctl2 *c, const char *verb, const char *done)
{
    const char *path = flag_string(c->flags, "path");
    struct rights before;
    struct rights after;
    bool read;
    bool write;
    int code = check_right(c, &read, &write);
    if (code == EXIT2_OK)
        code = check_args_and_connect(c, &roles);
    if (code != EXIT2_OK)
        return code;
    if (get_role(c, &before) != RC_OK)
        return ctl2_failed(c, "");
    struct ask ask = {&roles, "PUT", slice_str(c->args[0])};
    struct json_writer w = begin_body(&ask);
    JSON_PUT_RAW(&w, "permissions", NO_RIGHTS);
    json_begin_object(&w, verb);
    json_begin_object(&w, "kv");
    put_path(&w, "read", read ? path : NULL);
    put_path(&w, "write", write ? path : NULL);
    json_finish(&w);
    if (call_role(c, &ask, &after) != RC_OK)
        return ctl2_failed(c, "");
    if (before.read.n == after.read.n && before.write.n == after.write.n)
        printf("Role unchanged; already %s", done); /* etcdctl prints no newline here */
    printf("Role %s updated\n", c->args[0]);
    return EXIT2_OK;
}

int ctl2_role_grant(struct ctl2 *c)
{
    return change_right(c, "grant", "granted");
}

int ctl2_role_revoke(struct ctl2 *c)
{
    return change_right(c, "revoke", "revoked");
}
