/* names - finds a row of the flag table by flag name, alias, environment variable or YAML key. */
#include "core/base/compare.h"
#include "core/base/must.h"
#include "core/text/edit_distance.h"
#include "etcd/conf/table.h"

#include <ctype.h>
#include <strings.h>

#define NAME_BYTES_MAX 64 /* longer names are not checked for misspellings */
#define PART_BYTES_MIN 3  /* a shorter name does not count as an abbreviation (is_part) */

const struct conf_alias conf_aliases[] = {
    {"ca-file", "trusted-ca-file", "up to 3.3"},
    {"experimental-backend-bbolt-freelist-type", "backend-bbolt-freelist-type", "3.4"},
    {"experimental-bootstrap-defrag-threshold-megabytes", "bootstrap-defrag-threshold-megabytes",
     "3.5, 3.6"},
    {"experimental-compact-hash-check-enabled", "compact-hash-check-enabled", "3.5, 3.6"},
    {"experimental-compact-hash-check-time", "compact-hash-check-time", "3.5, 3.6"},
    {"experimental-compaction-batch-limit", "compaction-batch-limit", "3.4 to 3.6"},
    {"experimental-compaction-sleep-interval", "compaction-sleep-interval", "3.5, 3.6"},
    {"experimental-corrupt-check-time", "corrupt-check-time", "3.4 to 3.6"},
    {"experimental-distributed-tracing-address", "distributed-tracing-address", "3.5, 3.6"},
    {"experimental-distributed-tracing-instance-id", "distributed-tracing-instance-id", "3.5, 3.6"},
    {"experimental-distributed-tracing-sampling-rate", "distributed-tracing-sampling-rate",
     "3.5, 3.6"},
    {"experimental-distributed-tracing-service-name", "distributed-tracing-service-name",
     "3.5, 3.6"},
    {"experimental-downgrade-check-time", "downgrade-check-time", "3.5, 3.6"},
    {"experimental-enable-distributed-tracing", "enable-distributed-tracing", "3.5, 3.6"},
    {"experimental-initial-corrupt-check", "initial-corrupt-check", "3.4 to 3.6"},
    {"experimental-memory-mlock", "memory-mlock", "3.5, 3.6"},
    {"experimental-peer-skip-client-san-verification", "peer-skip-client-san-verification",
     "3.4 to 3.6"},
    {"experimental-snapshot-catch-up-entries", "snapshot-catchup-entries", "3.5 (in the file)"},
    {"experimental-snapshot-catchup-entries", "snapshot-catchup-entries", "3.5, 3.6"},
    {"experimental-warning-apply-duration", "warning-apply-duration", "3.4 to 3.6"},
    {"experimental-warning-unary-request-duration", "warning-unary-request-duration", "3.6"},
    {"experimental-watch-progress-notify-interval", "watch-progress-notify-interval", "3.4 to 3.6"},
    {"log-output", "log-outputs", "3.4"},
    {"peer-ca-file", "peer-trusted-ca-file", "up to 3.3"},
};
const size_t conf_alias_count = ARRAY_LEN(conf_aliases);

/* Flags of etcd 2.x that are accepted and ignored, so that old command lines still work (etcd's
 * etcdmain/config.go). */
static const char *const obsolete[] = {
    "cluster-active-size",
    "cluster-remove-delay",
    "cluster-sync-interval",
    "config",
    "force",
    "max-result-buffer",
    "max-retry-attempts",
    "peer-election-timeout",
    "peer-heartbeat-interval",
    "retry-interval",
    "snapshot",
    "test.coverprofile",
    "test.outputdir",
    "v",
    "vv",
};

const char *conf_group_title(enum conf_group group)
{
    static const char *const titles[CONF_GROUP_COUNT] = {
        [CONF_MEMBER] = "Member",       [CONF_CLUSTER] = "Clustering",
        [CONF_SECURITY] = "Security",   [CONF_AUTH] = "Auth",
        [CONF_MONITOR] = "Monitoring",  [CONF_LOGGING] = "Logging",
        [CONF_TRACING] = "Tracing",     [CONF_FEATURES] = "Checks and tuning",
        [CONF_V2] = "v2 API and proxy", [CONF_UNSAFE] = "Unsafe",
    };
    must(group < CONF_GROUP_COUNT);
    return titles[group];
}

static const struct conf_flag *find_row(struct slice name)
{
    for (size_t i = 0; i < conf_flag_count; i++) {
        if (slice_eq(slice_str(conf_flags[i].name), name))
            return &conf_flags[i];
    }
    return NULL;
}

const struct conf_flag *conf_flag_find(struct slice name)
{
    for (size_t i = 0; i < conf_alias_count; i++) {
        if (slice_eq(slice_str(conf_aliases[i].name), name))
            return find_row(slice_str(conf_aliases[i].now));
    }
    return find_row(name);
}

