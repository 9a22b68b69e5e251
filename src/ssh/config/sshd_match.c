/* Parses the conditions of sshd_config's Match lines and tests connections against them. */
#include "core/base/mem.h"
#include "core/os/nss.h"
#include "ssh/config/sshd.h"
#include "ssh/proto/pattern.h"

/* NOBODY never matches. It represents Invalid-User, which cannot apply to a user who logs in, and
 * conditions that failed to parse. */
enum attribute { USER, GROUP, HOST, ADDRESS, LOCAL_ADDRESS, LOCAL_PORT, ALL, NOBODY };
#define ATTRIBUTES  (NOBODY + 1)
#define PATTERN_MAX 1022u /* bytes; in sshd, a list with a longer pattern never matches */

static const char *const attributes[ATTRIBUTES] = {
    "User", "Group", "Host", "Address", "LocalAddress", "LocalPort", "All", "Invalid-User"};

struct sshd_match {
    const struct sshd_match *also; /* next condition; all conditions in the chain must match */
    enum attribute attribute;
    struct slice patterns;
    uint16_t port;
};

static bool has_long_pattern(struct slice list)
{
    for (struct slice one; ssh_names_next(&list, &one);)
        if (one.n > PATTERN_MAX)
            return true;
    return false;
}

/* Return true if this pattern list could match more clients in OpenSSH 9.2 than in moat. moat
 * splits a Match line into words as OpenSSH 10 does. OpenSSH 9.2 does not recognize single quotes,
 * and also ends a word at '=', CR or a closing quote. */
static bool is_ambiguous(const char *list, const char *line)
{
    const char *verbatim = strstr(line, list);
    if (verbatim && verbatim > line && verbatim[-1] == '"')
        return false;
    for (enum attribute a = USER; a < ALL; a++) {
        AUTO(mem_free_at) char *criterion = mem_printf("%s=", attributes[a]);
        if (strcasestr(list, criterion))
            return true;
    }
    bool has_stray_equals = *list == '=' || list[strlen(list) - 1] == '=' || strstr(list, "=#");
    return has_stray_equals || strchr(list, '\r') ||
           (!verbatim && strpbrk(list, strchr(line, '\'') ? "#!" : "#"));
}

/* Parse one condition ("User ann" or "User=ann") and advance *i past its words. */
static enum rc parse_condition(const struct sshconf_setting *setting, size_t *i,
                               struct sshd_match *m, struct err *err)
{
    const char *word = setting->words[(*i)++];
    struct slice name = slice_of(word, strcspn(word, "="));
    while (m->attribute < ATTRIBUTES && !slice_eq_fold(name, slice_str(attributes[m->attribute])))
        m->attribute++;
    if (m->attribute == ATTRIBUTES)
        return err_set(err, RC_INVALID,
                       "Unsupported Match attribute %.40s: expected All, or User, Group, Address, "
                       "LocalAddress or LocalPort followed by a list without spaces",
                       word);
    if (m->attribute == ALL && setting->n > 1)
        return err_set(err, RC_INVALID, "'all' cannot be combined with other Match attributes");
    if (m->attribute >= ALL)
        return RC_OK;
    const char *value = word[name.n] ? word + name.n + 1 : "";
    if (!word[name.n] && *i < setting->n)
        value = setting->words[(*i)++];
    m->patterns = slice_str(value);
    if (!*value)
        return err_set(err, RC_INVALID, "Missing Match criteria for %s", word);
    if (is_ambiguous(value, setting->rest))
        return err_set(err, RC_INVALID,
                       "versions of sshd read this Match line differently; write each criterion as "
                       "NAME LIST or NAME \"LIST\", without =, single quotes or escapes");
    if (m->attribute <= HOST && has_long_pattern(m->patterns))
        return err_set(err, RC_INVALID, "Match %s has a pattern of more than %u bytes: shorten it",
                       attributes[m->attribute], PATTERN_MAX);
    if (m->attribute == LOCAL_PORT && !sshconf_tcp_port(value, &m->port))
        return err_set(err, RC_INVALID, "Invalid LocalPort '%.40s' on Match line", value);
    if ((m->attribute == ADDRESS || m->attribute == LOCAL_ADDRESS) &&
        ssh_patterns_have_bad_network(m->patterns))
        return err_set(err, RC_INVALID,
                       "Invalid Match address argument '%.200s': write networks in CIDR notation, "
                       "such as 192.0.2.0/24",
                       value);
    return RC_OK;
}

