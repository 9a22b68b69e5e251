/* args - reads the command line and the environment, by the rules of Go's flag package and etcd's
 * pkg/flags. */
#include "core/base/mem.h"
#include "core/base/text.h"
#include "etcd/conf/source.h"
#include "etcd/conf/value.h"

#include <stdlib.h>
#include <strings.h>

#define OWN_PREFIX "MOAT_" /* must have the same length as CONF_ENV_PREFIX */

/* A parsed argument of the form -name, --name or --name=value. */
struct arg {
    struct slice name;
    const char *value; /* the text after "=", or NULL if there is no "=" */
};

static enum rc arg_split(const char *text, struct arg *out, struct err *err)
{
    const char *name = text + 1 + (text[1] == '-');
    if (*name == '\0' || *name == '-' || *name == '=')
        return err_set(err, RC_MALFORMED, "bad flag syntax: %s", text);
    const char *equals = strchr(name, '=');
    out->name = equals ? slice_of(name, (size_t)(equals - name)) : slice_str(name);
    out->value = equals ? equals + 1 : NULL;
    return RC_OK;
}

static enum rc unknown_flag(struct slice name, struct err *err)
{
    const struct conf_flag *near = conf_flag_near(name, CONF_NEAR_EDITS);
    const char *text = (const char *)name.p;
    if (near)
        return err_set(err, RC_MALFORMED,
                       "flag provided but not defined: -%.*s (the nearest flag is --%s)",
                       (int)name.n, text, near->name);
    return err_set(err, RC_MALFORMED, "flag provided but not defined: -%.*s", (int)name.n, text);
}

static enum rc set_flag(const struct conf_flag *flag, struct slice name, const char *given,
                        struct conf_values *values, struct err *err)
{
    AUTO(mem_free_at) char *text = conf_value_trim(flag, given);
    struct err why = {0};
    char quoted[TEXT_QUOTED_MAX];
    if (conf_value_check(flag, text, &why) != RC_OK) {
        const char *form = flag->type == CONF_BOOL ? "boolean value" : "value";
        return err_set(err, RC_MALFORMED, "invalid %s %s for %s-%.*s: %s", form,
                       text_quote(slice_str(given), quoted), flag->type == CONF_BOOL ? "" : "flag ",
                       (int)name.n, (const char *)name.p, why.text);
    }
    conf_values_set(values, flag, CONF_FROM_FLAG, text,
                    mem_printf("flag --%.*s", (int)name.n, (const char *)name.p));
    return RC_OK;
}

/* Reject an argument that is not a flag. "gateway" and "grpc-proxy" get their own message, because
 * they are subcommands of etcd. */
static enum rc refuse_word(const char *word, struct err *err)
{
    if (text_behind_long_dash(slice_str(word)).p)
        return err_set(err, RC_INVALID,
                       "'%s' is not a valid flag: it begins with a long dash; use two hyphens (--)",
                       word);
    if (strcmp(word, "gateway") == 0 || strcmp(word, "grpc-proxy") == 0)
        return err_set(err, RC_INVALID,
                       "'%s' is not a valid flag: it is a command, and must come before the flags",
                       word);
    return err_set(err, RC_INVALID, "'%s' is not a valid flag", word);
}

/* For a flag that determines where the data is, reject a value that is itself a flag. For example,
 * if DIR is unset, `--data-dir $DIR --name=x` would put the data in a directory named
 * "--name=x". */
static enum rc check_follower(const struct conf_flag *flag, const char *next, struct err *err)
{
    struct arg arg = {0};
    if (!flag->locates_data || next[0] != '-' || arg_split(next, &arg, NULL) != RC_OK ||
        !conf_flag_find(arg.name))
        return RC_OK;
    return err_set(
        err, RC_MALFORMED,
        "flag needs an argument: -%s (%s looks like a flag; to use it as the value, write --%s=%s)",
        flag->name, next, flag->name, next);
}

