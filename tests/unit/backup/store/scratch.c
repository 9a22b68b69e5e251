#include "scratch.h"

#include "core/base/mem.h"

#include <ftw.h>
#include <stdio.h>
#include <unistd.h>

int scratch_set_up(void **state)
{
    char dir[] = "/tmp/moat-store-XXXXXX";
    const struct backup_store_options opt = {.url = "top", .create = true};
    struct backup_store *s = NULL;
    if (!mkdtemp(dir) || chdir(dir) != 0 || backup_store_open(&opt, &s, NULL) != RC_OK)
        return -1;
    *state = s;
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

int scratch_tear_down(void **state)
{
    AUTO(mem_free_at) char *dir = mem_strdup(backup_store_directory(*state));
    *strrchr(dir, '/') = '\0';
    backup_store_close(*state);
    return chdir("/") == 0 ? nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS) : -1;
}

void scratch_put(struct backup_store *s, const char *name, const char *text)
{
    struct err err = {0};
    if (backup_store_put(s, name, slice_str(text), &err) != RC_OK)
        fail_msg("%s", err.text);
}

void scratch_expect_error(enum rc rc, enum rc expected, struct err *err, const char *words)
{
    if (rc != expected || !strstr(err->text, words))
        fail_msg("expected %s with \"%s\", got %s: %s", rc_text(expected), words, rc_text(rc),
                 err->text);
    *err = (struct err){0};
}
