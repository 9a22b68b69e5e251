/* man-expand PAGE - print a man page's scdoc source with its option lists (see options.h). */
#include "options.h"

#include <stdio.h>

int main(int argc, char **argv)
{
    if (argc != 2) {
        fprintf(stderr, "usage: man-expand PAGE\n");
        return 2;
    }
    struct buf page = {0};
    bool good = man_read_with_options(argv[1], &page);
    if (good && page.n > 0 &&
        (fwrite(page.p, 1, page.n, stdout) != page.n || fflush(stdout) != 0)) {
        perror("man-expand");
        good = false;
    }
    buf_fini(&page);
    return !good;
}
