/* help - generates --help, the reference page and the man page from the table of flags. */
#include "etcd/conf/conf.h"
#include "etcd/conf/gates.h"
#include "etcd/conf/table.h"

#define WRAP_COLUMNS 78

#ifdef __clang__
#    define COMPILER __VERSION__
#else
#    define COMPILER "gcc " __VERSION__
#endif

static const char usage[] =
    "Usage:\n\n"
    "  moat server [flags]          start a server (same as: etcd [flags])\n"
    "  moat server --version        print the version\n"
    "  moat server -h | --help      list all flags\n"
    "  moat server --config-file F  read all settings from the YAML file F\n\n"
    "Each flag --some-name can also be set with the variable ETCD_SOME_NAME.\n";

void conf_usage(struct buf *out)
{
    buf_append_str(out, usage);
}

void conf_version(struct buf *out)
{
    buf_append_str(out, "etcd Version: " CONF_ETCD_VERSION "\n"
                        "moat Version: " MOAT_VERSION "\n"
                        "Compiler: " COMPILER "\n"
#if defined(__x86_64__)
                        "OS/Arch: linux/amd64\n"
#elif defined(__aarch64__)
                        "OS/Arch: linux/arm64\n"
#else
                        "OS/Arch: linux\n"
#endif
    );
}

static const char *placeholder(const struct conf_flag *flag)
{
    static const char *const words[] = {
        [CONF_BOOL] = "true|false",
        [CONF_CHOICE] = "",
        [CONF_DURATION] = "DURATION",
        [CONF_GATES] = "GATE=true|false,...",
        [CONF_INT] = "N",
        [CONF_MEMBERS] = "NAME=URL,…",
        [CONF_NAME] = "NAME",
        [CONF_PATH] = "PATH",
        [CONF_STRING] = "TEXT",
        [CONF_STRINGS] = "TEXT,…",
        [CONF_UINT] = "N",
        [CONF_UINT32] = "N",
        [CONF_URLS] = "URL,…",
    };
    return flag->choices ? flag->choices : flag->unit == VALUE_BYTES ? "SIZE" : words[flag->type];
}

/* Append the flag's description, followed by its allowed values, if any. */
static void append_meaning(const struct conf_flag *flag, struct buf *out)
{
    buf_append_str(out, flag->help);
    const char *before = " (";
    for (const char *word = flag->choices; word; before = ", ") {
        size_t n = strcspn(word, "|");
        buf_append_str(out, before);
        buf_append(out, word, n);
        word = word[n] ? word + n + 1 : NULL;
    }
    if (flag->choices)
        buf_append_u8(out, ')');
}

/* Append the text of `whole`, indented and wrapped at WRAP_COLUMNS. Frees `whole`. */
static void wrap(struct buf *out, struct buf *whole, int indent)
{
    buf_append_u8(whole, '\0');
    const char *text = (const char *)whole->p;
    int column = 0;
    while (*text) {
        int n = (int)strcspn(text, " ");
        if (column == 0) {
            buf_printf(out, "%*s", indent, "");
            column = indent;
        } else if (column + 1 + n > WRAP_COLUMNS) {
            buf_printf(out, "\n%*s", indent, "");
            column = indent;
        } else {
            buf_append_u8(out, ' ');
            column++;
        }
        buf_append(out, text, (size_t)n);
        column += n;
        text += n + (text[n] == ' ');
    }
    buf_append_u8(out, '\n');
    buf_fini(whole);
}

static void flag_help(const struct conf_flag *flag, struct buf *out)
{
    struct buf text = {0};
    buf_printf(out, "  --%s '%s'\n", flag->name, flag->unset_differs ? "" : flag->initial);
    append_meaning(flag, &text);
    wrap(out, &text, 4);
    for (unsigned gate = 0; flag->type == CONF_GATES && gate < CONF_GATE_COUNT; gate++) {
        conf_gate_describe(gate, &text);
        wrap(out, &text, 6);
    }
}

static void each_gate(const char *before, struct buf *out)
{
    for (unsigned gate = 0; gate < CONF_GATE_COUNT; gate++) {
        buf_append_str(out, before);
        conf_gate_describe(gate, out);
    }
}

static bool is_shown(const struct conf_flag *flag)
{
    return flag->state == CONF_WORKS || flag->state == CONF_COMMAND;
}

