#include "setup/connect/origins.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/diag/rule.h"

void connect_choice_fini(struct connect_choice *c)
{
    flag_values_fini(&c->values);
    profile_fini(&c->directory.profile);
    buf_fini(&c->warnings);
    arena_wipe(&c->arena); /* it may hold a password */
    arena_fini(&c->arena);
}

static size_t index_of(const struct connect_choice *c, const char *name)
{
    size_t i = 0;
    while (i < c->values.n && strcmp(c->values.v[i].flag->name, name) != 0)
        i++;
    must(i < c->values.n);
    return i;
}

void connect_supply(struct connect_choice *c, const char *name, const char *text,
                    enum connect_origin origin)
{
    size_t i = index_of(c, name);
    if (c->origins[i] != CONNECT_DEFAULT || flag_value_set(&c->values.v[i], text, NULL) != RC_OK)
        return;
    c->origins[i] = origin;
    c->values.v[i].changed = origin != CONNECT_VARIABLE && origin != CONNECT_DIRECTORY;
}

enum connect_origin connect_origin(const struct connect_choice *c, const char *name)
{
    return c->origins[index_of(c, name)];
}

bool connect_is_set(const struct connect_choice *c, const char *name)
{
    return connect_origin(c, name) != CONNECT_DEFAULT;
}

const char *connect_given(const struct connect_choice *c, const char *name)
{
    return connect_is_set(c, name) ? flag_string(&c->values, name) : NULL;
}

bool connect_uses(const struct connect_choice *c, enum connect_origin origin)
{
    for (size_t i = 0; i < c->values.n; i++)
        if (c->origins[i] == origin)
            return true;
    return false;
}

bool connect_uses_route(const struct connect_choice *c)
{
    return c->directory.profile.routed && connect_origin(c, "ssh-url") == CONNECT_DIRECTORY;
}

bool connect_is_guess(const struct connect_choice *c)
{
    return !connect_is_set(c, "endpoints") && !connect_is_set(c, "seeds") &&
           !connect_is_set(c, "discovery-srv");
}

static void add_source(struct buf *sources, const char *what, const char *name)
{
    buf_printf(sources, "%s%s%s", sources->n ? " and " : "", what, name);
}

const char *connect_describe_sources(struct connect_choice *c, const char *fallback)
{
    static const char *const names[] = {"endpoints", "seeds", "discovery-srv", "ssh-url",
                                        "cacert",    "cert",  "user"};
    AUTO(buf_fini) struct buf sources = {0};
    bool variables = false;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        variables |= connect_origin(c, names[i]) == CONNECT_VARIABLE;
    if (connect_uses(c, CONNECT_FLAG))
        add_source(&sources, "the command line", "");
    if (variables)
        add_source(&sources, "ETCDCTL_ variables", "");
    if (c->directory.applies)
        add_source(&sources, "the client directory ", c->directory.profile.dir);
    if (connect_uses(c, CONNECT_FALLBACK))
        add_source(&sources, "the server's settings in ", fallback);
    return sources.n > 0 ? arena_string(&c->arena, buf_slice(&sources)) : "the defaults";
}

bool connect_needs_endpoints_flag(const struct connect_choice *c)
{
    return flag_changed(&c->values, "endpoints") || flag_changed(&c->values, "seeds") ||
           flag_changed(&c->values, "discovery-srv");
}

const char *connect_repeat_flags(struct connect_choice *c)
{
    static const char *const texts[] = {"cacert",  "cert",   "key",         "user",
                                        "ssh-url", "ssh-id", "ssh-hostkey", "ssh-command"};
    const struct flag_values *v = &c->values;
    AUTO(buf_fini) struct buf out = {0};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (!flag_changed(v, texts[i]))
            continue;
        AUTO(mem_free_at) char *value = mem_strdup(flag_string(v, texts[i]));
        if (strcmp(texts[i], "user") == 0)
            value[strcspn(value, ":")] = '\0';
        buf_printf(&out, " --%s ", texts[i]);
        rule_append_shell_word(&out, value);
    }
    if (flag_changed(v, "insecure-skip-tls-verify") && flag_bool(v, "insecure-skip-tls-verify"))
        buf_append_str(&out, " --insecure-skip-tls-verify");
    if (flag_changed(v, "insecure-transport") && !flag_bool(v, "insecure-transport"))
        buf_append_str(&out, " --insecure-transport=false");
    return arena_string(&c->arena, buf_slice(&out));
}
