#include "etcd/conf/hold.h"

#include "core/base/text.h"
#include "core/text/edit_distance.h"
#include "etcd/conf/table.h"

static bool resembles(struct slice name, const char *known)
{
    return edit_distance(text_trim(name), known, EDIT_IGNORE_CASE) <= CONF_NEAR_EDITS;
}

bool conf_resembles_hold(struct slice name)
{
    return resembles(name, CONF_HOLD_VARIABLE) || resembles(name, "ETCD_HOLD_TAKEOVER") ||
           resembles(name, "HOLD_TAKEOVER") || slice_is(name, "MOAT_HOLD");
}

enum rc conf_read_hold(char *const *envp, bool *out, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    for (; *envp; envp++) {
        struct slice name = slice_of(*envp, strcspn(*envp, "="));
        if (!conf_resembles_hold(name))
            continue;
        if (!slice_has_prefix(slice_str(*envp), SLICE_LIT(CONF_HOLD_VARIABLE "=")))
            return err_set(err, RC_INVALID, "unknown variable %s: did you mean %s?",
                           text_quote(name, quoted), CONF_HOLD_VARIABLE);
        struct slice value = slice_str(*envp + name.n + 1);
        if (value_bool(value, out, NULL) != RC_OK)
            return err_set(err, RC_INVALID,
                           "invalid value %s for %s: use true to hold the takeover, or false to "
                           "allow it",
                           text_quote(value, quoted), CONF_HOLD_VARIABLE);
    }
    return RC_OK;
}
