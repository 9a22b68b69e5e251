#include "app/shared_ca.h"

#include "base/mem.h"
#include "pki/file.h"

#include <ctype.h>

#define BEGIN "-----BEGINCERTIFICATE-----"
#define END   "-----ENDCERTIFICATE-----"

/* The file's text without white space, so that copies compare equal however they are wrapped. */
static void read_packed(const char *path, struct buf *out)
{
    AUTO(buf_fini) struct buf text = {0};
    if (pki_file_read(path, &text, NULL) == RC_OK) /* TLS reports a file that it cannot read */
        for (size_t i = 0; i < text.n; i++)
            if (!isspace(text.p[i]))
                buf_append_u8(out, text.p[i]);
    buf_append_u8(out, 0);
}

static bool share_a_certificate(const char *one_path, const char *other_path)
{
    AUTO(buf_fini) struct buf one = {0};
    AUTO(buf_fini) struct buf other = {0};
    read_packed(one_path, &one);
    read_packed(other_path, &other);
    const char *end = (const char *)one.p;
    for (const char *at; (at = strstr(end, BEGIN)) && (end = strstr(at, END));)
        if (memmem(other.p, other.n, at, (size_t)(end - at)))
            return true;
    return false;
}

static bool listens_with_tls(const struct conf_urls *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        if (conf_url_is_tls(&urls->v[i]))
            return true;
    return false;
}

void shared_ca_warn(const struct conf *conf, bool bound, struct log *log)
{
    const struct conf_tls *peers = &conf->peer_tls;
    const struct conf_tls *clients = &conf->client_tls;
    if (bound || peers->names.n > 0 || peers->hostnames.n > 0 ||
        !listens_with_tls(&conf->listen_peer_urls))
        return;
    bool system = !*peers->ca && peers->ask && !*clients->ca && clients->ask;
    if (!system && !(*peers->ca && *clients->ca && share_a_certificate(peers->ca, clients->ca)))
        return;
    log_warn(log, "peer.shared_ca", "file", STR(system ? "the system's CAs" : peers->ca), "why",
             STR("clients and peers are verified by the same CA, so a client's certificate can "
                 "connect to the peer port under a member's ID, and read and write all data"),
             "help",
             STR("set --peer-identity=san, --peer-cert-allowed-cn or --peer-cert-allowed-hostname, "
                 "or use a separate CA for --peer-trusted-ca-file"));
}
