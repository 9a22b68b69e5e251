/* fuzz: ssh/policy */
/* Any bytes as an sshd_config and, behind a zero, as the file /k: authorized keys, and whatever
 * else the configuration takes it for. No file of the machine's is read. */
#include "core/base/must.h"
#include "ssh/policy/login.h"
#include "ssh/proto/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* An entry as ssh/config/files.c records it. */
static void record(struct sshconf_files *files, const char *path, struct slice text)
{
    buf_append_u8(&files->record, 0);
    ssh_wr_string(&files->record, slice_str(path));
    buf_append_u8(&files->record, RC_OK);
    ssh_wr_string(&files->record, text);
}

static void visit(void *arg, struct permit_login *login, const struct permit_refusal *refusal)
{
    const struct permit_attempt *attempt = arg;
    struct slice text;
    must(login->at.line > 0 && *login->fingerprint);
    must(refusal ? *refusal->why.text != '\0' : login->until_s > attempt->now_s);
    if (sshconf_command_echoes(login->command, &text))
        must(!memchr(text.p, '\'', text.n));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const options[] = {"StrictModes no", "AuthorizedKeysFile /k"};
    AUTO(sshconf_files_fini) struct sshconf_files files = {.replays = true};
    AUTO(buf_fini) struct buf printed = {0};
    struct sshconf_server_args args = {"/c", options, 2, .for_sshd = size % 4 == 0};
    struct permit_attempt attempt = {.address = "192.0.2.1", .local_port = 22, .now_s = 1u << 30};
    struct sshconf_server *server;
    struct err err = {0};
    size_t n = strnlen((const char *)data, size);
    record(&files, "/c", slice_of(data, n));
    record(&files, "/k", slice_skip(slice_of(data, size), n + (n < size)));
    if (sshconf_server_read(&args, &files, &server, &err) != RC_OK) {
        must(n > 0 && *err.text);
        return 0;
    }
    sshconf_server_print(server, &(struct sshconf_connection){"ann"}, &printed);
    struct permit_keys *keys = permit_keys_new(server, &(struct permit_account){"ann", ""}, &files);
    sshconf_server_free(server);
    permit_keys_walk(keys, &attempt, visit, &attempt);
    permit_keys_free(keys);
    return 0;
}
