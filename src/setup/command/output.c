#include "setup/command/output.h"

#include "core/base/fd.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/text/json_write.h"
#include "pki/ca/machines.h"
#include "setup/profile/profile.h"

#include <fcntl.h>
#include <unistd.h>

static int json_fd = -1; /* the original standard output, which belongs to the whole process */

const char *output_machine_id(const char *dir, struct arena *arena)
{
    AUTO(buf_fini) struct buf pem = {0};
    AUTO(pki_chain_fini) struct pki_chain certs = {0};
    char hash[CA_KEY_HASH_LEN + 1] = "";
    if (atomic_file_read(arena_printf(arena, "%s/" PROFILE_CERT_FILE, dir), &pem, NULL) != RC_OK ||
        pki_chain_read(buf_slice(&pem), &certs, NULL) != RC_OK || certs.n == 0)
        return "";
    struct pki_key *key = pki_cert_key(certs.v[0]);
    if (key)
        ca_key_hash(key, hash);
    pki_key_free(key);
    return arena_printf(arena, "%.*s", MACHINE_ID_LEN, hash);
}

void output_use_json(void)
{
    json_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
}

bool output_is_due(void)
{
    return json_fd >= 0;
}

int output_descriptor(void)
{
    return json_fd;
}

/* Closing ends the input of a reader such as jq, while a server stays in the foreground. */
void output_close(void)
{
    if (json_fd >= 0)
        close(json_fd);
    json_fd = -1;
}

void output_finish(struct json_writer *w)
{
    json_finish_line(w);
    if (!output_is_due())
        return;
    (void)!fd_write_all(json_fd, buf_slice(w->out));
    output_close();
}

void output_result(const struct output *o, bool changed)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(profile_fini) struct profile p = {0};
    struct json_writer w = json_begin(&text, JSON_PROTO);
    if (!o->client_dir || profile_read(&p, o->client_dir, NULL) != RC_OK)
        p.settings = (struct profile_settings){.user = ""};
    JSON_PUT(&w, "changed", BOOL(changed), "name", STR(o->name ? o->name : p.settings.user));
    if (o->member_id)
        JSON_PUT(&w, "member_id", HEX64(o->member_id));
    else
        JSON_PUT(&w, "member_id", STR(""));
    JSON_PUT(&w, "state", STR(o->state ? o->state : ""));
    if (o->outbound)
        JSON_PUT(&w, "outbound", BOOL(true));
    json_put_strings(&w, "endpoints", p.settings.endpoints, p.settings.endpoints_n);
    if (o->client_dir)
        JSON_PUT(&w, "machine_id", STR(output_machine_id(o->client_dir, &p.arena)));
    if (o->replaced)
        JSON_PUT(&w, "replaced_machine_id", STR(o->replaced));
    if (o->trust)
        JSON_PUT(&w, "trust", STR(o->trust), "recovery_key_file", STR(o->recovery_key_file));
    if (o->is_init) {
        JSON_PUT(&w, "recovery_key_file", STR(o->recovery_key_file ? o->recovery_key_file : ""));
        json_begin_array(&w, "tokens");
        for (size_t i = 0; i < o->tokens.n; i++)
            json_quote(json_next(&w, NULL), JSON_PROTO, slice_str(o->tokens.v[i]));
    }
    output_finish(&w);
}

void output_failure(const char *error, struct slice fix)
{
    AUTO(buf_fini) struct buf text = {0};
    struct json_writer w = json_begin(&text, JSON_PROTO);
    if (fix.n == 0)
        fix = SLICE_LIT("Correct the cause that the error names, and repeat the command.");
    JSON_PUT(&w, "error", STR(error), "fix", BYTES(text_trim(fix)));
    output_finish(&w);
}
