/* fuzz: setup/tunnel */
/* Any text as a tunnel's token, and as the body of one with a correct checksum: what is accepted is
 * plain text in paths, units and ssh_config. */
#include "core/base/must.h"
#include "setup/mailbox/token.h"
#include "setup/tunnel/token.h"

#include <ctype.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_plain(const char *text, const char *punctuation)
{
    must(*text && *text != '-');
    for (; *text; text++)
        must(isalnum((uint8_t)*text) || strchr(punctuation, *text));
}

static void check_hub(const struct token_hub *hub)
{
    check_plain(tunnel_address(hub->address).name, "-_.:");
    check_plain(hub->account, "-_.");
    check_plain(hub->key, "-@. +/=");
}

static void check(struct slice text)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct tunnel_token t;
    struct err err = {0};
    if (tunnel_token_parse(text, &arena, &t, &err) != RC_OK) {
        must(*err.text);
        return;
    }
    check_plain(t.name, "-_");
    check_hub(&t.hub);
    if (*t.inviter) {
        check_plain(t.inviter, "-_");
        check_hub(&t.inner);
    }
    for (size_t i = 0; i < t.reach.n; i++)
        check_plain(t.reach.v[i], "-_.:[]");
    must(t.inner_port == 0 && *tunnel_token_known_hosts(&t, &arena) &&
         (*t.enrolled || *tunnel_token_public_key(&t, &arena)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf wrapped = {0};
    check(slice_of(data, size));
    token_wrap(slice_of(data, size), TUNNEL_TOKEN_VERSION, &wrapped);
    check(buf_slice(&wrapped));
    return 0;
}
