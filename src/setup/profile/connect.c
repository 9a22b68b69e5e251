#include "setup/profile/connect.h"

#include "core/base/must.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "setup/profile/inner.h"

#define MEMBERS_TIMEOUT_MS 1000u

/* Return true if a flag has a value from the command line or from its variable. */
static bool is_set(struct flag_values *flags, const char *name)
{
    const struct flag_value *v = flag_find(flags, slice_str(name));
    if (!v)
        return false;
    return v->changed || v->boolean || v->list_n > 0 || (v->text.n > 0 && v->text.p[0] != '\0');
}

/* Like a variable, the directory does not count as a flag on the command line. */
static void fill(struct flag_value *v, const char *text)
{
    enum rc rc = flag_value_set(v, text, NULL);
    must(rc == RC_OK); /* strings cannot be invalid */
    v->changed = false;
}

static void fill_if_unset(struct flag_values *flags, const char *name, const char *text)
{
    struct flag_value *v = flag_find(flags, slice_str(name));
    if (v && *text && !is_set(flags, name))
        fill(v, text);
}

/* Split the value of an endpoints flag, which is a list or a comma-separated string. */
static struct url_list urls_of(const struct flag_value *v, struct arena *arena)
{
    struct slice text =
        v->flag->type == FLAG_STRING ? slice_str((const char *)v->text.p) : (struct slice){0};
    struct url_list urls = {arena_alloc(arena, (v->list_n + text.n + 1) * sizeof(struct slice)), 0};
    for (size_t i = 0; i < v->list_n; i++)
        urls.v[urls.n++] = text_trim(slice_str(v->list[i]));
    while (text.n > 0)
        urls.v[urls.n++] = text_trim(slice_take_until(&text, ','));
    return urls;
}

/* Return the index of the first wanted endpoint that is not known, or wanted->n. */
static size_t first_unknown(const struct url_list *wanted, const struct profile_settings *known)
{
    size_t i = 0;
    while (i < wanted->n &&
           (endpoints_contain(known->endpoints, known->endpoints_n, wanted->v[i]) ||
            profile_knows_learner(known, wanted->v[i])))
        i++;
    return i;
}

static bool are_members(struct profile_use *use, struct flag_values *flags,
                        const struct url_list *wanted, bool intact)
{
    struct profile *p = &use->profile;
    size_t at = first_unknown(wanted, &p->settings);
    if (at == wanted->n)
        return wanted->n > 0;
    bool own_tls = is_set(flags, "cacert") || is_set(flags, "cert") ||
                   is_set(flags, "insecure-skip-tls-verify");
    if (intact && !own_tls && profile_endpoint_valid(wanted->v[at]) && !*p->settings.ssh_url) {
        struct url_list members = renew_ask_members(p, MEMBERS_TIMEOUT_MS, &p->arena);
        const struct profile_settings now = {
            .endpoints = members.v, .endpoints_n = members.n, .standby_url = ""};
        if (first_unknown(wanted, &now) == wanted->n)
            return true;
    }
    if (!own_tls)
        err_set(&use->unused, RC_FOREIGN,
                "the client directory %s was not used, because %.*s is not one of its endpoints "
                "(such as %s)",
                p->dir, (int)wanted->v[at].n, (const char *)wanted->v[at].p,
                p->settings.endpoints[0].p);
    return false;
}

static void fill_all(struct profile_use *use, struct flag_values *flags, struct flag_value *urls)
{
    const struct profile *p = &use->profile;
    if (use->endpoints) {
        AUTO(buf_fini) struct buf list = {0};
        for (size_t i = 0; i < p->settings.endpoints_n; i++)
            buf_printf(&list, "%s%s", i ? "," : "", p->settings.endpoints[i].p);
        buf_append_u8(&list, '\0');
        fill(urls, (const char *)list.p);
    }
    fill_if_unset(flags, "cacert", p->servers);
    if (!is_set(flags, "cert") && !is_set(flags, "key")) {
        fill_if_unset(flags, "cert", p->cert);
        fill_if_unset(flags, "key", p->key);
    }
    use->identity = strcmp(flag_string(flags, "cert"), p->cert) == 0;
    /* With --endpoint, the SSH flags are for another server (`moat verify`). */
    if (urls->flag->type == FLAG_STRINGS && !is_set(flags, "ssh-url")) {
        fill_if_unset(flags, "ssh-url", p->settings.ssh_url);
        fill_if_unset(flags, "ssh-id", p->settings.ssh_id);
    }
    use->applies = true;
}

enum rc profile_apply_flags(struct profile_use *use, struct flag_values *flags,
                            const char *variable, struct err *err)
{
    struct profile *p = &use->profile;
    struct flag_value *urls = flag_find(flags, SLICE_LIT("endpoints"));
    const char *value = variable ? environment_get(variable) : NULL;
    struct err why = {0};
    urls = urls ? urls : flag_find(flags, SLICE_LIT("endpoint"));
    must(urls);
    *use = (struct profile_use){0};
    if (is_set(flags, "discovery-srv") || is_set(flags, "seeds"))
        return RC_OK;
    enum rc rc = profile_read(p, NULL, &why);
    if (rc == RC_NOT_FOUND)
        return RC_OK;
    if (urls->changed || (value && *value)) {
        const struct url_list wanted = urls_of(urls, &p->arena);
        if (p->settings.endpoints_n == 0)
            err_set(&use->unused, rc, "the client directory was not used: %s", why.text);
        if (p->settings.endpoints_n == 0 || !are_members(use, flags, &wanted, rc == RC_OK))
            return RC_OK;
    } else {
        use->endpoints = true;
    }
    bool needs_files = !is_set(flags, "cacert") || !is_set(flags, "cert");
    if (rc != RC_OK && (needs_files || p->settings.endpoints_n == 0))
        return profile_damaged(p, &why, err);
    fill_all(use, flags, urls);
    return RC_OK;
}

void profile_use_fini(struct profile_use *use)
{
    profile_fini(&use->profile);
    *use = (struct profile_use){0};
}
