/* pages [--write] REFERENCE CTL - check the parts of the manual that are generated from tables.
 *
 * REFERENCE is docs/reference/flags.md, and CTL is man/moat-ctl.1.md. --write updates them. */
#include "ctl_options.h"
#include "etcd/conf/conf.h"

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

static bool settle(int number, const char *path, const struct buf *is, const struct buf *want,
                   bool write)
{
    bool same = slice_eq(buf_slice(is), buf_slice(want));
    if (write && !same)
        write_file(path, want);
    printf("%s %d - %s\n", same || write ? "ok" : "not ok", number, path);
    if (!same && !write)
        fprintf(stderr, "%s is outdated: run `ninja -C build update-pages`\n", path);
    return same || write;
}

int main(int argc, char **argv)
{
    bool write = argc == 4 && strcmp(argv[1], "--write") == 0;
    if (argc != 3 + write) {
        fprintf(stderr, "usage: pages [--write] REFERENCE CTL\n");
        return 2;
    }
    const char *reference_path = argv[1 + write];
    const char *ctl_path = argv[2 + write];
    struct buf reference = {0};
    conf_reference(&reference);
    struct buf reference_is = read_file(reference_path);
    printf("1..2\n");
    bool good = settle(1, reference_path, &reference_is, &reference, write);
    struct buf ctl = {0};
    struct buf ctl_is = read_file(ctl_path);
    good = ctl_options_refresh(buf_slice(&ctl_is), &ctl) &&
           settle(2, ctl_path, &ctl_is, &ctl, write) && good;
    buf_fini(&ctl);
    buf_fini(&ctl_is);
    buf_fini(&reference);
    buf_fini(&reference_is);
    return !good;
}
