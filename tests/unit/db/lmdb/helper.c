#include "helper.h"

#include "db/lmdb/impl.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/mvcc/stored_row.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

static bool hit_once(struct faults *f, const char *point)
{
    struct one_fault *one = CONTAINER_OF(f, struct one_fault, faults);
    if (!one->point || !strstr(one->point, point))
        return false;
    if (one->skip > 0) {
        one->skip--;
        return false;
    }
    return one->times > 0 && one->times-- > 0;
}

void arm(struct place *p, const char *point, unsigned skip, unsigned times)
{
    p->fault.point = point;
    p->fault.skip = skip;
    p->fault.times = times;
}

static int setup_in(void **state, const char *parent)
{
    struct place *p = mem_zalloc(sizeof(*p));
    (void)snprintf(p->dir, sizeof(p->dir), "%s/moat-store-XXXXXX", parent);
    if (!mkdtemp(p->dir))
        return -1;
    (void)snprintf(p->path, sizeof(p->path), "%s/db", p->dir);
    p->fault.faults.hit = hit_once;
    p->opt = (struct store_options){.path = p->path,
                                    .room_bytes = 1u << 20,
                                    .cluster_id = CLUSTER,
                                    .member_id = MEMBER,
                                    .faults = &p->fault.faults};
    *state = p;
    return 0;
}

int place_setup(void **state)
{
    return setup_in(state, "/tmp");
}

int place_setup_in_memory(void **state)
{
    return setup_in(state, access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
}

int place_teardown(void **state)
{
    struct place *p = *state;
    place_close(p);
    static const char *const names[] = {"",          "-lock",          ".guard-lock", ".new",
                                        ".new-lock", ".new.guard-lock"}; /* a killed start's */
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        char path[96];
        (void)snprintf(path, sizeof(path), "%s%s", p->path, names[i]);
        (void)unlink(path);
    }
    int rc = rmdir(p->dir);
    free(p);
    return rc;
}

enum rc place_open(struct place *p)
{
    p->err = (struct err){0};
    return store_open(&p->opt, &p->s, &p->err);
}

void place_close(struct place *p)
{
    storage_close(p->s);
    p->s = NULL;
}

void place_reopen(struct place *p)
{
    place_close(p);
    assert_int_equal(place_open(p), RC_OK);
}

struct storage_op op_put(enum table t, const char *key, const char *value)
{
    return (struct storage_op){t, STORAGE_PUT, slice_str(key), slice_str(value)};
}

struct storage_op op_delete(enum table t, const char *key)
{
    return (struct storage_op){t, STORAGE_DELETE, slice_str(key), {0}};
}

struct storage_op op_append(enum table t, const char *key, const char *value)
{
    return (struct storage_op){t, STORAGE_APPEND, slice_str(key), slice_str(value)};
}

void put(struct place *p, const char *key, const char *value)
{
    struct storage_op op = op_put(TABLE_META, key, value);
    assert_int_equal(storage_commit(p->s, &op, 1), RC_OK);
    storage_refresh(p->s);
}

struct slice filled_key(unsigned i, uint8_t key[17])
{
    memset(key, 0, 17);
    store_u64_big(key, i);
    key[8] = '_';
    return slice_of(key, 17);
}

static enum rc change(struct place *p, unsigned first, unsigned n, struct storage_op like)
{
    struct storage_op *ops = mem_calloc(n, sizeof(*ops));
    uint8_t(*keys)[17] = mem_calloc(n, sizeof(*keys));
    for (unsigned i = 0; i < n; i++) {
        ops[i] = like;
        ops[i].key = filled_key(first + i, keys[i]);
    }
    enum rc rc = storage_commit(p->s, ops, n);
    storage_refresh(p->s);
    free(keys);
    free(ops);
    return rc;
}

enum rc fill(struct place *p, unsigned first, unsigned n, size_t size)
{
    uint8_t *value = mem_alloc(size);
    memset(value, 'v', size);
    enum rc rc =
        change(p, first, n,
               (struct storage_op){
                   .table = TABLE_KEY, .change = STORAGE_APPEND, .value = slice_of(value, size)});
    free(value);
    return rc;
}

enum rc unfill(struct place *p, unsigned first, unsigned n)
{
    return change(p, first, n, (struct storage_op){.table = TABLE_KEY, .change = STORAGE_DELETE});
}