void conf_env_key(const char *name, char out[CONF_ENV_KEY_MAX])
{
    size_t n = sizeof(CONF_ENV_PREFIX) - 1;
    must(n + strlen(name) < CONF_ENV_KEY_MAX);
    memcpy(out, CONF_ENV_PREFIX, n);
    for (; *name; name++)
        out[n++] = (char)(*name == '-' ? '_' : toupper((unsigned char)*name));
    out[n] = '\0';
}

static bool env_key_is(struct slice key, const char *name)
{
    char text[CONF_ENV_KEY_MAX];
    conf_env_key(name, text);
    return slice_eq(slice_str(text), key);
}

const struct conf_flag *conf_flag_find_env(struct slice key)
{
    for (size_t i = 0; i < conf_flag_count; i++) {
        if (env_key_is(key, conf_flags[i].name))
            return &conf_flags[i];
    }
    for (size_t i = 0; i < conf_alias_count; i++) {
        if (env_key_is(key, conf_aliases[i].name))
            return find_row(slice_str(conf_aliases[i].now));
    }
    return NULL;
}

const char *conf_yaml_path(const struct conf_flag *flag)
{
    return flag->yaml ? flag->yaml : flag->name;
}

const struct conf_flag *conf_flag_find_yaml(const char *path)
{
    if (*path == '\0')
        return NULL;
    for (size_t i = 0; i < conf_flag_count; i++) {
        if (strcasecmp(conf_yaml_path(&conf_flags[i]), path) == 0)
            return &conf_flags[i];
    }
    for (size_t i = 0; i < conf_alias_count; i++) {
        const struct conf_flag *flag = find_row(slice_str(conf_aliases[i].now));
        must(flag);
        if (!flag->yaml && strcasecmp(conf_aliases[i].name, path) == 0)
            return flag;
    }
    return NULL;
}

bool conf_yaml_is_section(const char *path)
{
    size_t n = strlen(path);
    for (size_t i = 0; i < conf_flag_count; i++) {
        const char *yaml = conf_yaml_path(&conf_flags[i]);
        if (strncasecmp(yaml, path, n) == 0 && yaml[n] == '.')
            return true;
    }
    return false;
}

bool conf_flag_is_obsolete(struct slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(obsolete); i++) {
        if (slice_eq(slice_str(obsolete[i]), name))
            return true;
    }
    return false;
}

/* Normalise a name: --Data_Dir, ETCD_DATA_DIR, MOAT_DATA_DIR and data-dir are equal. */
static struct slice flag_style(struct slice name, char out[NAME_BYTES_MAX])
{
    static const struct slice prefixes[] = {SLICE_INIT("etcd-"), SLICE_INIT("moat-")};
    size_t n = 0;
    for (; n < name.n && n < NAME_BYTES_MAX; n++)
        out[n] = (char)(name.p[n] == '_' ? '-' : tolower(name.p[n]));
    struct slice s = slice_of(out, n);
    while (s.n > 0 && s.p[0] == '-')
        s = slice_skip(s, 1);
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (slice_has_prefix(s, prefixes[i]))
            return slice_skip(s, prefixes[i].n);
    return s;
}

/* Return the edit distance between `name` and `known`, or SIZE_MAX if they are not similar. */
static size_t distance(struct slice name, const char *known)
{
    size_t edits = edit_distance(name, known, EDIT_ALLOW_SWAPS);
    /* A name does not count as a misspelling if half of its characters or more must change. */
    return edits * 2 < name.n ? edits : SIZE_MAX;
}

/* Return true if `name` is a shorter or longer form of a flag that sets a data path, such as "data"
 * or "data-directory" for --data-dir. --config-file is excluded: the variable ETCD_CONFIG, which
 * other programs use, would otherwise count as a misspelling of it. */
static bool is_part(struct slice name, const struct conf_flag *flag)
{
    struct slice known = slice_str(flag->name);
    return flag->locates_data && flag->type == CONF_PATH && !flag->yaml &&
           name.n >= PART_BYTES_MIN &&
           (slice_has_prefix(known, name) || slice_has_prefix(name, known));
}

const struct conf_flag *conf_flag_near(struct slice name, size_t edits_max)
{
    char text[NAME_BYTES_MAX];
    const struct conf_flag *near = NULL;
    size_t best = edits_max + 1;
    if (name.n > NAME_BYTES_MAX)
        return NULL;
    name = flag_style(name, text);
    for (size_t i = 0; i < conf_flag_count; i++) {
        const struct conf_flag *flag = &conf_flags[i];
        size_t edits = min_u64(distance(name, flag->name), distance(name, conf_yaml_path(flag)));
        if (is_part(name, flag))
            edits = min_u64(edits, 1);
        if (edits < best) {
            best = edits;
            near = flag;
        }
    }
    return near;
}