static bool group_is_shown(enum conf_group group)
{
    for (size_t i = 0; i < conf_flag_count; i++) {
        if (conf_flags[i].group == group && is_shown(&conf_flags[i]))
            return true;
    }
    return false;
}

void conf_help(struct buf *out)
{
    conf_usage(out);
    for (unsigned group = 0; group < CONF_GROUP_COUNT; group++) {
        if (!group_is_shown(group))
            continue;
        buf_printf(out, "\n%s:\n", conf_group_title(group));
        for (size_t i = 0; i < conf_flag_count; i++) {
            const struct conf_flag *flag = &conf_flags[i];
            if (flag->group == group && is_shown(flag))
                flag_help(flag, out);
        }
    }
    buf_append_str(out, "\n"
                        "The other flags of etcd 3.4 to 3.7 are recognized, but have no effect or\n"
                        "accept only their default value: see moat-server(8).\n");
}

void conf_help_proxy(struct buf *out)
{
    static const char *const beginnings[] = {
        "listen-client-urls", "data-dir",        "discovery-srv",        "cert-file",
        "key-file",           "trusted-ca-file", "client-cert-file",     "client-key-file",
        "peer-cert-file",     "peer-key-file",   "peer-trusted-ca-file", "proxy"};
    buf_append_str(out, "Usage:\n\n"
                        "  moat proxy --initial-cluster NAME=PEER-URL,... [flags]\n"
                        "    Forward v2 API requests to the given cluster.\n\n"
                        "Flags:\n");
    for (size_t k = 0; k < ARRAY_LEN(beginnings); k++)
        for (size_t i = 0; i < conf_flag_count; i++)
            if (slice_has_prefix(slice_str(conf_flags[i].name), slice_str(beginnings[k])))
                flag_help(&conf_flags[i], out);
    buf_append_str(
        out, "\n"
             "The proxy reads flags, ETCD_* variables and configuration files in the same\n"
             "way as `moat server`. See moat-proxy(1) for all flags that apply to a proxy.\n");
}

static void reference_entry(struct buf *out, const struct conf_flag *flag)
{
    char variable[CONF_ENV_KEY_MAX];
    conf_env_key(flag->name, variable);
    buf_printf(out, "- `--%s=%s` (`%s`): %s.", flag->name, placeholder(flag), variable, flag->help);
    if (flag->unset_differs)
        buf_printf(out, " Default: unset, which differs from `%s`.", flag->initial);
    else if (*flag->initial)
        buf_printf(out, " Default: `%s`.", flag->initial);
    if (flag->yaml && !*flag->yaml)
        buf_append_str(out, " No YAML key.");
    else if (flag->yaml)
        buf_printf(out, " YAML key: `%s`.", flag->yaml);
    if (strcmp(flag->since, "moat") == 0)
        buf_append_str(out, " Only in moat.");
    else if (strcmp(flag->since, "3.4") != 0)
        buf_printf(out, " Since etcd %s.", flag->since);
    if (flag->why)
        buf_printf(out, " **%s:** %s.",
                   flag->state == CONF_UNSUPPORTED ? "Accepts only the default" : "No effect",
                   flag->why);
    buf_append_u8(out, '\n');
}

void conf_reference(struct buf *out)
{
    buf_append_str(
        out,
        "# Flags of moat server\n\n"
        "Set an option with a flag, with the variable in parentheses, or with a key in the YAML "
        "file of `--config-file`. Unless an entry says otherwise, the key is the flag's name, etcd "
        "3.4 has the flag too, and moat fully supports it.\n\n"
        "<!-- This page is generated from src/etcd/conf/table.c. -->\n");
    for (unsigned group = 0; group < CONF_GROUP_COUNT; group++) {
        buf_printf(out, "\n## %s\n\n", conf_group_title(group));
        for (size_t i = 0; i < conf_flag_count; i++) {
            if (conf_flags[i].group == group)
                reference_entry(out, &conf_flags[i]);
        }
    }
    buf_append_str(out, "\n## Feature gates\n");
    each_gate("\n- ", out);
    buf_append_str(out, "\n\n"
                        "## Older flag names\n\n"
                        "| Flag | etcd versions | Current name |\n"
                        "|-|-|-|\n");
    for (size_t i = 0; i < conf_alias_count; i++)
        buf_printf(out, "| `--%s` | %s | `--%s` |\n", conf_aliases[i].name,
                   conf_aliases[i].versions, conf_aliases[i].now);
}
