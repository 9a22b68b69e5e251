/* rotation_connections - finds the programs that are still connected with an old certificate.
 *
 * A machine confirms a rotation for its files, but a running program may never read them again. */
#include "core/text/url_split.h"
#include "pki/ca/rotate.h"
#include "setup/attendant/inner.h"

#include <stdlib.h>

struct search {
    struct turn *s;
    const struct ca_dir *ca;
    struct rotation_clients clients;
    const char *lines[TEXTS_MAX];
    size_t lines_n;
};

/* Adopted, locked-out and unknown certificates delay no rotation, because a thief may have them. */
static const struct issued *find_client(const struct search *q, struct slice pem)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    struct pki_cert *cert = NULL;
    const struct issued *found = NULL;
    if (pki_cert_read(pem, &cert, NULL) != RC_OK)
        return NULL;
    struct pki_key *key = pki_cert_key(cert);
    const struct ca_key *known = key ? ca_key_of(q->ca, key) : NULL;
    const char *name = !known && pki_cert_template(cert, &t, NULL) == RC_OK
                           ? pki_list_find(&t.subject, PKI_COMMON_NAME)
                           : NULL;
    for (size_t k = 0; k < q->clients.n && !found; k++) {
        const struct rotation_client *c = &q->clients.v[k];
        if (c->fate != ROTATION_ADOPTED && c->fate != ROTATION_MISSED && c->cert->key == known &&
            (known || (name && strcmp(name, c->user) == 0)))
            found = c->cert;
    }
    pki_key_free(key);
    pki_cert_free(cert);
    return found;
}

/* The port is left out, because each change of the rotation's file is sealed into the cluster. */
static void add_link(struct search *q, const struct pb_client_link *link)
{
    const struct issued *i = find_client(q, link->certificate);
    const struct slice host = url_split_host(link->address).name;
    if (!i || q->lines_n == ARRAY_LEN(q->lines))
        return;
    const char *line = turn_printf(q->s, "%s %s", rotation_holder(i),
                                   host.n > 0 ? arena_string(&q->s->calls.arena, host) : "local");
    if (!texts_contain((struct texts){q->lines, q->lines_n}, line))
        q->lines[q->lines_n++] = line;
}

static const char *ask_member(struct search *q, const struct pb_member *m)
{
    const char *why = NULL;
    for (const struct ca *one = q->ca->cas; one < q->ca->cas + q->ca->cas_n; one++) {
        struct pb_diagnose_response seen;
        if (one->role != CA_ROLE_TLS || one->retired || !rotation_is_old(q->ca, one))
            continue;
        if (rotation_diagnose(q->s, m, pki_cert_key_id(one->chain.v[0], false), &seen) != RC_OK)
            return "does not list its clients' connections in time: see its log, or run `moat pki "
                   "rotate-ca --force`";
        if (!seen.clients)
            return "cannot list its clients' connections: upgrade it. Or restart the programs that "
                   "read their certificates only once, and run `moat pki rotate-ca --force`";
        for (size_t k = 0; k < seen.clients->links_n; k++)
            add_link(q, &seen.clients->links[k]);
        if (seen.clients->total > seen.clients->links_n)
            why = "has more connections with old certificates than it can list: restart those "
                  "programs, or run `moat pki rotate-ca --force`";
    }
    return why;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char *rotation_find_connections(struct turn *t, const struct ca_dir *ca,
                                      struct rotation_file *f)
{
    struct arena *arena = &t->calls.arena;
    const char *gap = "";
    f->connected = (struct texts){0};
    struct search q = {t, ca, rotation_list(ca, f, (struct texts){0}, arena)};
    for (size_t k = 0; k < t->members.members_n; k++) {
        const struct pb_member *m = &t->members.members[k];
        const char *why = m->client_urls_n > 0 ? ask_member(&q, m) : NULL;
        if (why && !*gap)
            gap = turn_printf(t, "the member %s %s", arena_string(arena, m->name), why);
    }
    qsort(q.lines, q.lines_n, sizeof(*q.lines), by_text);
    for (size_t k = 0; k < q.lines_n; k++)
        texts_add(&f->connected, arena, q.lines[k]);
    return gap;
}
