#include "pki/trust/install.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"

#include <unistd.h>

static enum rc write_files(const char *dir, const struct trust_bundle *b, bool cas, struct err *err)
{
    const char *const files[][2] = {
        {"ca.pem", b->ca}, {"members.pem", b->members}, {"servers.pem", b->servers}};
    AUTO(mem_free_at) char *pin = mem_printf("%s/" TRUST_FILE, dir);
    enum rc rc = RC_OK;
    for (size_t i = 0; cas && i < ARRAY_LEN(files) && rc == RC_OK; i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, files[i][0]);
        rc = atomic_file_write(path, slice_str(files[i][1]), ATOMIC_FILE_PUBLIC, err);
    }
    return rc == RC_OK ? atomic_file_write(pin, slice_str(b->pem), ATOMIC_FILE_PUBLIC, err) : rc;
}

static enum rc check(const char *dir, const struct trust_bundle *next, bool *new_cas,
                     struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf cas = {0};
    struct trust_bundle pin;
    enum rc rc = trust_read(dir, &arena, &pin, err);
    if (rc == RC_OK && !pin.pem)
        rc = atomic_file_read(arena_printf(&arena, "%s/ca.pem", dir), &cas, err);
    *new_cas = next->number > pin.number;
    return rc == RC_OK ? trust_check_next(&pin, buf_slice(&cas), next, err) : rc;
}

static enum rc install(const char *dir, const struct trust_bundle *b, bool approved,
                       struct err *err)
{
    bool new_cas = true;
    AUTO(fd_close_at) int lock = -1;
    enum rc rc = lock_take_dir(dir, LOCK_TURN_MS, &lock, err);
    if (rc == RC_OK && !approved)
        rc = check(dir, b, &new_cas, err);
    return rc == RC_OK ? write_files(dir, b, new_cas, err) : rc;
}

enum rc trust_install(const char *dir, const struct trust_bundle *b, struct err *err)
{
    return install(dir, b, true, err);
}

enum rc trust_check_member(const char *dir, const struct trust_bundle *next, struct err *err)
{
    return check(dir, next, &(bool){false}, err);
}

enum rc trust_follow(const char *dir, const struct trust_bundle *next, struct err *err)
{
    return install(dir, next, false, err);
}
