#include "setup/tunnel/print.h"

#include "core/base/text.h"
#include "core/os/clock.h"
#include "core/os/lock.h"
#include "core/text/json_write.h"
#include "core/text/time_text.h"

static const char *date_text(struct setup *s, int64_t at_s)
{
    char text[TIME_TEXT_MAX];
    return at_s > 0 ? setup_text(s, "%s", time_text(at_s, TIME_TEXT_RFC3339, text, sizeof(text)))
                    : "";
}

static const char *state_of(const struct enrol_record *r)
{
    return enrol_has_expired(r, os_clock_wall_ms() / 1000) ? "expired"
           : *r->key                                       ? "enrolled"
                                                           : "unused";
}

static void put_record(struct setup *s, struct json_writer *w, const struct enrol_record *r)
{
    JSON_PUT(w, "name", STR(r->name), "state", STR(state_of(r)), "key",
             STR(enrol_fingerprint(r->key, &s->arena)), "listen", I64(r->listen), "publish",
             BOOL(r->publishes), "share", BOOL(r->shares));
    json_put_strings(w, "reach", arena_slices(&s->arena, r->reach.v, r->reach.n), r->reach.n);
    JSON_PUT(w, "expires", STR(date_text(s, *r->key ? 0 : r->expires_s)), "until",
             STR(date_text(s, r->until_s)), "used", STR(date_text(s, r->used_s)), "from",
             STR(r->used_from));
}

static const char *destination(struct setup *s, const struct token_hub *hub)
{
    struct address a = tunnel_address(hub->address);
    return setup_text(s, "-p %u %s", a.port,
                      setup_word(s, setup_text(s, "%s@%s", hub->account, a.name)));
}

const char *print_ssh_command(struct setup *s, const struct tunnel_token *t, const char *key_file)
{
    bool is_named = slice_has_suffix(slice_str(key_file), SLICE_LIT(".pub")) &&
                    !strpbrk(key_file, "%$"); /* ssh would expand these */
    const char *key = is_named ? setup_text(s, "%.*s", (int)strlen(key_file) - 4, key_file) : "KEY";
    const char *ssh = setup_text(s, "ssh -i %s -o IdentitiesOnly=yes", setup_word(s, key));
    const char *line =
        setup_text(s, "%s -N -o ExitOnForwardFailure=yes -o ServerAliveInterval=15", ssh);
    if (t->listen > 0)
        line = setup_text(s, "%s -R %d:localhost:%d", line, (int)t->listen, (int)t->listen);
    for (size_t i = 0; i < t->reach.n; i++)
        line = setup_text(
            s, "%s -L %s", line,
            setup_word(s, setup_text(s, "%u:%s", tunnel_token_local_port(t, i), t->reach.v[i])));
    if (!text_is_set(t->inviter))
        return setup_text(s, "%s %s", line, destination(s, &t->hub));
    /* -J would not pass the key to the jump host. */
    const char *jump =
        setup_text(s, "ProxyCommand=%s -W %s %s", ssh, t->inner.address, destination(s, &t->hub));
    return setup_text(s, "%s -o HostKeyAlias=%s.share -o %s %s", line, t->inviter,
                      setup_word(s, jump), destination(s, &t->inner));
}

void print_invitation(struct inviter *v, const char *key_file)
{
    AUTO(buf_fini) struct buf json = {0};
    struct setup *s = v->s;
    const struct enrol_record *r = &v->record;
    key_file = key_file || *r->token ? key_file : ""; /* an earlier command gave the key */
    bool needs_target = r->listen > 0 && !r->shares && (key_file || !v->former_rights);
    const char *token = key_file ? "" : tunnel_token_text(&v->token, &s->arena);
    const char *hosts = tunnel_token_known_hosts(&v->token, &s->arena);
    const char *command =
        key_file ? print_ssh_command(s, &v->token, key_file)
                 : setup_text(s, "moat join %s%s", token, needs_target ? " --to PORT" : "");
    if (output_is_due()) {
        struct json_writer w = json_begin(&json, JSON_PROTO);
        put_record(s, &w, r);
        JSON_PUT(&w, "hub", STR(v->token.hub.address), "account", STR(v->token.hub.account),
                 "token", STR(token), "known_hosts", STR(hosts), "command", STR(command));
        output_finish(&w);
        return;
    }
    setup_say("%s %s at the hub %s: %s%s%s.",
              v->former_rights ? "Changed"
              : key_file       ? "Enrolled"
                               : "Invited",
              r->name, v->token.hub.address, enrol_describe(r, &s->arena),
              r->until_s ? ", until " : "", date_text(s, r->until_s));
    if (v->former_rights && *r->user) {
        setup_say("This is an etcd client. If the CA's attendant can update this hub, it resets "
                  "the destinations to the cluster's members.");
        return;
    }
    if (v->former_rights)
        setup_say("The device keeps its key. Its former rights were: %s.", v->former_rights);
    else if (v->is_detected)
        setup_say("If the device reaches the hub by another address, %s.",
                  key_file ? "use that address below" : "add --address HOST[:PORT] to its command");
    if (key_file)
        printf("On the device, add this to ~/.ssh/known_hosts:\n\n%s\nThen run this, with the "
               "private key's path after -i.\n",
               hosts);
    else if (v->former_rights)
        setup_say("To update the device's local ports, run this there. The token is not a secret.");
    else
        setup_say("Run this on the device within %s. The token is a secret, and works once.",
                  setup_time_until(s, r->expires_s));
    if (needs_target)
        setup_say("Replace %s with the port of the device's service.",
                  key_file ? "the last port of -R" : "PORT");
    printf("\n  %s\n\n", command);
    fflush(stdout);
}

void print_records(struct setup *s, struct enrol_store *store)
{
    const struct enrol_records *all = &store->records;
    AUTO(buf_fini) struct buf json = {0};
    struct json_writer w = json_begin(&json, JSON_PROTO);
    lock_release(store->dir); /* a pager must not block enrolments and revocations */
    json_begin_array(&w, "invitations");
    if (all->damaged)
        setup_say("Warning: line %u of the hub's records is damaged; run `moat hub check`.",
                  all->damaged);
    if (!output_is_due() && all->n == 0)
        setup_say("There are no enrolled keys or tokens in %s.", store->dir_path);
    else if (!output_is_due())
        setup_say("%-20s %-9s %-28s DETAILS", "NAME", "STATE", "RIGHTS");
    for (size_t i = 0; i < all->n; i++) {
        const struct enrol_record *r = &all->v[i];
        if (output_is_due()) {
            json_begin_object(&w, NULL);
            put_record(s, &w, r);
            json_end(&w);
            continue;
        }
        int64_t end_s = *r->key ? r->until_s : r->expires_s;
        setup_say("%-20s %-9s %-28s %s%s%s%s%s", r->name, state_of(r), enrol_describe(r, &s->arena),
                  *r->key ? enrol_fingerprint(r->key, &s->arena) : "token",
                  *r->used_from ? " from " : "", r->used_from, end_s > 0 ? " valid until " : "",
                  date_text(s, end_s));
    }
    output_finish(&w);
}

void print_removal(struct setup *s, const char *name)
{
    AUTO(buf_fini) struct buf json = {0};
    struct json_writer w = json_begin(&json, JSON_PROTO);
    JSON_PUT(&w, "name", STR(name), "changed", BOOL(s->changed));
    output_finish(&w);
}
