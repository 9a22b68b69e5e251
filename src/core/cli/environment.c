#include "core/cli/environment.h"

#include <ctype.h>
#include <stdlib.h>
#include <unistd.h>

const char *environment_get(const char *name)
{
    return getenv(name); /* NOLINT(concurrency-mt-unsafe) */
}

void environment_name(const struct program *p, const char *option, struct buf *out)
{
    buf_append_str(out, p->variables);
    for (; *option; option++)
        buf_append_u8(out, (uint8_t)(*option == '-' ? '_' : toupper(*option)));
}

/* Return whether the variable name matches the option. The match is case-insensitive: if a variable
 * typed in lower case had no effect, a request could go to the default endpoint by mistake. */
static bool is_named(struct slice variable, const char *option)
{
    size_t i = 0;
    while (i < variable.n && (variable.p[i] == '_' ? '-' : tolower(variable.p[i])) == option[i])
        i++;
    return i == variable.n && !option[i];
}

const char *environment_value(const struct program *p, const char *option)
{
    size_t n = strlen(p->variables);
    for (char *const *envp = environ; *envp; envp++) {
        const char *equals = strchr(*envp, '=');
        if (equals && equals[1] && strncmp(*envp, p->variables, n) == 0 &&
            is_named(slice_of(*envp + n, (size_t)(equals - *envp) - n), option))
            return equals + 1;
    }
    return NULL;
}

/* Return the option that the environment variable sets, or NULL. */
static const struct flag *flag_of_variable(const struct program *p, struct slice key)
{
    struct slice name = slice_skip(key, strlen(p->variables));
    for (size_t i = 0; i < p->flags_n; i++)
        if (is_named(name, p->flags[i].name))
            return &p->flags[i];
    return NULL;
}

static bool is_read_elsewhere(const struct program *p, struct slice key)
{
    for (const char *const *name = p->variables_read; name && *name; name++) {
        if (slice_eq(key, slice_str(*name)))
            return true;
    }
    return false;
}

/* Set an option from its environment variable. An invalid value is ignored, as in etcdctl, but
 * produces a warning. */
static enum rc apply(struct flag_value *v, struct slice key, const char *value,
                     struct buf *warnings, struct err *err)
{
    struct err why = {0};
    if (v->changed)
        return err_set(err, RC_EXISTS,
                       "conflicting environment variable \"%.*s\" is shadowed by corresponding "
                       "command-line flag (either unset environment variable or disable flag)",
                       (int)key.n, (const char *)key.p);
    if (!*value)
        return RC_OK;
    enum rc rc = flag_value_set(v, value, &why);
    v->changed = false; /* the option was not given on the command line */
    if (rc != RC_OK)
        buf_printf(warnings, "warning: ignoring environment variable %.*s: %s\n", (int)key.n,
                   (const char *)key.p, why.text);
    return RC_OK;
}

enum rc environment_apply(const struct program *p, struct flag_values *values, char *const *envp,
                          struct buf *warnings, struct err *err)
{
    for (; *envp; envp++) {
        const char *equals = strchr(*envp, '=');
        if (!equals || strncmp(*envp, p->variables, strlen(p->variables)) != 0)
            continue;
        struct slice key = slice_of(*envp, (size_t)(equals - *envp));
        const struct flag *flag = flag_of_variable(p, key);
        if (!flag && !is_read_elsewhere(p, key))
            buf_printf(warnings, "warning: unrecognized environment variable %.*s\n", (int)key.n,
                       (const char *)key.p);
        enum rc rc =
            flag ? apply(flag_find(values, slice_str(flag->name)), key, equals + 1, warnings, err)
                 : RC_OK;
        if (rc != RC_OK)
            return rc;
    }
    return RC_OK;
}
