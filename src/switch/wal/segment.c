/* segment - names, lists, reads and deletes the files of etcd's WAL. */
#include "switch/wal/inner.h"

#include "core/base/compare.h"
#include "core/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NAME_FORMAT  "%016" PRIx64 "-%016" PRIx64 ".wal"
#define WINDOW_BYTES (128u << 10)

struct listing {
    struct etcd_segment *v;
    size_t n;
};

static void note_name(void *arg, const char *name)
{
    struct listing *l = arg;
    char *rest;
    char canonical[DISK_NAME_MAX];
    struct etcd_segment s = {.seq = strtoull(name, &rest, 16)};
    s.index = *rest ? strtoull(rest + 1, NULL, 16) : 0;
    snprintf(canonical, sizeof(canonical), NAME_FORMAT, s.seq, s.index);
    if (strcmp(name, canonical) != 0)
        return;
    l->v = mem_realloc(l->v, (l->n + 1) * sizeof(s));
    l->v[l->n++] = s;
}

enum rc etcd_segments_list(const struct etcd_wal *w, struct etcd_segment **out, size_t *n,
                           struct err *err)
{
    struct listing l = {0};
    enum rc rc = disk_list(w->env->disk, w->dir, note_name, &l, err);
    if (l.n > 0)
        qsort(l.v, l.n, sizeof(*l.v), compare_u64); /* seq is the first field */
    *out = l.v;
    *n = l.n;
    return rc;
}

char *etcd_segment_path(const struct etcd_wal *w, const struct etcd_segment *s)
{
    return mem_printf("%s/" NAME_FORMAT, w->dir, s->seq, s->index);
}

const struct etcd_segment *etcd_segment_at(const struct etcd_wal *w, uint64_t position)
{
    const struct etcd_segment *s = &w->segments[w->segment_n - 1];
    while (s->start > position)
        s--;
    return s;
}

static void close_reader(struct etcd_wal *w)
{
    file_close(w->read_file);
    w->read_file = NULL;
    buf_clear(&w->window);
}

static enum rc fill_window(struct etcd_wal *w, const struct etcd_segment *s, uint64_t offset,
                           uint64_t n, struct err *err)
{
    AUTO(mem_free_at) char *path = etcd_segment_path(w, s);
    uint64_t size = 0;
    enum rc rc =
        w->read_file ? RC_OK : disk_open(w->env->disk, path, DISK_READ, &w->read_file, err);
    if (rc == RC_OK)
        rc = file_size(w->read_file, &size);
    w->read_seq = s->seq;
    w->window_offset = offset;
    buf_clear(&w->window);
    size = min_u64(size, w->written - s->start); /* later bytes will change */
    n = min_u64(max_u64(n, WINDOW_BYTES), size - min_u64(size, offset));
    buf_reserve(&w->window, max_u64(n, 1));
    if (rc == RC_OK)
        rc = file_pread(w->read_file, w->window.p, n, offset, &w->window.n);
    if (rc != RC_OK)
        return err_set(err, rc, "cannot read %s: %s; check the device and the kernel log", path,
                       rc_text(rc));
    return RC_OK;
}

enum rc etcd_segment_read(struct etcd_wal *w, const struct etcd_segment *s, uint64_t offset,
                          uint64_t n, struct slice *out, struct err *err)
{
    enum rc rc = RC_OK;
    if (w->read_seq != s->seq)
        close_reader(w);
    if (offset < w->window_offset || offset + n > w->window_offset + w->window.n)
        rc = fill_window(w, s, offset, n, err);
    *out = slice_skip(buf_slice(&w->window), offset - w->window_offset);
    out->n = min_u64(out->n, n);
    return rc;
}

uint64_t etcd_wal_release(struct etcd_wal *w, uint64_t index)
{
    size_t first = w->segment_n - 1;
    while (first > 0 && w->segments[first].index > index)
        first--;
    w->segment_n -= first;
    memmove(w->segments, w->segments + first, w->segment_n * sizeof(*w->segments));
    uint64_t base = w->base;
    while (base < index && etcd_log_slot(w, base + 1)->position < w->segments[0].start)
        base++;
    etcd_log_trim(w, base, etcd_wal_term(w, base));
    close_reader(w);
    return w->segments[0].seq;
}

/* etcd does not start if a segment is missing between two others, so each deletion is synced. */
enum rc etcd_wal_purge(const struct etcd_wal *w, uint64_t seq, struct err *err)
{
    AUTO(mem_free_at) struct etcd_segment *v = NULL;
    size_t n = 0;
    enum rc rc = etcd_segments_list(w, &v, &n, err);
    for (size_t i = 0; rc == RC_OK && i < n && v[i].seq < seq; i++) {
        AUTO(mem_free_at) char *path = etcd_segment_path(w, &v[i]);
        rc = disk_unlink(w->env->disk, path, err);
        if (rc == RC_OK)
            rc = disk_sync_dir(w->env->disk, w->dir, err);
    }
    return rc;
}