void revision_row(unsigned i, size_t size, struct buf *out)
{
    buf_append_str(out, "\x0a\x01");
    buf_append_u8(out, (uint8_t)('a' + i * i % 23)); /* keys repeat at uneven distances */
    buf_append_str(out, "\x10\x01\x18");             /* create_revision, mod_revision */
    buf_append_varint(out, i);
    buf_append_str(out, "\x20\x01\x2a"); /* version, value */
    buf_append_varint(out, size);
    memset(buf_extend(out, size), 'v', size);
    buf_append_u32(out, crc32c(0, buf_slice(out)) ^ revision_hash((struct revision){i, 0}, false));
}

void fill_revisions(struct place *p, unsigned first, unsigned n, size_t size)
{
    struct storage_op *ops = mem_calloc(n, sizeof(*ops));
    uint8_t(*keys)[17] = mem_calloc(n, sizeof(*keys));
    struct buf *rows = mem_calloc(n, sizeof(*rows));
    for (unsigned i = 0; i < n; i++) {
        revision_row(first + i, size, &rows[i]);
        ops[i] = (struct storage_op){TABLE_KEY, STORAGE_APPEND, filled_key(first + i, keys[i]),
                                     buf_slice(&rows[i])};
    }
    assert_int_equal(storage_commit(p->s, ops, n), RC_OK);
    storage_refresh(p->s);
    for (unsigned i = 0; i < n; i++)
        buf_fini(&rows[i]);
    free(rows);
    free(keys);
    free(ops);
}

void raise_level(struct place *p)
{
    const struct storage_op op = {TABLE_META, STORAGE_PUT, SLICE_LIT("level"),
                                  SLICE_LIT("\5\0\0\0")};
    assert_int_equal(storage_commit(p->s, &op, 1), RC_OK);
}

static bool set_own(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool written = write(fd, text, strlen(text)) > 0;
    close(fd);
    return written;
}

/* Without these mappings, the user could not create files on a new mount. */
static bool enter_user_namespace(void)
{
    char users[32];
    char groups[32];
    (void)snprintf(users, sizeof(users), "0 %u 1", geteuid());
    (void)snprintf(groups, sizeof(groups), "0 %u 1", getegid());
    return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 && set_own("/proc/self/uid_map", users) &&
           set_own("/proc/self/setgroups", "deny") && set_own("/proc/self/gid_map", groups);
}

bool enter_mount_namespace(void)
{
    return (unshare(CLONE_NEWNS) == 0 || enter_user_namespace()) &&
           mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
}

void evict(struct place *p)
{
    struct statfs fs;
    assert_int_equal(statfs(p->dir, &fs), 0);
    if (fs.f_type == TMPFS_MAGIC)
        skip();
    int fd = open(p->path, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    store_trim_resident(p->s); /* mapped pages would stay */
    assert_int_equal(fsync(fd), 0);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    close(fd);
}

bool is_resident(const struct place *p, struct slice value)
{
    const struct store *s = (const void *)p->s;
    struct residency fresh = {0};
    bool resident = residency_has(&fresh, &s->map, value);
    residency_fini(&fresh);
    return resident;
}

void holds(struct place *p, enum table t, const char *key, const char *value)
{
    struct slice got;
    assert_int_equal(storage_get(p->s, t, slice_str(key), &got), RC_OK);
    assert_int_equal(got.n, strlen(value));
    assert_memory_equal(got.p, value, got.n);
}

void lacks(struct place *p, enum table t, const char *key)
{
    struct slice got;
    assert_int_equal(storage_get(p->s, t, slice_str(key), &got), RC_NOT_FOUND);
}

void says(const struct place *p, const char *part)
{
    if (!strstr(p->err.text, p->path) || !strstr(p->err.text, part))
        fail_msg("\"%s\" is not in: %s", part, p->err.text);
}

void write_file(const char *path, const void *bytes, size_t n)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, bytes, n), n);
    close(fd);
}

void poke_file(const char *path, uint64_t at, const void *bytes, size_t n)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, bytes, n, (off_t)at), n);
    close(fd);
}

uint64_t size_of_file(const char *path)
{
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    return (uint64_t)st.st_size;
}

size_t lmdb_page_bytes(void)
{
    size_t machine = (size_t)sysconf(_SC_PAGESIZE);
    return machine < DBFILE_PAGE_BYTES_MAX ? machine : DBFILE_PAGE_BYTES_MAX;
}

size_t scaled(size_t bytes)
{
    return bytes * (lmdb_page_bytes() / 4096);
}
