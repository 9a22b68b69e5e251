/* fuzz: ssh/config */
/* Any bytes as ssh's command line (the first line) and its configuration (the rest): they give a
 * sentence, or hosts with one way to each and names in which a shell finds nothing to run. */
#include "core/base/must.h"
#include "ssh/config/switches.h"
#include "ssh/proto/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool has_value(const char *name)
{
    return name[0] == 'v';
}

/* A record of ssh/config/files.c that has this file alone, so that none of the disk's is read. */
static struct sshconf_files only(const char *path, const char *text)
{
    struct sshconf_files files = {.replays = true};
    buf_append_u8(&files.record, 0);
    ssh_wr_string(&files.record, slice_str(path));
    buf_append_u8(&files.record, RC_OK);
    ssh_wr_string(&files.record, slice_str(text));
    return files;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf out = {0};
    char *text = memcpy(arena_zalloc(&arena, size + 1), data, size);
    char *line = strsep(&text, "\n");
    AUTO(sshconf_files_fini) struct sshconf_files files = only("config", text ? text : "");
    struct sshconf_switches s;
    struct sshconf_host *host = NULL;
    struct err err = {0};
    char *words[32] = {0};
    must(sshconf_files_read(&files, "config", NULL, &out, NULL) == RC_OK);
    for (size_t i = 0; i + 1 < ARRAY_LEN(words); i++)
        words[i] = strsep(&line, " ");
    enum rc rc = sshconf_switches_parse(words, has_value, &arena, &s, &err);
    s.query.file = "config";
    s.query.files = &files;
    if (rc == RC_OK && s.query.destination)
        rc = sshconf_host_resolve(&s.query, &arena, &host, &err);
    must((rc == RC_OK) == !*err.text);
    for (const struct sshconf_host *h = host; h; h = h->jump) {
        must(h->port > 0 && !!h->jump + !!h->proxy_command + !!h->proxy_url <= 1);
        must(!strpbrk(h->alias, "`(;&|\n"));
        /* A name that the file gives literally is trusted, as in ssh. */
        must(!strpbrk(h->user, "`(;&|\n") || (text && strcasestr(text, "user")));
        sshconf_host_print(h, &out);
    }
    return 0;
}
