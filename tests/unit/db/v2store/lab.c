#include "lab.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

struct v2_store *lab_new_store(void)
{
    struct rng rng;
    rng_seed(&rng, 7);
    return v2_store_new(&rng);
}

int lab_setup(void **state)
{
    struct lab *l = mem_zalloc(sizeof(*l));
    l->store = lab_new_store();
    *state = l;
    return 0;
}

int lab_teardown(void **state)
{
    struct lab *l = *state;
    v2_store_free(l->store);
    buf_fini(&l->json);
    free(l);
    return 0;
}

const char *lab_text(struct lab *l)
{
    assert_true(l->json.n > 0 && l->json.p[l->json.n - 1] == '\n');
    l->json.p[l->json.n - 1] = 0;
    for (size_t i = 0; i < l->json.n; i++)
        l->json.p[i] = l->json.p[i] == '"' ? '\'' : l->json.p[i];
    buf_clear(&l->json);
    return (const char *)l->json.p;
}

const char *lab_write(struct lab *l, struct v2_request r)
{
    AUTO(buf_fini) struct buf entry = {0};
    r.now_ns = NOON;
    assert_int_equal(v2_request_encode(&r, &entry), RC_OK);
    assert_int_equal(v2_request_decode(buf_slice(&entry), &r), RC_OK);
    v2_apply(l->store, &r, &l->outcome, &l->json);
    return lab_text(l);
}

const char *lab_set(struct lab *l, const char *path, const char *value)
{
    return WRITE(l, path, .value = S(value));
}

void lab_fill(struct lab *l, const char *dir, unsigned nodes)
{
    for (unsigned i = 0; i < nodes; i++) {
        char path[64];
        snprintf(path, sizeof(path), "%s/%08x", dir, i * 2654435761u);
        lab_set(l, path, "");
    }
}

const char *lab_get(struct lab *l, const char *path, bool recursive)
{
    v2_get(l->store, &(struct v2_query){.path = S(path), .recursive = recursive, .now_ns = NOON},
           &l->outcome, &l->json);
    return lab_text(l);
}

void lab_expire(struct lab *l, int64_t now_ns)
{
    v2_apply(l->store, &(struct v2_request){.method = V2_EXPIRE, .now_ns = now_ns}, &l->outcome,
             &l->json);
    assert_int_equal(l->json.n, 0);
}