enum rc sshd_match_parse(const struct sshconf_setting *setting, const struct sshd_match *outer,
                         struct arena *arena, const struct sshd_match **out, struct err *err)
{
    *out = outer;
    for (size_t i = 0; i < setting->n;) {
        struct sshd_match *m = arena_zalloc(arena, sizeof(*m));
        m->also = *out;
        *out = m;
        if (parse_condition(setting, &i, m, err) != RC_OK) {
            m->attribute = NOBODY;
            return RC_INVALID;
        }
    }
    return RC_OK;
}

enum rc sshd_check_group(struct slice pattern, struct err *err)
{
    AUTO(mem_free_at) char *name = mem_printf("%.*s", (int)pattern.n, (const char *)pattern.p);
    const char *group = name + (*name == '!');
    if (strcmp(group, "*") == 0 || !nss_may_hide_group(group))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "cannot find the members of %.100s; name a group from /etc/group%s", group,
                   nss_account_hint());
}

enum rc sshd_match_check_groups(const struct sshd_match *m, struct err *err)
{
    for (; m; m = m->also)
        for (struct slice one, list = m->patterns;
             m->attribute == GROUP && ssh_names_next(&list, &one);)
            if (sshd_check_group(one, err) != RC_OK)
                return RC_INVALID;
    return RC_OK;
}

static enum sshd_fit fit_if(bool yes)
{
    return yes ? SSHD_FITS : SSHD_FITS_NOT;
}

static enum sshd_fit fit_name(struct slice patterns, const char *name, bool fold_case)
{
    return name ? fit_if(ssh_patterns_match(patterns, slice_str(name), fold_case) == SSH_MATCH_YES)
                : SSHD_MAY_FIT;
}

static enum sshd_fit fit_address(struct slice patterns, const char *address)
{
    return address ? fit_if(ssh_patterns_match_address(patterns, address) == SSH_MATCH_YES)
                   : SSHD_MAY_FIT;
}

static bool groups_fit(struct slice patterns, const struct sshconf_connection *c)
{
    bool found = false;
    for (size_t i = 0; i < c->n_groups; i++) {
        if (!*c->groups[i])
            continue; /* sshd ignores groups that have no name */
        enum ssh_match match = ssh_patterns_match(patterns, slice_str(c->groups[i]), false);
        if (match == SSH_MATCH_EXCLUDED)
            return false;
        found = found || match == SSH_MATCH_YES;
    }
    return found;
}

static enum sshd_fit fit_condition(const struct sshd_match *m, const struct sshconf_connection *c)
{
    switch (m->attribute) {
    case USER:
        return fit_name(m->patterns, c->user, false);
    case GROUP:
        return c->user ? fit_if(groups_fit(m->patterns, c)) : SSHD_MAY_FIT;
    case HOST:
        return fit_name(m->patterns, c->address, true);
    case ADDRESS:
        return fit_address(m->patterns, c->address);
    case LOCAL_ADDRESS:
        return fit_address(m->patterns, c->local_address);
    case LOCAL_PORT:
        return c->local_port ? fit_if(c->local_port == m->port) : SSHD_MAY_FIT;
    case ALL:
    case NOBODY:
        break;
    }
    return fit_if(m->attribute == ALL);
}

enum sshd_fit sshd_match_fit(const struct sshd_match *m, const struct sshconf_connection *c)
{
    enum sshd_fit worst = SSHD_FITS;
    for (; m && worst != SSHD_FITS_NOT; m = m->also) {
        enum sshd_fit fit = fit_condition(m, c);
        worst = fit < worst ? fit : worst;
    }
    return worst;
}

bool sshd_match_is_all(const struct sshd_match *m)
{
    return sshd_match_fit(m, &(struct sshconf_connection){0}) == SSHD_FITS;
}

static bool describe(struct sshconf_connection *c, const char *name, const char *value)
{
    if (strcmp(name, "user") == 0)
        c->user = value;
    else if (strcmp(name, "addr") == 0)
        c->address = value;
    else if (strcmp(name, "laddr") == 0)
        c->local_address = value;
    else if (strcmp(name, "lport") == 0)
        return sshconf_tcp_port(value, &c->local_port);
    else
        return strcmp(name, "host") == 0;
    return true;
}

enum rc sshconf_connection_parse(const char *text, struct arena *arena,
                                 struct sshconf_connection *c, struct err *err)
{
    for (char *rest = arena_string(arena, slice_str(text)); rest && *rest;) {
        char *value = strsep(&rest, ",");
        const char *name = strsep(&value, "=");
        if (!value || !describe(c, name, value))
            return err_set(err, RC_INVALID,
                           "Invalid test mode specification %s: expected one or more of "
                           "user=NAME,addr=ADDRESS,laddr=ADDRESS,lport=PORT",
                           name);
    }
    return RC_OK;
}
