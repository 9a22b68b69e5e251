/* fuzz: server/audit */
/* Any bytes as a server's audit log: resumed, read, and compared with the first half of itself. A
 * record that is encoded and decoded again keeps its text. */
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "server/audit/compare.h"
#include "server/audit/tail.h"

#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The empty first line keeps the input from being taken for a compressed file. */
static int add_file(struct slice content, bool as_is, struct audit_names *names)
{
    int fd = memfd_create("audit", MFD_CLOEXEC);
    must(fd >= 0 && fd_write_all(fd, slice_str(as_is ? "" : "\n")) == RC_OK &&
         fd_write_all(fd, content) == RC_OK);
    AUTO(mem_free_at) char *path = mem_printf("/proc/self/fd/%d", fd);
    audit_names_add(names, path);
    return fd;
}

static void encode_twice(const struct audit_record *r)
{
    AUTO(buf_fini) struct buf first = {0};
    AUTO(buf_fini) struct buf second = {0};
    AUTO(arena_fini) struct arena arena = {0};
    struct audit_record again;
    audit_record_encode(r, &first);
    must(audit_record_decode(buf_slice(&first), &arena, &again) == RC_OK);
    audit_record_encode(&again, &second);
    must(slice_eq(buf_slice(&first), buf_slice(&second)));
}

static void read_and_resume(struct slice content)
{
    AUTO(audit_reader_fini) struct audit_reader reader = {0};
    AUTO(audit_names_fini) struct audit_names unused = {0};
    struct audit_record r;
    struct audit_tail tail;
    int fds[] = {add_file(content, false, &reader.files), add_file(content, true, &unused)};
    while (audit_reader_next(&reader, &r, NULL) == RC_OK)
        encode_twice(&r);
    if (audit_tail_read(fds[1], NULL, &tail) == RC_OK) {
        const struct audit_checkpoint known = {.end = tail.end};
        must(tail.end.size + tail.torn_bytes == content.n);
        must(audit_tail_read(fds[1], &known, &tail) == RC_OK);
    }
    close(fds[0]);
    close(fds[1]);
}

static void on_difference(void *arg, const struct audit_comparison *c, struct audit_position at)
{
    (void)arg;
    (void)at;
    must(c->sides[0].has || c->sides[1].has);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct audit_side sides[] = {{.name = "whole"}, {.name = "half"}};
    struct audit_comparison c = {.sides = sides, .n = 2, .on_difference = on_difference};
    struct err err = {0};
    int fds[] = {add_file(slice_of(data, size), false, &sides[0].files),
                 add_file(slice_of(data, size / 2), false, &sides[1].files)};
    read_and_resume(slice_of(data, size));
    must((audit_compare(&c, &err) == RC_OK) == !err.text[0]);
    for (size_t i = 0; i < c.n; i++) {
        audit_side_fini(&sides[i]);
        close(fds[i]);
    }
    return 0;
}
