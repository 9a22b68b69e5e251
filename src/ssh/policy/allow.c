/* The allow= command (ssh/policy/reach.h), with which an endpoint's owner grants access to other
 * keys. It is a remote command so that a stock ssh client can send it. */
#include "core/base/text.h"
#include "ssh/policy/match.h"
#include "ssh/policy/reach.h"
#include "ssh/proto/pattern.h"

static struct slice take_word(struct slice *rest)
{
    struct slice word = slice_of(rest->p, 0);
    while (word.n < rest->n && rest->p[word.n] != ' ' && rest->p[word.n] != ',')
        word.n++;
    *rest = slice_skip(*rest, word.n + (word.n < rest->n));
    return word;
}

static struct slice without(struct slice prefix, struct slice s)
{
    return slice_has_prefix(s, prefix) ? slice_skip(s, prefix.n) : s;
}

/* Return true if an `owners` rule in the policy might let `account` admit `key` with the allow=
 * command. The full check happens when `key` opens a channel, because only then are the endpoint
 * and the key's account known. */
static bool may_name(const struct permit_policy *policy, const char *account, const char *key)
{
    for (const struct permit_rule *r = policy->rules[PERMIT_OWNERS]; r; r = r->next)
        if ((!r->to_key || strcmp(r->to_key, key) == 0) &&
            (!r->account || ssh_pattern_matches(slice_str(r->account), slice_str(account), false)))
            return true;
    return false;
}

enum rc permit_allow(const struct permit_hub *hub, const struct permit_login *login,
                     struct slice command, struct permit_allowed *out, struct err *err)
{
    struct permit_allowed allowed = {0};
    char quoted[TEXT_QUOTED_MAX];
    if (hub->strict || !slice_has_prefix(command, SLICE_LIT("allow=")))
        return RC_NOT_FOUND;
    while (command.n > 0) {
        struct slice word = take_word(&command);
        if (word.n == 0)
            continue;
        word = without(SLICE_LIT("key:"), without(SLICE_LIT("allow="), word));
        if (!permit_is_fingerprint(word))
            return err_set(err, RC_INVALID,
                           "%s is not a key fingerprint; expected allow=SHA256:..., as printed by "
                           "ssh-keygen -l",
                           text_quote(word, quoted));
        if (allowed.n == PERMIT_ALLOWED_MAX)
            return err_set(err, RC_LIMIT,
                           "allow= accepts at most %d keys; ask the hub's administrator for a "
                           "grant in the hub's policy instead",
                           PERMIT_ALLOWED_MAX);
        memcpy(allowed.keys[allowed.n], word.p, word.n);
        const char *key = allowed.keys[allowed.n++];
        if (!may_name(hub->policy, login->account, key))
            return err_set(
                err, RC_PERMISSION,
                "the hub's policy does not allow the tunnel endpoint's owner to grant access to "
                "this key; add owners: [{endpoint: '%s/localhost:*', to: 'key:%s'}] to the policy",
                login->account, key);
    }
    *out = allowed;
    return RC_OK;
}
