/* Finds the configurations of servers that are not running. */
#include "core/base/mem.h"
#include "core/os/dir_names.h"
#include "core/text/yaml_explain.h"
#include "doctor/machine/inner.h"
#include "setup/profile/places.h"
#include "setup/profile/profile.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEBIAN_ETCD_FILE "/etc/default/etcd"

static void append(struct origin *o, const char *word)
{
    origin_append(o, &o->args, slice_str(word));
}

static void append_variables(struct origin *o, const char *text)
{
    origin_append_variables(o, &o->env, slice_str(text));
}

/* The server is assumed to run as the owner of the file `owned`. */
static void add_file(struct scan *s, const char *path, const char *owned, bool expected)
{
    struct program p = {.expected = expected};
    struct stat st;
    origin_init(&p.origin);
    if (stat(owned, &st) == 0) {
        p.origin.uid = st.st_uid;
        p.origin.groups[0] = st.st_gid;
    }
    bool own = p.origin.uid == geteuid();
    for (char *const *entry = s->opt->envp; own && entry && *entry; entry++)
        if (strncmp(*entry, "ETCD_", strlen("ETCD_")) != 0)
            origin_append(&p.origin, &p.origin.env, slice_str(*entry));
    append(&p.origin, "moat");
    append(&p.origin, "server");
    append(&p.origin, "--config-file");
    append(&p.origin, path);
    program_classify(&p);
    program_add(s, &p);
}

void configs_add_file(struct scan *s, const char *path, bool expected)
{
    add_file(s, path, path, expected);
}

/* ---- This account's members ---- */

static void add_member_in(struct scan *s, const char *dir, const char *name)
{
    AUTO(mem_free_at) char *config = mem_printf("%s%s%s/moat.yaml", dir, *name ? "/" : "", name);
    if (access(config, F_OK) == 0)
        configs_add_file(s, config, true);
}

static void add_own_members(struct scan *s)
{
    AUTO(mem_free_at) char *dir = places_state_dir();
    AUTO(dir_names_fini) struct dir_names names = dir ? dir_names_read(dir) : (struct dir_names){0};
    for (size_t i = 0; i < names.n; i++)
        if (*names.v[i] != '.')
            add_member_in(s, dir, names.v[i]);
    AUTO(mem_free_at) char *ca = profile_find_ca(); /* `moat init --dir D` creates D/ca */
    if (ca && slice_has_suffix(slice_str(ca), SLICE_LIT("/ca"))) {
        *strrchr(ca, '/') = '\0';
        add_member_in(s, ca, "");
    }
}

/* ---- The system's ---- */

/* Without its unit, a member that `moat init` or `moat join` made should be running, too. */
static void add_moat(struct scan *s)
{
    struct program p;
    bool enrolled = access(PLACES_SYSTEM_PKI, F_OK) == 0;
    if (access(PLACES_SYSTEM_CONFIG, F_OK) != 0 && errno == ENOENT)
        return;
    /* A machine that runs only clients, a hub or tunnels has the disabled server's sample, too. */
    bool may_be_unused = !enrolled && !s->opt->data_dir && units_are_managed();
    AUTO(profile_fini) struct profile client = {0};
    if (may_be_unused && profile_read(&client, NULL, NULL) == RC_OK)
        return;
    for (size_t i = 0; may_be_unused && i < s->program_count; i++)
        if (s->programs[i].kind == PROGRAM_HUB || s->programs[i].kind == PROGRAM_TUNNEL)
            return;
    if (units_are_managed() && unit_read("moat.service", &p)) {
        p.expected = enrolled;
        program_add(s, &p);
    }
    add_file(s, PLACES_SYSTEM_CONFIG, enrolled ? PLACES_SYSTEM_PKI : PLACES_SYSTEM_CONFIG,
             enrolled);
}

static void add_debians_etcd(struct scan *s)
{
    AUTO(buf_fini) struct buf text = {0};
    struct program p = {0};
    int error = origin_read(DEBIAN_ETCD_FILE, &text);
    if (error == ENOENT)
        return;
    if (!unit_read("etcd.service", &p)) {
        origin_init(&p.origin);
        append(&p.origin, "etcd");
        append_variables(&p.origin, "ETCD_DATA_DIR=/var/lib/etcd/default");
        origin_append_variables(&p.origin, &p.origin.env, buf_slice(&text));
        p.origin.uid = 0;
        p.origin.env_file = DEBIAN_ETCD_FILE;
        p.origin.env_unknown = error != 0;
        p.origin.real_etcd = true;
        program_classify(&p);
    }
    if (!units_are_managed())
        p.origin.unit = NULL;
    program_add(s, &p);
}

static const struct yml_node *child(const struct yml_node *node, const char *key)
{
    for (size_t i = 0; node && node->kind == YML_MAPPING && i < node->n; i++)
        if (slice_is(node->keys[i]->text, key))
            return node->values[i];
    return NULL;
}

static void append_items(struct origin *o, const struct yml_node *list)
{
    for (size_t i = 0; list && i < list->n; i++)
        origin_append(o, &o->args, list->values[i]->text);
}

/* kubeadm mounts the host's directories at the same paths in the container. */
void configs_add_manifest(struct scan *s)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct yml_node *root = NULL;
    struct program p = {.expected = true};
    int error = origin_read(ORIGIN_MANIFEST, &text);
    if (error == EACCES)
        rule_report_skipped(s->report, ORIGIN_MANIFEST, USE_SUDO);
    if (error != 0 || text.n == 0)
        return;
    AUTO(yml_fini) struct yml_reader yaml;
    yml_init(&yaml, buf_slice(&text));
    if (!yml_read(&yaml, &root)) {
        const struct yml_explanation why = yml_explain(buf_slice(&text), &yaml.error);
        rule_report_skipped(s->report, ORIGIN_MANIFEST, "line %u: %s", why.at.line, why.text);
        return;
    }
    const struct yml_node *containers = child(child(root, "spec"), "containers");
    origin_init(&p.origin);
    if (containers && containers->n > 0) {
        append_items(&p.origin, child(containers->values[0], "command"));
        append_items(&p.origin, child(containers->values[0], "args"));
    }
    p.origin.uid = 0;
    p.origin.manifest = ORIGIN_MANIFEST;
    p.origin.real_etcd = true;
    program_classify(&p);
    if (p.kind != PROGRAM_SERVER)
        rule_report_skipped(s->report, ORIGIN_MANIFEST, "it has no container that runs etcd");
    program_add(s, &p);
}

void configs_add_usual(struct scan *s)
{
    add_own_members(s);
    for (size_t i = 0; i < s->program_count; i++)
        if (s->programs[i].kind == PROGRAM_SERVER)
            return;
    add_moat(s);
    add_debians_etcd(s);
    configs_add_manifest(s);
}
