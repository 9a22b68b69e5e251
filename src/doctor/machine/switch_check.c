/* Finds out whether moat would start in place of an etcd on this machine, and what would differ.
 * The settings, TLS files and data are loaded by the functions that the server uses. */
#include "core/base/mem.h"
#include "doctor/machine/settings.h"
#include "etcd/conf/options.h"
#include "etcd/conf/source.h"
#include "net/io/blocking.h"
#include "server/run/jwt_load.h"
#include "switch/datadir/datadir.h"
#include "switch/datadir/inspect.h"

#include <unistd.h>

static struct machine_switch *add_switch(struct machine *m, const char *data_dir)
{
    m->switches = mem_realloc(m->switches, (m->switch_count + 1) * sizeof(*m->switches));
    m->switches[m->switch_count] = (struct machine_switch){.data_dir = mem_strdup(data_dir)};
    return &m->switches[m->switch_count++];
}

/* Translate a path for the caller. A pipe is left out, because reading it could block. */
static char *locate(struct arena *arena, const struct origin *o, const char *named)
{
    AUTO(mem_free_at) char *path = named && *named ? origin_path(o, named) : NULL;
    return path && !origin_is_stream(path) ? arena_string(arena, slice_str(path)) : NULL;
}

static void check_tls(const struct origin *o, struct tls_options tls, struct err *refusal)
{
    AUTO(arena_fini) struct arena paths = {0};
    tls.cert = locate(&paths, o, tls.cert);
    tls.key = locate(&paths, o, tls.key);
    tls.cacert = locate(&paths, o, tls.cacert);
    tls.clients.crl = locate(&paths, o, tls.clients.crl);
    if (tls.cert && tls.key)
        tls_destroy(tls_new(&tls, refusal));
}

static void check_keys(const struct origin *o, const struct conf *c, struct err *refusal)
{
    struct tls_config_options listeners[] = {conf_options_client_tls(c, false),
                                             conf_options_peer_tls(c, false)};
    for (size_t i = 0; i < ARRAY_LEN(listeners); i++) {
        listeners[i].tls.server = true;
        if (listeners[i].enabled)
            check_tls(o, listeners[i].tls, refusal);
    }
    struct tls_options outgoing = conf_options_trust(c, &c->peer_tls);
    outgoing.cert = c->peer_tls.client_cert;
    outgoing.key = c->peer_tls.client_key;
    check_tls(o, outgoing, refusal);

    AUTO(arena_fini) struct arena paths = {0};
    struct conf_jwt files = c->jwt;
    struct jwt *jwt = NULL;
    files.public_key = locate(&paths, o, files.public_key);
    files.private_key = locate(&paths, o, files.private_key);
    if (jwt_load(&files, &jwt, refusal) == RC_OK)
        jwt_free(jwt);
}

static void note_differences(const struct conf *c, struct conf_notes *out)
{
    bool reduces_requests = false;
    for (size_t i = 0; i < c->notes.n; i++) {
        const struct conf_note *note = &c->notes.v[i];
        reduces_requests |=
            strstr(note->text, "--max-request-bytes=") && strstr(note->text, "moat's maximum");
        /* etcd ignores unknown variables too. */
        if (note->level >= LOG_WARN && !strstr(note->text, " environment variable "))
            conf_note(out, LOG_INFO, "%s", note->text);
    }
    if (reduces_requests)
        conf_note(out, LOG_INFO,
                  "swapped members cannot receive a write above 64 MiB from etcd, which can stop "
                  "all writes: keep etcd's --max-request-bytes at most %d",
                  CONF_REQUEST_BYTES_MAX);
    if (c->enable_v2)
        conf_note(out, LOG_INFO,
                  "until the takeover, one v2 write through etcd suspends all swapped members: "
                  "stop all v2 writers first");
    if (c->v2 && !c->enable_v2)
        conf_note(out, LOG_INFO, "moat also serves the v2 API %s, unless --enable-v2=false is set",
                  c->v2 & CONF_V2_TLS ? "on loopback and over mutual TLS" : "on loopback");
    if (*c->client_tls.cert && c->cipher_suites.n == 0)
        conf_note(out, LOG_INFO, "moat rejects TLS clients with weak keys or only CBC ciphers");
}

static void check_settings(const struct program *p, struct machine_switch *out)
{
    AUTO(conf_fini) struct conf c = {0};
    struct program swapped = *p;
    swapped.origin.real_etcd = false;
    out->settings_checked = true;
    if (settings_load(&swapped, &c, &out->settings_refusal) != RC_OK)
        return;
    if (c.force_new_cluster)
        err_set(&out->settings_refusal, RC_INVALID, "--force-new-cluster is set: remove it");
    check_keys(&p->origin, &c, &out->settings_refusal);
    note_differences(&c, &out->differences);
    if (c.quota_backend_bytes > 0 && out->database_bytes > (uint64_t)c.quota_backend_bytes / 2)
        conf_note(&out->differences, LOG_INFO,
                  "moat's database may be larger than etcd's, which fills over half of the quota: "
                  "raise --quota-backend-bytes");
}

static void check_data(const char *wal_dir, struct machine_switch *out)
{
    AUTO(switch_inspection_fini) struct switch_inspection found = {0};
    struct blocking_loop loop;
    if (blocking_loop_init(&loop, &out->data_refusal) != RC_OK)
        return;
    if (switch_inspect(io_loop_env(loop.io), out->data_dir, wal_dir, &found, &out->data_refusal) ==
        RC_OK)
        out->data_refusal = found.refusal;
    blocking_loop_fini(&loop);
    out->cluster_id = found.cluster_id;
    out->member_id = found.member_id;
    out->member_count = found.member_n;
    out->database_bytes = found.database_bytes;
}

struct machine_switch *switch_check_dir(struct scan *s, const char *data_dir, const char *wal_dir)
{
    AUTO(mem_free_at) char *backup = switch_dir_backup(data_dir);
    enum switch_dir_kind kind = switch_dir_kind(data_dir, wal_dir);
    if (kind == SWITCH_DIR_NONE && access(backup, F_OK) != 0)
        return NULL;
    struct machine_switch *out = add_switch(s->out, kind == SWITCH_DIR_NONE ? backup : data_dir);
    out->locked = kind == SWITCH_DIR_LOCKED;
    out->finished = kind == SWITCH_DIR_NONE;
    if (kind == SWITCH_DIR_ETCD)
        check_data(wal_dir, out);
    return out;
}

void switch_check_unreadable(struct scan *s, const struct err *why)
{
    add_switch(s->out, "")->settings_refusal = *why;
}

void switch_check_server(struct scan *s, const struct program *p, const struct conf *conf)
{
    AUTO(arena_fini) struct arena paths = {0};
    const char *data_dir = locate(&paths, &p->origin, conf->data_dir);
    const char *wal_dir = locate(&paths, &p->origin, conf->wal_dir);
    struct machine_switch *out =
        data_dir ? switch_check_dir(s, data_dir, wal_dir ? wal_dir : "") : NULL;
    if (!out || out->locked || out->finished)
        return;
    out->swapped = p->origin.pid && !p->origin.real_etcd;
    if (p->origin.pid && p->origin.uid == 0)
        (void)switch_dir_check_root(data_dir, &out->data_refusal);
    check_settings(p, out);
}
