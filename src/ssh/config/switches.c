#include "ssh/config/switches.h"

#include "core/base/text.h"

#define WITH_VALUE "BDEFIJLOPQRSWbceilmopw"
#define OVERRIDING "BSbcm"  /* options that take an argument; if repeated, the last one wins */
#define IDLE       "2CKeky" /* accepted and ignored: they control features that moat lacks */

static const struct meaning {
    char letter;
    const char *keyword;
    const char *value; /* NULL: use the option's argument */
} meanings[] = {
    {'4', "AddressFamily", "inet"},
    {'6', "AddressFamily", "inet6"},
    {'A', "ForwardAgent", "yes"},
    {'B', "BindInterface"},
    {'D', "DynamicForward"},
    {'I', "PKCS11Provider"},
    {'J', "ProxyJump"},
    {'L', "LocalForward"},
    {'N', "SessionType", "none"},
    {'P', "Tag"},
    {'R', "RemoteForward"},
    {'S', "ControlPath"},
    {'T', "RequestTTY", "no"},
    {'X', "ForwardX11", "yes"},
    {'Y', "ForwardX11", "yes"},
    {'a', "ForwardAgent", "no"},
    {'b', "BindAddress"},
    {'c', "Ciphers"},
    {'f', "ForkAfterAuthentication", "yes"},
    {'g', "GatewayPorts", "yes"},
    {'i', "IdentityFile"},
    {'l', "User"},
    {'m', "MACs"},
    {'n', "StdinNull", "yes"},
    {'p', "Port"},
    {'q', "LogLevel", "QUIET"},
    {'s', "SessionType", "subsystem"},
    {'t', "RequestTTY", "yes"},
    {'x', "ForwardX11", "no"},
};

static void add_option(struct sshconf_switches *s, struct arena *arena, const char *line)
{
    sshconf_texts_add(&s->query.options, arena, line);
    s->query.options_behind += s->query.destination != NULL;
}

void sshconf_switches_set(struct sshconf_switches *s, struct arena *arena, const char *keyword,
                          const char *value)
{
    AUTO(buf_fini) struct buf line = {0};
    buf_printf(&line, "%s \"", keyword);
    for (; *value; value++)
        buf_printf(&line, strchr("\\\"", *value) ? "\\%c" : "%c", *value);
    buf_append(&line, "\"", 2);
    add_option(s, arena, (const char *)line.p);
}

/* Add a setting that overrides all earlier ones. ssh_config uses the first value that it finds for
 * a keyword, so insert the setting at the front of the list. */
static void override(struct sshconf_switches *s, struct arena *arena, const char *keyword,
                     const char *value)
{
    struct sshconf_texts *all = &s->query.options;
    sshconf_switches_set(s, arena, keyword, value);
    const char *last = all->at[all->n - 1];
    memmove(all->at + 1, all->at, (all->n - 1) * sizeof(*all->at));
    all->at[0] = last;
    s->query.options_behind -= s->query.destination != NULL;
}

static enum rc take_setting(struct sshconf_switches *s, struct arena *arena, char letter,
                            const char *value, struct err *err)
{
    const struct meaning *m = meanings;
    while (m->letter != letter)
        if (++m == meanings + ARRAY_LEN(meanings))
            return err_set(err, RC_INVALID, "unknown option -- %c", letter);
    if (m->value || strchr(OVERRIDING, letter))
        override(s, arena, m->keyword, m->value ? m->value : value);
    else
        sshconf_switches_set(s, arena, m->keyword, value);
    if (letter == 'f')
        override(s, arena, "StdinNull", "yes");
    if (letter == 'l' && !s->query.user)
        s->query.user = value;
    return RC_OK;
}

static enum rc take_stdio(struct sshconf_switches *s, struct arena *arena, const char *value,
                          struct err *err)
{
    struct address *addr = arena_alloc(arena, sizeof(*addr));
    if (s->stdio)
        return err_set(err, RC_INVALID, "stdio forward already specified");
    struct sshconf_forward f; /* ssh parses the argument of -W like that of -D */
    if (sshconf_forward_parse('D', value, &f, NULL) == RC_OK && *f.listen.name && !f.empty_address)
        *addr = f.listen;
    else if (strstr(value, "${") || address_parse(value, addr, NULL) != RC_OK)
        return err_set(
            err, RC_INVALID,
            "Bad stdio forwarding specification '%s': expected HOST:PORT or a socket path", value);
    s->stdio = addr;
    s->query.is_stdio = true;
    override(s, arena, "SessionType", "none");
    return RC_OK;
}

