#include "core/os/nss.h"

#include "core/base/cc.h"
#include "core/base/must.h"

#include <grp.h>
#include <nss.h>
#include <stdio.h>
#include <string.h>

#define SEPARATORS ": \t\r\n"

static bool is_restricted;

void nss_restrict(void)
{
    static const char *const from_files[] = {"passwd", "group", "shadow", "initgroups", "services"};
    for (size_t i = 0; i < ARRAY_LEN(from_files); i++)
        must(__nss_configure_lookup(from_files[i], "files") == 0);
    must(__nss_configure_lookup("hosts", "files dns") == 0);
    is_restricted = true;
}

/* Return whether a word in nsswitch.conf names a source, such as "ldap", that a statically linked
 * moat cannot use. "compat" and "systemd" are not reported, because most systems list them but get
 * no additional accounts from them. */
static bool is_excluded(const char *word)
{
    return !strpbrk(word, "[=]") && strcmp(word, "files") != 0 && strcmp(word, "dns") != 0 &&
           strcmp(word, "compat") != 0 && strcmp(word, "systemd") != 0;
}

static bool has_excluded_source(const char *database)
{
    FILE *file = is_restricted ? fopen("/etc/nsswitch.conf", "re") : NULL;
    bool found = false;
    if (!file)
        return false;
    for (char line[1024]; fgets(line, sizeof(line), file);) {
        char *rest = NULL;
        line[strcspn(line, "#")] = '\0';
        const char *word = strtok_r(line, SEPARATORS, &rest);
        if (word && strcmp(word, database) == 0)
            while ((word = strtok_r(NULL, SEPARATORS, &rest)))
                found = found || is_excluded(word);
    }
    fclose(file);
    return found;
}

const char *nss_account_hint(void)
{
    return has_excluded_source("passwd") || has_excluded_source("group")
               ? " (the static moat reads only /etc/passwd and /etc/group; for LDAP or SSSD, build "
                 "moat from source)"
               : "";
}

const char *nss_host_hint(void)
{
    return has_excluded_source("hosts") ? " (the static moat uses only /etc/hosts and DNS)" : "";
}

bool nss_may_hide_group(const char *name)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): glibc locks the lookup, and the entry is not read */
    return has_excluded_source("group") && !getgrnam(name);
}
