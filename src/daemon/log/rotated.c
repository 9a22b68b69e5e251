#include "daemon/log/rotated.h"

#include "core/base/mem.h"
#include "core/os/dir_names.h"
#include "core/os/time_zone.h"
#include "daemon/log/gzip.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define STAMP_LEN  23 /* length of a timestamp such as 2026-01-31T23-59-59.123 */
#define DAY_S      86400
#define COMPRESSED ".gz"

/* Return the length of the path without its extension. The timestamp is inserted at that
 * position. */
static size_t stem_len(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *dot = strrchr(slash ? slash : path, '.');
    return dot ? (size_t)(dot - path) : strlen(path);
}

static void write_stamp(const struct rotated *b, struct timespec now, char out[STAMP_LEN + 1])
{
    struct tm tm;
    char text[32];
    if (b->local_time)
        time_zone_local(&now.tv_sec, &tm);
    else
        gmtime_r(&now.tv_sec, &tm);
    strftime(text, sizeof(text), "%Y-%m-%dT%H-%M-%S", &tm);
    snprintf(out, STAMP_LEN + 1, "%.19s.%03u", text, (unsigned)(now.tv_nsec / 1000000) % 1000);
}

void rotated_name(const struct rotated *b, struct timespec now, char out[ROTATED_NAME_MAX])
{
    char stamp[STAMP_LEN + 1];
    size_t stem = stem_len(b->path);
    write_stamp(b, now, stamp);
    snprintf(out, ROTATED_NAME_MAX, "%.*s-%s%s", (int)stem, b->path, stamp, b->path + stem);
}

/* Return true if the name has the form that rotated_name produces, with or without ".gz". */
static bool is_backup(const char *name, const char *stem, const char *extension)
{
    size_t n = strlen(stem);
    static const char form[] = "dddd-dd-ddTdd-dd-dd.ddd";
    size_t len = n + 1 + STAMP_LEN + strlen(extension);
    if (strlen(name) < len || strncmp(name, stem, n) != 0 || name[n] != '-' ||
        strncmp(name + n + 1 + STAMP_LEN, extension, strlen(extension)) != 0)
        return false;
    if (name[len] != '\0' && strcmp(name + len, COMPRESSED) != 0)
        return false;
    for (size_t i = 0; i < STAMP_LEN; i++) {
        char c = name[n + 1 + i];
        if (form[i] == 'd' ? c < '0' || c > '9' : c != form[i])
            return false;
    }
    return true;
}

static bool is_compressed(const char *name)
{
    size_t n = strlen(name);
    return n > strlen(COMPRESSED) && strcmp(name + n - strlen(COMPRESSED), COMPRESSED) == 0;
}

/* Compress the file, and remove the original. An existing compressed file is overwritten, because
 * it may be incomplete. */
static void compress(const char *path, const atomic_bool *stop)
{
    char *to = mem_printf("%s" COMPRESSED, path);
    if (gzip_file(path, to, stop) == RC_OK)
        (void)unlink(path);
    free(to);
}

void rotated_tidy(const struct rotated *b, struct timespec now, const atomic_bool *stop)
{
    char oldest[STAMP_LEN + 1];
    size_t stem = stem_len(b->path);
    const char *slash = strrchr(b->path, '/');
    size_t dir_len = slash ? (size_t)(slash - b->path) + 1 : 0;
    char *dir = dir_len ? mem_printf("%.*s", (int)dir_len, b->path) : mem_strdup("./");
    char *name = mem_printf("%.*s", (int)(stem - dir_len), b->path + dir_len);
    size_t kept = 0;
    const char *newer = "";
    AUTO(dir_names_fini) struct dir_names files = dir_names_read(dir);
    size_t stamp_at = strlen(name) + 1;
    now.tv_sec -= (time_t)b->days_max * DAY_S;
    write_stamp(b, now, oldest);
    /* Visit the newest file first; the timestamps in the names sort as text. If a file exists both
     * compressed and uncompressed, the compressed one is visited first. */
    for (size_t i = files.n; i-- > 0;) {
        if (!is_backup(files.v[i], name, b->path + stem))
            continue;
        const char *stamp = files.v[i] + stamp_at;
        if (strncmp(newer, stamp, STAMP_LEN) != 0)
            kept++;
        newer = stamp;
        bool many = b->backups_max > 0 && kept > b->backups_max;
        bool old = b->days_max > 0 && strncmp(stamp, oldest, STAMP_LEN) < 0;
        char *path = mem_printf("%s%s", dir, files.v[i]);
        if (many || old)
            (void)unlink(path);
        else if (b->compress && !is_compressed(files.v[i]) && !atomic_load(stop))
            compress(path, stop);
        free(path);
    }
    free(name);
    free(dir);
}
