#include "db/lmdb/map.h"

#include "core/base/must.h"
#include "core/base/wr.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#define LMDB_MAGIC 0xBEEFC0DEu
#define LINE_ROOM  4608 /* longest line of /proc/self/maps: PATH_MAX plus the other fields */
#define TRIM_BYTES (4u << 20)

uint8_t *map_base(void *row, uint32_t page_bytes)
{
    must(page_bytes > 0 && (page_bytes & (page_bytes - 1)) == 0);
    /* Round `row` up to find the end of its database page. The mapping is aligned only to the
     * machine's page size, which may be smaller than page_bytes. */
    uint32_t alignment = page_bytes < MAP_PAGE_BYTES_MIN ? page_bytes : MAP_PAGE_BYTES_MIN;
    uint8_t *end = (uint8_t *)row + (alignment - (uintptr_t)row % alignment);
    uint8_t *page = end - page_bytes;
    uint8_t *base = page - load_u64(page) * page_bytes;
    must(load_u64(base) == 0 && load_u32(base + 16) == LMDB_MAGIC);
    return base;
}

/* ---- SIGBUS handler: all code here must be async-signal-safe ---- */

static void print_text(const char *text)
{
    ssize_t done = write(STDERR_FILENO, text, strlen(text));
    (void)done; /* a failed write to stderr cannot be reported */
}

static const char *parse_hex(const char *p, uintptr_t *out)
{
    *out = 0;
    for (; hex_digit((uint8_t)*p) >= 0; p++)
        *out = *out << 4 | (uintptr_t)hex_digit((uint8_t)*p);
    return p;
}

/* Parse a line of /proc/self/maps ("begin-end mode offset device inode path"). Return the path if
 * the address `at` is in the line's range, or else NULL. */
static const char *path_at(const char *line, uintptr_t at)
{
    uintptr_t begin;
    uintptr_t end;
    const char *p = parse_hex(line, &begin);
    if (*p++ != '-')
        return NULL;
    (void)parse_hex(p, &end);
    return at >= begin && at < end ? strchr(p, '/') : NULL;
}

static void report_file_at(uintptr_t at)
{
    char line[LINE_ROOM + sizeof(MAP_SUSPECT_SUFFIX)];
    size_t n = 0;
    char c;
    int fd = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    const char *path = NULL;
    while (fd >= 0 && !path && read(fd, &c, 1) == 1) {
        if (c != '\n') {
            line[n] = c;
            n += n < LINE_ROOM - 1;
            continue;
        }
        line[n] = 0;
        n = 0;
        path = path_at(line, at);
    }
    print_text(path ? path : "a mapped file");
    if (!path || strcmp(strrchr(path, '/'), "/db") != 0)
        return;
    memcpy(line + strlen(line), MAP_SUSPECT_SUFFIX, sizeof(MAP_SUSPECT_SUFFIX));
    (void)!open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
}

static void on_sigbus(int number, siginfo_t *info, void *context)
{
    (void)context;
    /* The fault is not in a mapped file. Restore the default action, so that the signal is raised
     * again and dumps core. */
    if (info->si_code != BUS_ADRERR) {
        (void)signal(number, SIG_DFL);
        return;
    }
    print_text("moat: ");
    report_file_at((uintptr_t)info->si_addr);
    print_text(
        ": cannot access a page of this file (SIGBUS): the file was truncated while in use, or the "
        "disk is full or failing. The server stopped immediately and wrote nothing more. Check the "
        "kernel log and the disk; the next start verifies the whole database.\n");
    _exit(1);
}

void map_catch_sigbus(void)
{
    struct sigaction sa = {.sa_sigaction = on_sigbus, .sa_flags = SA_SIGINFO};
    must(sigemptyset(&sa.sa_mask) == 0);
    must(sigaction(SIGBUS, &sa, NULL) == 0);
}

/* ---- Resident pages ---- */

uint64_t map_present(const struct map *m, uint64_t first, unsigned pages)
{
    unsigned char present[MAP_GROUP_PAGES] = {0};
    uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t at = first * page_bytes;
    uint64_t n = pages * page_bytes;
    must(pages <= MAP_GROUP_PAGES);
    bool unknown = at >= m->n || mincore(m->base + at, m->n - at < n ? m->n - at : n, present);
    uint64_t bits = 0;
    for (unsigned i = 0; i < pages; i++)
        bits |= (uint64_t)(unknown || present[i] & 1) << i;
    return bits;
}

void map_retire(const struct map *m, uint64_t at)
{
    (void)madvise(m->base + at, 1, MADV_COLD);
}

void map_trim(const struct map *m, uint64_t n)
{
    /* For a shared mapping, MADV_DONTNEED drops only this process's page table entries; the data
     * stays in the page cache. A failure is harmless. Work in small steps, because each call blocks
     * other threads that change the address space. */
    n = n < m->n ? n : m->n;
    for (uint64_t at = 0; at < n; at += TRIM_BYTES)
        (void)madvise(m->base + at, n - at < TRIM_BYTES ? n - at : TRIM_BYTES, MADV_DONTNEED);
}
