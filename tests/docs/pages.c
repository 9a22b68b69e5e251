/* pages [--write] REFERENCE MANUAL - what is printed from the table of flags stands in the pages.
 *
 * REFERENCE (docs/reference/flags.md) must equal conf_reference; --write brings it up to date.
 * MANUAL (man/moat-server.8.scd) must get the section OPTIONS when the build expands it. */
#include "etcd/conf/conf.h"
#include "options.h"

#include <stdio.h>
#include <stdlib.h>

static struct buf read_file(const char *path)
{
    struct buf text = {0};
    FILE *f = fopen(path, "r");
    char piece[4096];
    if (!f) {
        perror(path);
        exit(2);
    }
    for (size_t n; (n = fread(piece, 1, sizeof(piece), f)) > 0;)
        buf_append(&text, piece, n);
    fclose(f);
    return text;
}

static void write_file(const char *path, const struct buf *text)
{
    FILE *f = fopen(path, "w");
    if (!f || fwrite(text->p, 1, text->n, f) != text->n || fclose(f) != 0) {
        perror(path);
        exit(2);
    }
}

static bool manual_has_options(int number, const char *path)
{
    struct buf page = {0};
    struct buf options = {0};
    conf_manual(&options);
    bool good = man_read_with_options(path, &page) && memmem(page.p, page.n, options.p, options.n);
    printf("%s %d - %s\n", good ? "ok" : "not ok", number, path);
    if (!good)
        fprintf(stderr, "%s needs the line \"; server-options\"\n", path);
    buf_fini(&page);
    buf_fini(&options);
    return good;
}

static bool settle(int number, const char *path, const struct buf *is, const struct buf *want,
                   bool write)
{
    bool same = slice_eq(buf_slice(is), buf_slice(want));
    if (write && !same)
        write_file(path, want);
    printf("%s %d - %s\n", same || write ? "ok" : "not ok", number, path);
    if (!same && !write)
        fprintf(stderr, "%s is behind src/etcd/conf/table.c: run `ninja -C build update-pages`\n",
                path);
    return same || write;
}

int main(int argc, char **argv)
{
    bool write = argc == 4 && strcmp(argv[1], "--write") == 0;
    if (argc != 3 + write) {
        fprintf(stderr, "usage: pages [--write] REFERENCE MANUAL\n");
        return 2;
    }
    const char *reference_path = argv[1 + write];
    const char *manual_path = argv[2 + write];
    struct buf reference = {0};
    conf_reference(&reference);
    struct buf reference_is = read_file(reference_path);
    printf("1..2\n");
    bool good = settle(1, reference_path, &reference_is, &reference, write);
    good = manual_has_options(2, manual_path) && good;
    buf_fini(&reference);
    buf_fini(&reference_is);
    return !good;
}