static enum rc take_switch(struct sshconf_switches *s, struct arena *arena, char letter,
                           const char *value, struct err *err)
{
    switch (letter) {
    case 'E':
        s->log_file = value;
        return RC_OK;
    case 'F':
        s->query.file = value;
        return RC_OK;
    case 'G':
        s->print = true;
        return RC_OK;
    case 'Q':
        s->question = value;
        return RC_OK;
    case 'V':
        s->version = true;
        return RC_OK;
    case 'W':
        return take_stdio(s, arena, value, err);
    case 'h':
        sshconf_texts_add(&s->long_options, arena, "--help");
        return RC_OK;
    case 'o':
        add_option(s, arena, value);
        return RC_OK;
    case 'v':
        override(s, arena, "LogLevel",
                 s->verbosity == 0   ? "DEBUG"
                 : s->verbosity == 1 ? "DEBUG2"
                                     : "DEBUG3");
        s->verbosity++;
        return RC_OK;
    case 'M':
    case 'O':
    case 'S':
        if (letter == 'S' && strcmp(value, "none") == 0)
            return take_setting(s, arena, letter, value, err);
        return err_set(err, RC_UNSUPPORTED,
                       "-%c: moat does not support connection sharing. List running tunnels with "
                       "`moat tunnel status`, and stop a tunnel with SIGTERM",
                       letter);
    case 'w':
        return err_set(err, RC_UNSUPPORTED, "-w: moat does not forward tun devices; try -D");
    default:
        return strchr(IDLE, letter) ? RC_OK : take_setting(s, arena, letter, value, err);
    }
}

/* Parse a group of single-letter options, such as -vNp22. The last option may have an argument: the
 * rest of the word, or else the next word. */
static enum rc take_letters(struct sshconf_switches *s, struct arena *arena, char *const **at,
                            struct err *err)
{
    enum rc rc = RC_OK;
    const char *c = **at + 1;
    for (; rc == RC_OK && *c && !strchr(WITH_VALUE, *c); c++)
        rc = take_switch(s, arena, *c, "", err);
    if (rc != RC_OK || !*c)
        return rc;
    const char *value = c[1] ? c + 1 : *++*at;
    if (!value)
        return err_set(err, RC_INVALID, "option requires an argument -- %c", *c);
    return take_switch(s, arena, *c, value, err);
}

static const char *join(char *const *words, struct arena *arena)
{
    AUTO(buf_fini) struct buf line = {0};
    for (; *words; words++) {
        buf_append_str(&line, *words);
        buf_append_u8(&line, words[1] ? ' ' : '\0');
    }
    return line.n > 1 ? (const char *)arena_copy(arena, buf_slice(&line)).p : NULL;
}

enum rc sshconf_switches_parse(char *const *words, bool (*has_value)(const char *name),
                               struct arena *arena, struct sshconf_switches *out, struct err *err)
{
    struct sshconf_switches s = {0};
    for (bool ended = false; *words; words++) {
        const char *word = *words;
        if (!ended && text_behind_long_dash(slice_str(word)).p)
            return err_set(
                err, RC_INVALID,
                "\"%s\" begins with a typographic dash; retype it with a plain hyphen (-)", word);
        if (ended || word[0] != '-' || !word[1]) {
            if (s.query.destination)
                break;
            s.query.destination = word;
        } else if (word[1] != '-') {
            if (take_letters(&s, arena, &words, err) != RC_OK)
                return RC_INVALID;
        } else if (word[2]) {
            sshconf_texts_add(&s.long_options, arena, word);
            if (words[1] && has_value(word + 2))
                sshconf_texts_add(&s.long_options, arena, *++words);
        } else {
            ended = true;
        }
    }
    s.command = join(words, arena);
    s.query.command = s.command;
    *out = s;
    return RC_OK;
}
