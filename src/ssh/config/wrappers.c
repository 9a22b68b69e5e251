#include "ssh/config/wrappers.h"

#include "core/base/mem.h"
#include "ssh/config/files.h"
#include "ssh/proto/pattern.h"

#include <strings.h>

#define SEPARATORS ", \t"

/* Return true if a hosts_access(5) daemon list includes sshd, as in "sshd", "sshd@192.0.2.1", "22"
 * or "ALL EXCEPT ftpd". */
static bool names_sshd(char *list)
{
    bool named = false;
    bool excepts = false;
    while (list) {
        const char *word = strsep(&list, SEPARATORS);
        struct slice daemon = slice_of(word, strcspn(word, "@"));
        if (strcasecmp(word, "EXCEPT") == 0)
            excepts = !excepts;
        else if (slice_eq_fold(daemon, SLICE_LIT("ALL")) || slice_eq(daemon, SLICE_LIT("22")) ||
                 ssh_pattern_matches(daemon, SLICE_LIT("sshd"), true))
            named = !excepts;
    }
    return named;
}

/* Return true if the rule has a hosts_options(5) option that can refuse a client. */
static bool has_refusing_option(char *fields)
{
    (void)strsep(&fields, ":"); /* skip the client list */
    while (fields) {
        char *field = strsep(&fields, ":");
        field += strspn(field, SEPARATORS);
        const char *option = strsep(&field, SEPARATORS "=");
        if (strcasecmp(option, "deny") == 0 || strcasecmp(option, "twist") == 0 ||
            strcasecmp(option, "aclexec") == 0)
            return true;
    }
    return false;
}

static void review_file(const char *dir, const char *name, bool denies, struct sshconf_notes *notes)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(buf_fini) struct buf rule = {0};
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    struct sshconf_lines lines;
    struct sshconf_at at = {0};
    if (sshconf_files_read(&files, path, NULL, &text, NULL) != RC_OK)
        return;
    sshconf_lines_init_skipping(&lines, path, buf_slice(&text), NULL);
    for (struct slice line; sshconf_lines_next(&lines, &line);) {
        at = rule.n == 0 ? lines.at : at;
        buf_append_slice(&rule, line);
        rule.p[rule.n - 1] = line.p[line.n - 1] == '\\' ? ' ' : line.p[line.n - 1];
        if (line.p[line.n - 1] == '\\') /* the rule continues on the next line */
            continue;
        buf_append_u8(&rule, '\0');
        char *rest = (char *)rule.p;
        if (names_sshd(strsep(&rest, ":")) && rest && (denies || has_refusing_option(rest))) {
            sshconf_note(notes, SSHCONF_WARNING, at,
                         "this rule blocks clients for sshd, but the hub ignores %s; block them "
                         "with DenyUsers *@ADDRESS, AllowUsers or a firewall",
                         name);
            return;
        }
        buf_clear(&rule);
    }
}

void sshconf_wrappers_review(const char *dir, struct sshconf_notes *notes)
{
    review_file(dir, "hosts.allow", false, notes);
    review_file(dir, "hosts.deny", true, notes);
}
