#include "bucket.h"

#include "backup/catalog/verify.h"
#include "backup/format/log.h"
#include "backup/seal/stream.h"
#include "core/base/mem.h"

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

int bucket_set_up(void **state)
{
    struct bucket *b = mem_zalloc(sizeof(*b));
    const struct backup_store_options opt = {.url = b->dir};
    *state = b;
    /* Each deletion syncs its directory, which is slow on a disk. */
    snprintf(b->dir, sizeof(b->dir), "%s/moat-bucket-XXXXXX",
             access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    backup_keys_generate(&b->keys);
    backup_keys_generate(&b->forger);
    b->signer = &b->keys;
    bucket_timeline(b, 1, BACKUP_CAUSE_FIRST);
    return mkdtemp(b->dir) && backup_store_open(&opt, &b->store, NULL) == RC_OK ? 0 : -1;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

int bucket_tear_down(void **state)
{
    struct bucket *b = *state;
    int result = nftw(b->dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    backup_catalog_free(b->catalog);
    backup_store_close(b->store);
    free(b);
    return result;
}

void bucket_timeline(struct bucket *b, unsigned number, enum backup_cause cause)
{
    b->meta = (struct backup_name){0};
    b->origin = (struct backup_origin){.cause = cause};
    memcpy(b->origin.timeline, b->timeline, sizeof(b->timeline));
    backup_timeline_id(BUCKET_AT(0), (uint16_t)number, b->timeline);
}

static char *path_of(const struct bucket *b, struct backup_name name)
{
    char text[BACKUP_NAME_MAX];
    return mem_printf("%s/%s", b->dir, backup_name_text(&name, text));
}

void bucket_write(struct bucket *b, const char *name, struct slice bytes)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", b->dir, name);
    for (char *slash = path + strlen(b->dir); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(path, 0700);
        *slash = '/';
    }
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, bytes.p, bytes.n), bytes.n);
    close(fd);
}

static struct backup_header header_of(const struct bucket *b, enum backup_kind kind,
                                      int64_t revision, int64_t time_ms)
{
    struct backup_header h = {
        .name = {kind, .last = revision, .time_ms = time_ms + b->delay_ms, .run = b->run},
        .meta = b->meta,
        .at.revision = revision,
        .complete_ms = time_ms,
        .base.origin = b->origin,
        .drill.passed = true,
    };
    memcpy(h.name.timeline, b->timeline, sizeof(b->timeline));
    return h;
}

static struct backup_name store(struct bucket *b, const struct backup_header *h, struct slice body)
{
    AUTO(buf_fini) struct buf object = {0};
    char name[BACKUP_NAME_MAX];
    backup_object_sign(h, body, b->signer, &object);
    bucket_write(b, backup_name_text(&h->name, name), buf_slice(&object));
    return h->name;
}

struct backup_name bucket_base(struct bucket *b, int64_t revision, int64_t compact_revision)
{
    AUTO(backup_manifest_fini)
    struct backup_manifest m = {.header =
                                    header_of(b, BACKUP_MANIFEST, revision, BUCKET_AT(revision))};
    AUTO(buf_fini) struct buf object = {0};
    char name[BACKUP_NAME_MAX];
    m.header.base.compact_revision = compact_revision;
    for (uint32_t i = 0; i < BUCKET_PARTS; i++) {
        backup_manifest_add(&m, SLICE_LIT("a part"));
        bucket_write(b, backup_manifest_part_name(&m, i, name), SLICE_LIT("a part"));
    }
    backup_manifest_sign(&m, b->signer, &object);
    bucket_write(b, backup_name_text(&m.header.name, name), buf_slice(&object));
    return m.header.name;
}

struct backup_name bucket_log(struct bucket *b, int64_t first, int64_t last)
{
    AUTO(backup_log_builder_fini) struct backup_log_builder builder;
    AUTO(buf_fini) struct buf body = {0};
    struct backup_header h = header_of(b, BACKUP_LOG, last, BUCKET_AT(last));
    backup_log_builder_init(&builder, b->keys.digest_key, &(struct backup_position){first - 1});
    for (int64_t revision = first; revision <= last; revision++) {
        backup_log_begin_revision(&builder, BUCKET_AT(revision) + b->delay_ms);
        backup_log_add_event(&builder, &(struct backup_event){.key = SLICE_LIT("k")});
        backup_log_end_revision(&builder);
    }
    backup_log_end_object(&builder, &h);
    h.log.following_ms = b->delay_ms == 0 ? BUCKET_AT(0) : 0;
    seal_bytes(&b->keys, buf_slice(&builder.records), &body);
    return store(b, &h, buf_slice(&body));
}

struct backup_name bucket_add(struct bucket *b, enum backup_kind kind, int64_t revision,
                              int64_t time_ms)
{
    struct backup_header h = header_of(b, kind, revision, time_ms);
    if (kind == BACKUP_META)
        b->meta = h.name;
    return store(b, &h, (struct slice){0});
}

void bucket_damage(struct bucket *b, struct backup_name name, enum bucket_damage damage)
{
    AUTO(mem_free_at) char *path = path_of(b, name);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    off_t last = lseek(fd, -1, SEEK_END);
    uint8_t byte = 0;
    assert_int_equal(pread(fd, &byte, 1, last), 1);
    byte ^= 1;
    if (damage == BUCKET_ALTER)
        assert_int_equal(pwrite(fd, &byte, 1, last), 1);
    else
        assert_int_equal(damage == BUCKET_DELETE ? unlink(path) : ftruncate(fd, last), 0);
    close(fd);
}

bool bucket_has(const struct bucket *b, struct backup_name name)
{
    AUTO(mem_free_at) char *path = path_of(b, name);
    return access(path, F_OK) == 0;
}

struct backup_catalog *bucket_list(struct bucket *b)
{
    const struct backup_catalog_options opt = {.store = b->store, .keys = &b->keys};
    backup_catalog_free(b->catalog);
    b->catalog = NULL;
    assert_int_equal(backup_catalog_load(&opt, &b->catalog, NULL), RC_OK);
    return b->catalog;
}

enum rc bucket_restore(struct bucket *b, struct backup_request request, struct backup_plan *out,
                       struct err *err)
{
    struct backup_catalog *c = b->catalog;
    struct backup_target target;
    enum rc rc = backup_target_find(c, &request, &target, err);
    while (rc == RC_OK) {
        backup_plan_fini(out);
        rc = backup_plan_make(c, &target, out, err);
        if (rc != RC_OK)
            break;
        uint64_t rejected = c->problems_n + c->vanished;
        assert_int_equal(backup_verify_entries(c, &out->base, 1, NULL), RC_OK);
        for (size_t i = 0; i < out->logs_n; i++)
            assert_int_equal(backup_verify_entries(c, &out->logs[i], 1, NULL), RC_OK);
        if (c->problems_n + c->vanished == rejected)
            break;
    }
    return rc;
}
