/* Prints a host's settings in the format of `ssh -G`. */
#include "ssh/config/client_draft.h"

#include <ctype.h>
#include <inttypes.h>

/* Keywords whose values are printed as written, without expanding tokens. client_draft.written
 * holds the unexpanded values. */
#define AS_WRITTEN                                                                                 \
    "CertificateFile,GlobalKnownHostsFile,IdentityFile,IdentityAgent,ProxyCommand,ProxyJump,"      \
    "RemoteCommand"

static void begin_line(const struct client_keyword *k, struct buf *out)
{
    buf_append_u8(out, '\n');
    for (const char *c = k->name; *c; c++)
        buf_append_u8(out, (uint8_t)tolower((unsigned char)*c));
}

static void print_address(const struct address *p, bool is_empty, struct buf *out)
{
    if (p->is_path)
        buf_printf(out, " %s", p->name);
    else if (*p->name)
        buf_printf(out, " [%s]:%u", is_empty ? "" : p->name, p->port);
    else
        buf_printf(out, " %u", p->port);
}

static void print_forwards(const struct sshconf_host *h, const struct client_keyword *k,
                           struct buf *out)
{
    for (size_t i = 0; i < h->n_forwards; i++) {
        const struct sshconf_forward *f = &h->forwards[i];
        if (k->name[0] != (f->remote ? 'R' : f->socks ? 'D' : 'L'))
            continue;
        begin_line(k, out);
        print_address(&f->listen, f->empty_address, out);
        if (!f->socks)
            print_address(&f->target, false, out);
        else if (f->remote)
            buf_append_str(out, " [socks]:0");
    }
}

static void print_list(const struct sshconf_texts *t, const struct client_keyword *k,
                       struct buf *out)
{
    for (size_t i = 0; i < t->n; i++) {
        if (i == 0 || k->kind == KIND_FILE_MORE)
            begin_line(k, out);
        buf_printf(out, " %s", t->at[i]);
        if (k->kind == KIND_NAMES && strcmp(t->at[i], "*") == 0)
            buf_append_str(out, ":*");
    }
    if (t->n > 0 || k->kind == KIND_FILE_MORE)
        return;
    begin_line(k, out);
    buf_append_str(out, " none");
}

static void print_choice(const struct client_keyword *k, unsigned number, struct buf *out)
{
    const char *spellings = (const char *)client_keyword_choice(k, number).p;
    buf_printf(out, " %.*s", (int)strcspn(spellings, ", "), spellings);
}

/* Print ProxyJump. Only the last jump host is normalized; the others are printed as written. */
static void print_jumps(const struct client_draft *d, const char *jumps, struct buf *out)
{
    const char *comma = strrchr(jumps, ',');
    const char *last = comma ? comma + 1 : jumps;
    struct client_destination to = client_destination_split(d, last, true);
    bool is_numeric = strchr(to.host, ':') || !to.host[strspn(to.host, "0123456789.")];
    uint16_t port = 0;
    buf_printf(out, " %.*s%s%s", (int)(last - jumps), jumps, to.user ? to.user : "",
               to.user ? "@" : "");
    buf_printf(out, is_numeric ? "[%s]" : "%s", to.host);
    if (to.port && sshconf_forward_port(slice_str(to.port), &port))
        buf_printf(out, ":%u", port);
}

/* Return the text that `ssh -G` prints for a keyword if it differs from the stored field's value.
 * Otherwise return NULL. */
static const char *special_value(const struct client_draft *d, const struct client_keyword *k)
{
    const struct sshconf_host *h = &d->host;
    const char *word = d->words[k - client_keywords];
    if (client_word_is(k->name, "ConnectTimeout") && !word)
        return "none";
    if (client_word_is(k->name, "ConnectionAttempts") && h->attempts == 0)
        return "1";
    if (k->kind == KIND_ADDING && h->agent_lifetime_s > 0)
        return arena_printf(d->arena, "%s%u",
                            h->add_keys_to_agent == SSHCONF_ADD_CONFIRM ? "confirm " : "",
                            h->agent_lifetime_s);
    if (client_word_is(k->name, "PubkeyAuthentication") && client_word_is(word, "*bound"))
        return client_draft_lower(d, word);
    if (!client_word_is(k->name, "LogLevel"))
        return NULL;
    char *level = arena_printf(d->arena, "%s", word);
    for (char *c = level; *c; c++)
        *c = (char)toupper((unsigned char)*c);
    return client_word_is(level, "SILENT")   ? "QUIET"
           : client_word_is(level, "DEBUG1") ? "DEBUG"
                                             : level;
}

static void print_value(const struct client_draft *d, const struct client_keyword *k,
                        const void *field, struct buf *out)
{
    const struct sshconf_host *h = &d->host;
    const char *special = special_value(d, k);
    bool is_text = k->kind == KIND_WORD || k->kind == KIND_OPTIONAL_WORD ||
                   k->kind == KIND_COMMAND || k->kind == KIND_JUMPS || k->kind == KIND_ALGORITHMS;
    if (is_text && !*(const char *const *)field)
        return;
    begin_line(k, out);
    if (special)
        buf_printf(out, " %s", special);
    else if (k->kind == KIND_JUMPS)
        print_jumps(d, *(const char *const *)field, out);
    else if (is_text)
        buf_printf(out, " %s", *(const char *const *)field);
    else if (k->kind == KIND_FLAG)
        print_choice(k, *(const bool *)field, out);
    else if (k->kind == KIND_CHOICE || k->kind == KIND_ADDING)
        print_choice(k, *(const unsigned *)field, out);
    else if (k->kind == KIND_SESSION)
        print_choice(k, h->subsystem ? 2 : h->no_session, out);
    else if (k->kind == KIND_REKEY)
        buf_printf(out, " %" PRIu64 " %u", h->rekey_bytes, h->rekey_s);
    else if (k->kind == KIND_PORT)
        buf_printf(out, " %u", h->port);
    else
        buf_printf(out, k->kind == KIND_MASK ? " 0%o" : " %u", *(const uint32_t *)field);
}

void sshconf_host_print(const struct sshconf_host *host, struct buf *out)
{
    const struct client_draft *d = (const void *)host;
    buf_printf(out, "host %s", host->alias);
    for (const struct client_keyword *k = client_keywords; k->name; k++) {
        /* If --ssh-id has replaced the configured IdentityFile list, print the replacement. */
        bool is_replaced = k->at == offsetof(struct sshconf_host, identity_files) &&
                           host->identity_files.at != d->identities;
        bool as_written = client_word_is(k->name, AS_WRITTEN) && !is_replaced;
        const void *field = (const char *)(as_written ? d->written : host) + k->at;
        if (k->kind == KIND_FORWARD)
            print_forwards(host, k, out);
        else if (k->kind == KIND_FILE_MORE ||
                 (k->kind >= KIND_FILES && k->kind <= KIND_PERMISSIONS))
            print_list(field, k, out);
        else
            print_value(d, k, field, out);
    }
    buf_append_u8(out, '\n');
}
