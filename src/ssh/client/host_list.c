#include "ssh/client/host_list.h"

#include "core/base/fnv.h"
#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/text/host_pattern.h"
#include "net/io/address.h"

#define SSH_PORT "22"

struct entry {
    const char *host;
    const char *port;
    const char *key; /* NULL if the host or its key is not listed */
};

bool host_list_is_named(const struct tunnel_url *url)
{
    return url->url && url->hostkey && *url->hostkey == '/' && host_pattern_in_url(url->url);
}

/* Remove the first entry from the list. Returns false, and leaves *out unchanged, at the end. */
static bool take_entry(struct slice *list, struct arena *arena, struct entry *out)
{
    while (list->n > 0) {
        struct slice line = text_trim(slice_take_until(list, '\n'));
        struct slice host = slice_take_until(&line, ' ');
        if (host.n == 0)
            continue;
        out->port = SSH_PORT;
        if (slice_has_prefix(host, SLICE_LIT("["))) {
            struct slice rest = slice_skip(host, 1);
            host = slice_take_until(&rest, ']');
            (void)slice_take_until(&rest, ':');
            out->port = arena_string(arena, rest);
        }
        out->host = arena_string(arena, host);
        out->key = line.n > 0 ? arena_string(arena, line) : NULL;
        return true;
    }
    return false;
}

/* Find a host's port and key in the list. An unlisted host gets the port of the last entry, because
 * all hosts probably use the same port. */
static struct entry find_entry(struct slice list, const char *name, struct arena *arena)
{
    struct entry e = {.port = SSH_PORT};
    while (take_entry(&list, arena, &e))
        if (ip_is_same_host(e.host, name))
            return e;
    return (struct entry){name, e.port, NULL};
}

static bool has_this_machine(struct slice list, struct arena *arena)
{
    for (struct entry e; take_entry(&list, arena, &e);)
        if (io_ip_is_own(e.host))
            return true;
    return false;
}

enum rc host_list_resolve(const struct tunnel_url *url, const char *name, struct arena *arena,
                          struct sshconf_host **out, struct host_list_facts *facts, struct err *err)
{
    AUTO(buf_fini) struct buf list = {0};
    AUTO(buf_fini) struct buf basis = {0};
    const char *cert =
        text_is_set(url->cert) ? url->cert : arena_printf(arena, "%s-cert.pub", url->id);
    struct host_url parts = {.user = ""};
    enum rc rc = tunnel_url_parse(url, arena, &parts, &(const char *){NULL}, err);
    if (rc == RC_OK)
        rc = atomic_file_read(url->hostkey, &list, err);
    if (rc == RC_OK)
        rc = atomic_file_read(cert, &basis, err);
    if (rc != RC_OK)
        return rc;
    const struct entry e = find_entry(buf_slice(&list), name, arena);
    const struct tunnel_url one = {arena_printf(arena, "%s@%%h:%s", parts.user, e.port), e.key,
                                   url->id, .ignores_config = url->ignores_config};
    rc = tunnel_url_resolve_host(&one, name, true, arena, out, err);
    if (rc != RC_OK)
        return rc;
    struct sshconf_host *host = *out;
    host->certificate_files = (struct sshconf_texts){0};
    sshconf_texts_add(&host->certificate_files, arena, cert);
    host->has_tls_identity = true;
    host->agent = NULL;
    buf_printf(&basis, "%s %s", e.port, e.key ? e.key : "");
    *facts = (struct host_list_facts){fnv_hash(FNV_SEED, buf_slice(&basis)),
                                      has_this_machine(buf_slice(&list), arena)};
    return RC_OK;
}