enum rc conf_read_args(int argc, char *const *argv, struct conf_values *values, bool *help,
                       struct err *err)
{
    int i = 0;
    while (i < argc && argv[i][0] == '-' && argv[i][1] != '\0') {
        struct arg arg = {0};
        if (strcmp(argv[i], "--") == 0) {
            i++;
            break;
        }
        enum rc rc = arg_split(argv[i++], &arg, err);
        if (rc != RC_OK)
            return rc;
        if (slice_eq(arg.name, SLICE_LIT("help")) || slice_eq(arg.name, SLICE_LIT("h"))) {
            *help = true;
            return RC_OK;
        }
        if (conf_flag_is_obsolete(arg.name)) {
            conf_note(&values->notes, LOG_WARN, "flag \"-%.*s\" is no longer supported - ignoring.",
                      (int)arg.name.n, (const char *)arg.name.p);
            continue;
        }
        const struct conf_flag *flag = conf_flag_find(arg.name);
        if (!flag)
            return unknown_flag(arg.name, err);
        if (!arg.value && flag->type == CONF_BOOL)
            arg.value = "true";
        if (!arg.value && i == argc)
            return err_set(err, RC_MALFORMED, "flag needs an argument: -%.*s", (int)arg.name.n,
                           (const char *)arg.name.p);
        rc = arg.value ? RC_OK : check_follower(flag, argv[i], err);
        if (rc == RC_OK)
            rc = set_flag(flag, arg.name, arg.value ? arg.value : argv[i++], values, err);
        if (rc != RC_OK)
            return rc;
    }
    return i < argc ? refuse_word(argv[i], err) : RC_OK;
}

/* An environment variable whose name begins with ETCD_. */
struct variable {
    struct slice key;
    const char *value;
    const struct conf_flag *flag; /* NULL if the variable matches no flag */
};

static bool variable_parse(const char *entry, struct variable *out)
{
    const char *equals = strchr(entry, '=');
    if (!equals || strncmp(entry, CONF_ENV_PREFIX, sizeof(CONF_ENV_PREFIX) - 1) != 0)
        return false;
    out->key = slice_of(entry, (size_t)(equals - entry));
    out->value = equals + 1;
    out->flag = conf_flag_find_env(out->key);
    return true;
}

/* Reject a variable, even an empty one, whose flag is also on the command line. This error is
 * reported before any other error in the environment. */
static enum rc check_conflicts(char *const *envp, struct conf_values *values, struct err *err)
{
    struct variable var;
    for (; *envp; envp++) {
        if (!variable_parse(*envp, &var) || !var.flag ||
            conf_values_at(values, var.flag)->origin != CONF_FROM_FLAG)
            continue;
        return err_set(err, RC_INVALID,
                       "conflicting environment variable \"%.*s\" is shadowed by corresponding "
                       "command-line flag (either unset environment variable or disable flag)",
                       (int)var.key.n, (const char *)var.key.p);
    }
    return RC_OK;
}

/* An unknown environment variable counts as a misspelling if it is within this edit distance of a
 * known one. A distance of 2 would match unrelated variables that container scripts set, such as
 * ETCD_BASE_DIR and ETCD_CONF_FILE. */
#define NEAR_EDITS 1

static void note_misspelled_variable(struct slice key, const struct conf_flag *near,
                                     struct conf_values *values)
{
    char meant[CONF_ENV_KEY_MAX];
    conf_env_key(near->name, meant);
    conf_values_note_misspelled(values, near,
                                mem_printf("unknown variable %.*s: did you mean %s?", (int)key.n,
                                           (const char *)key.p, meant));
}

/* Warn about an unknown variable. Unlike etcd, moat does not log the value, which may be a
 * password. */
static void note_unknown(const struct variable *var, struct conf_values *values)
{
    const struct conf_flag *near = conf_flag_near(var->key, NEAR_EDITS);
    conf_note(&values->notes, LOG_WARN, "unrecognized environment variable %.*s", (int)var->key.n,
              (const char *)var->key.p);
    if (near && *var->value)
        note_misspelled_variable(var->key, near, values);
}

/* Catch a mistyped variable that was meant to set a data path, such as etcd_data_dir,
 * MOAT_DATA_DIR, or ETCD_DATA_DIR preceded by a byte-order mark. etcd ignores these, because they
 * do not begin with exactly "ETCD_". moat records them for conf_values_check_misspelled. */
