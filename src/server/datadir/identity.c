#include "server/datadir/identity.h"

#include "core/base/mem.h"
#include "db/member/address.h"
#include "db/wal/wal.h"
#include "etcd/conf/cluster.h"
#include "etcd/conf/table.h"
#include "server/datadir/bootstrap.h"
#include "server/datadir/ids.h"

#include <stdlib.h>

#define URLS  "initial-advertise-peer-urls"
#define TOKEN "initial-cluster-token"
#define ONCE  "the --initial-* flags apply only to the first start"

static char *flags_address(const struct conf *conf)
{
    const struct conf_urls *urls = &conf->initial_advertise_peer_urls;
    struct slice *texts = mem_calloc(urls->n, sizeof(*texts));
    for (size_t i = 0; i < urls->n; i++)
        texts[i] = slice_str(urls->v[i].text);
    char *address = address_join(texts, urls->n);
    free(texts);
    return address;
}

static uint64_t id_with_token(const struct identity *id, const char *token)
{
    return ids_member((const char *const *)id->peer_urls, id->peer_url_count, token);
}

void identity_of_flags(const struct conf *conf, struct identity *out)
{
    AUTO(mem_free_at) char *address = flags_address(conf);
    *out = (struct identity){0};
    identity_set_address(out, address);
    if (conf->member_count > 1 && conf->cluster_err.rc == RC_OK) {
        bootstrap_ids(conf, &out->member_id, &out->cluster_id);
        return;
    }
    out->member_id = id_with_token(out, conf_cluster_token(conf));
    uint64_t members[1] = {out->member_id};
    out->cluster_id = ids_cluster(members, 1);
}

enum rc identity_of_log(struct identity *id, struct env *env, const struct datadir *dir,
                        struct err *err)
{
    enum rc rc = wal_owner(env, dir->wal, &id->cluster_id, &id->member_id);
    if (rc != RC_OK)
        return err_set(
            err, rc,
            "the database %s is missing or damaged, and the member ID cannot be read from the WAL "
            "in %s (%s): put the database back, or restore a snapshot",
            dir->db, dir->wal, rc_text(rc));
    return RC_OK;
}

static bool is_default(const char *flag, const char *value)
{
    return strcmp(value, conf_flag_find(slice_str(flag))->initial) == 0;
}

static bool has_chosen_urls(const struct conf *conf)
{
    AUTO(mem_free_at) char *address = flags_address(conf);
    return !conf->peer_url_from_route && !is_default(URLS, address);
}

bool identity_is_chosen(const struct conf *conf)
{
    return has_chosen_urls(conf) || !is_default(TOKEN, conf->initial_cluster_token);
}

void identity_set_address(struct identity *id, const char *address)
{
    char *whole = mem_strdup(address);
    char *parts = mem_strdup(address);
    identity_fini(id);
    id->address = whole;
    id->parts = parts;
    for (char *url; (url = strsep(&parts, ","));) {
        id->peer_urls =
            mem_realloc(id->peer_urls, (id->peer_url_count + 1) * sizeof(*id->peer_urls));
        id->peer_urls[id->peer_url_count++] = url;
    }
}

void identity_fini(struct identity *id)
{
    free(id->peer_urls);
    free(id->parts);
    free(id->address);
    id->peer_urls = NULL;
    id->peer_url_count = 0;
    id->parts = id->address = NULL;
}

static void warn(struct log *log, const char *flag, const char *given, const char *why)
{
    log_warn(log, "server.flag_without_effect", "flag", STR(flag), "given", STR(given), "why",
             STR(why));
}

/* Return false if the member ID was computed from a cluster token other than `token`. `first` holds
 * the peer URLs from which the ID was computed. For a member that joined an existing cluster,
 * `first` holds no URLs and the result is true, because such an ID does not depend on a token. */
static bool is_of_token(const struct identity *id, const char *first, const char *token)
{
    struct identity begun = {0};
    if (!first || !strstr(first, "://"))
        return true;
    identity_set_address(&begun, first);
    bool same = id_with_token(&begun, token) == id->member_id;
    identity_fini(&begun);
    return same;
}

void identity_compare(const struct identity *id, const char *first, size_t members,
                      const struct conf *conf, struct log *log)
{
    AUTO(mem_free_at) char *given = flags_address(conf);
    AUTO(mem_free_at) char *why = NULL;
    const char *token = conf->initial_cluster_token;
    /* Warn if the peer URLs in the flags differ from the stored ones. Do not warn with SRV
     * discovery, where the stored URL comes from the SRV record and may differ from the advertised
     * one. */
    if (!*conf->discovery.domain && has_chosen_urls(conf) && strcmp(given, id->address) != 0) {
        why = mem_printf(
            ONCE "; this member keeps its stored peer URLs (%s) until `member update` changes them",
            id->address);
        warn(log, "--" URLS, given, why);
    }
    if (!conf_discovery_token(conf) && !is_default(TOKEN, token) && !is_of_token(id, first, token))
        warn(log, "--" TOKEN, token, ONCE "; the member ID and cluster ID do not change");
    if (conf->cluster_err.rc != RC_OK)
        warn(log, "--initial-cluster", conf->initial_cluster,
             ONCE "; this value is invalid and would be rejected at a first start");
    else if (members > 0 && conf->member_count > members)
        warn(log, "--initial-cluster", conf->initial_cluster,
             ONCE "; `member list` shows the current members");
}
