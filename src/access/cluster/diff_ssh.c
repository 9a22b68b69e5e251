#include "access/cluster/diff_ssh.h"

#include "access/rights/key_text.h"
#include "access/ssh/rights.h"

#include <stdlib.h>

/* The rights of one file, each in the form of a change. */
static void add_right(struct access_diff *list, struct slice user, const char *right,
                      struct slice address, struct slice account, struct slice key)
{
    AUTO(buf_fini) struct buf text = {0};
    if (address.n > 0) {
        key_text_word(&text, address);
        buf_append_str(&text, " with ");
    }
    buf_append_str(&text, "the key ");
    key_text_word(&text, key);
    buf_append_str(&text, " in the account ");
    key_text_word(&text, account);
    access_diff_add(list,
                    (struct access_change){.user = user,
                                           .right = right,
                                           .what = arena_string(list->arena, buf_slice(&text))});
}

static void list_as_written(struct access_diff *list, const struct access_user *u)
{
    for (size_t i = 0; i < u->ssh_n; i++) {
        const struct access_ssh *s = &u->ssh[i];
        add_right(list, u->name, "ssh", (struct slice){0}, s->account.text, s->key.text);
        for (size_t k = 0; k < s->reach_n; k++)
            add_right(list, u->name, "reach", s->reach[k].text, s->account.text, s->key.text);
        for (size_t k = 0; k < s->listen_n; k++)
            add_right(list, u->name, "listen", s->listen[k].text, s->account.text, s->key.text);
    }
}

static void list_key(struct access_diff *list, const struct access_ssh_key *key)
{
    const struct slice account = slice_str(key->account);
    const struct slice fingerprint = slice_str(key->fingerprint);
    add_right(list, key->user->name, "ssh", (struct slice){0}, account, fingerprint);
    for (enum access_forward f = 0; f < ACCESS_FORWARD_COUNT; f++)
        for (size_t i = 0; i < key->listed[f].n; i++)
            add_right(list, key->user->name, access_forward_name(f),
                      slice_str(key->listed[f].v[i].text), account, fingerprint);
}

static int compare_rights(const void *a, const void *b)
{
    const struct access_change *x = a;
    const struct access_change *y = b;
    int order = slice_cmp(x->user, y->user);
    order = order ? order : strcmp(y->right, x->right); /* "ssh" comes first */
    return order ? order : strcmp(x->what, y->what);
}

/* `loaded` is NULL if keys are compared as they are written. */
static struct access_diff list_rights(struct arena *a, const struct access_model *m,
                                      const struct access_ssh_rights *loaded)
{
    struct access_diff list = {.arena = a};
    size_t keys_n = 0;
    const struct access_ssh_key *keys = loaded ? access_ssh_keys(loaded, &keys_n) : NULL;
    for (size_t i = 0; i < keys_n; i++)
        list_key(&list, &keys[i]);
    for (size_t i = 0; !loaded && i < m->users_n; i++)
        list_as_written(&list, &m->users[i]);
    if (list.n > 0)
        qsort(list.v, list.n, sizeof(*list.v), compare_rights);
    return list;
}

static void add_surplus(struct access_diff *d, const struct access_diff *more,
                        const struct access_diff *less, bool gain)
{
    for (size_t i = 0; i < more->n; i++) {
        struct access_change change = more->v[i];
        change.gain = gain;
        if ((i == 0 || compare_rights(&change, &more->v[i - 1]) != 0) &&
            (less->n == 0 || !bsearch(&change, less->v, less->n, sizeof(change), compare_rights)))
            access_diff_add(d, change);
    }
}

/* The reader has limited the depth. The order of a mapping's keys is ignored. */
static bool is_same_node(const struct yml_node *x, const struct yml_node *y)
{
    if (!x || !y)
        return x == y;
    bool same = x->kind == y->kind && x->n == y->n && slice_eq(x->text, y->text);
    for (size_t i = 0; same && i < x->n; i++) {
        size_t k = x->kind == YML_MAPPING ? 0 : i;
        while (x->kind == YML_MAPPING && k < y->n && !is_same_node(x->keys[i], y->keys[k]))
            k++;
        same = k < y->n && is_same_node(x->values[i], y->values[k]);
    }
    return same;
}

void access_diff_ssh(struct access_diff *d, const struct access_file *before,
                     const struct access_file *after, struct err *inexact)
{
    struct access_ssh_rights *from = NULL;
    struct access_ssh_rights *to = NULL;
    bool loaded = access_ssh_load(before, ACCESS_SSH_HUB, &from, inexact) == RC_OK &&
                  access_ssh_load(after, ACCESS_SSH_HUB, &to, inexact) == RC_OK;
    const struct access_diff old = list_rights(d->arena, &before->model, loaded ? from : NULL);
    const struct access_diff now = list_rights(d->arena, &after->model, loaded ? to : NULL);
    add_surplus(d, &now, &old, true);
    add_surplus(d, &old, &now, false);
    if (!is_same_node(before->hub, after->hub))
        access_diff_add(d, (struct access_change){.gain = true,
                                                  .right = "hub",
                                                  .what = "the section has changed",
                                                  .note = "this can allow more; review it"});
    access_ssh_free(from);
    access_ssh_free(to);
}