static void check_foreign_variable(const char *entry, struct conf_values *values)
{
    const char *equals = strchr(entry, '=');
    struct slice key = slice_of(entry, equals ? (size_t)(equals - entry) : 0);
    struct slice seen = text_trim(key);
    if (!equals || equals[1] == '\0' || seen.n < sizeof(CONF_ENV_PREFIX) ||
        (strncasecmp((const char *)seen.p, CONF_ENV_PREFIX, sizeof(CONF_ENV_PREFIX) - 1) != 0 &&
         strncasecmp((const char *)seen.p, OWN_PREFIX, sizeof(OWN_PREFIX) - 1) != 0))
        return;
    const struct conf_flag *near = conf_flag_near(seen, NEAR_EDITS);
    if (near && near->locates_data && near->type == CONF_PATH)
        note_misspelled_variable(key, near, values);
}

static enum rc set_variable(const struct variable *var, struct conf_values *values, struct err *err)
{
    const char *key = (const char *)var->key.p;
    struct err why = {0};
    char quoted[TEXT_QUOTED_MAX];
    if (!var->flag) {
        note_unknown(var, values);
        return RC_OK;
    }
    AUTO(mem_free_at) char *text = conf_value_trim(var->flag, var->value);
    if (*text == '\0') {
        conf_note(&values->notes, LOG_WARN,
                  "unrecognized environment variable %.*s=", (int)var->key.n, key);
        if (var->flag->locates_data && *var->flag->initial == '\0')
            conf_values_set(values, var->flag, CONF_FROM_ENV, "",
                            mem_printf("variable %.*s", (int)var->key.n, key));
        return RC_OK;
    }
    if (var->flag->state == CONF_COMMAND) {
        conf_note(&values->notes, LOG_WARN, "cannot set special environment variable %.*s",
                  (int)var->key.n, key);
        return RC_OK;
    }
    if (conf_value_check(var->flag, text, &why) != RC_OK)
        return err_set(err, RC_INVALID, "invalid value %s for %.*s: %s",
                       text_quote(slice_str(var->value), quoted), (int)var->key.n, key, why.text);
    conf_values_set(values, var->flag, CONF_FROM_ENV, text,
                    mem_printf("variable %.*s", (int)var->key.n, key));
    conf_note(&values->notes, LOG_INFO, "recognized and used environment variable %.*s=%s",
              (int)var->key.n, key, var->flag->secret ? "…" : text);
    return RC_OK;
}

/* Return true if an import or a restore must ignore the flag's environment variable. A flag on the
 * command line overrides its variable. In addition, ETCD_WAL_DIR is ignored if --data-dir differs
 * from ETCD_DATA_DIR, so that an import into another directory does not use the server's WAL
 * directory. */
static bool is_overridden(const struct conf_flag *flag, char *const *envp,
                          struct conf_values *values)
{
    const char *servers = conf_env_text(envp, conf_flag_find(SLICE_LIT("data-dir")));
    return conf_values_at(values, flag)->origin == CONF_FROM_FLAG ||
           (strcmp(flag->name, "wal-dir") == 0 && *servers &&
            conf_values_given(values, "data-dir") &&
            strcmp(servers, conf_values_text(values, "data-dir")) != 0);
}

enum rc conf_read_env(char *const *envp, struct conf_values *values, struct err *err)
{
    struct variable var;
    enum rc rc = values->import ? RC_OK : check_conflicts(envp, values, err);
    for (char *const *at = envp; rc == RC_OK && *at; at++) {
        if (!variable_parse(*at, &var))
            check_foreign_variable(*at, values);
        else if (!values->import || !var.flag || !is_overridden(var.flag, envp, values))
            rc = set_variable(&var, values, err);
    }
    return rc == RC_OK ? conf_values_check_misspelled(values, err) : rc;
}

const char *conf_env_text(char *const *envp, const struct conf_flag *flag)
{
    struct variable var;
    for (; *envp; envp++) {
        if (variable_parse(*envp, &var) && var.flag == flag)
            return var.value;
    }
    return "";
}
