/* remote - on a machine without the CA, forwards a command to the CA service (the attendant), which
 * runs the command on the CA's machine. */
#include "cmd/pki/pki.h"

#include <stdio.h>
#include <unistd.h>

/* Return true if this machine has joined a cluster but has no CA directory, which means that the CA
 * is on another machine. `moat pki init` would not help in that case, because the cluster would not
 * trust the new CA. */
bool pki_ca_is_elsewhere(const struct pki *p)
{
    AUTO(profile_fini) struct profile client = {0};
    const struct flag_values *flags = &p->cli->flags;
    return !flag_given(flags, "dir") && !flag_given(flags, "ca-dir") && !p->found &&
           access(p->dir, F_OK) != 0 && profile_read(&client, NULL, NULL) == RC_OK;
}

enum rc pki_request(struct pki *p, const struct request *r, int stop_fd, struct request_answer *out)
{
    AUTO(profile_fini) struct profile client = {0};
    const struct connect_sources from = {.flags = &(struct flag_values){0}};
    bool connected = p->remote.calls.client;
    arena_fini(&p->remote.calls.arena);
    enum rc rc = profile_read(&client, NULL, &p->err);
    if (rc == RC_OK && !connected)
        rc = connect_prepare(&p->remote, &from, &connect_policy_no_variables, &p->err);
    if (rc == RC_OK && !connected)
        rc = connect_login(&p->remote, &p->err);
    p->remote.loop.stop_fd = stop_fd;
    return rc == RC_OK ? request_send(&p->remote, &client, *r, out, &p->err) : rc;
}

enum rc pki_forward(struct pki *p, enum request_action action, const char **output)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct request r = {action, .subject = p->cli->args.n > 0 ? p->cli->args.v[0] : NULL};
    struct request_answer answer = {0};
    for (size_t k = 0; k < p->cli->flags.n; k++) {
        const struct flag_value *v = &p->cli->flags.v[k];
        size_t i = 0;
        while (i < REQUEST_OPTIONS && strcmp(request_options[i], v->flag->name) != 0)
            i++;
        if (v->changed && i == REQUEST_OPTIONS)
            return err_set(&p->err, RC_INVALID,
                           "--%s works only on the CA's machine: leave the flag out",
                           v->flag->name);
        if (v->changed)
            texts_add(&r.options[i], &arena, flag_value_text(v, &arena));
    }
    enum rc rc = pki_request(p, &r, -1, &answer);
    if (rc != RC_OK)
        return rc;
    fputs(answer.out, stdout);
    fflush(stdout);
    fputs(answer.err, stderr);
    p->exit_status = (int)answer.status;
    if (output)
        *output = arena_printf(&p->remote.calls.arena, "%s%s", answer.out, answer.err);
    return RC_OK;
}
