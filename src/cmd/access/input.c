#include "cmd/access/input.h"

#include "cmd/access/access.h"
#include "core/base/text.h"

const char access_about[] =
    "Manages access with one YAML file, which lists users, their keys, limits and SSH tunnels,\n"
    "and tests of these rights. To start from an existing cluster, run:\n\n"
    "  moat access export > access.yaml\n\n"
    "See moat-access(1) for the commands, and moat-access.yaml(5) for the file.";

static void print_warnings(const char *const *warnings, size_t n)
{
    for (size_t i = 0; i < n; i++)
        fprintf(stderr, "%s\n", warnings[i]);
}

bool access_input_open(struct access_input *in, const char *path)
{
    return access_input_open_for_sshd(in, path, NULL);
}

bool access_input_open_for_sshd(struct access_input *in, const char *path,
                                struct access_ssh_rights **sshd)
{
    struct err err = {0};
    size_t n;
    *in = (struct access_input){0};
    if (access_file_read(path, &in->file, &err) != RC_OK ||
        access_ssh_load(&in->file, ACCESS_SSH_HUB, &in->ssh, &err) != RC_OK ||
        (sshd && access_ssh_load(&in->file, ACCESS_SSH_SSHD, sshd, &err) != RC_OK)) {
        cli_fail(2, "%s", err.text);
        return false;
    }
    const char *const *warnings = access_ssh_warnings(sshd ? *sshd : in->ssh, &n);
    print_warnings(in->file.warnings, in->file.warnings_n);
    print_warnings(warnings, n);
    in->claims = (struct access_claims){&in->file.model, in->file.tests, in->file.tests_n,
                                        access_ssh_decider(in->ssh)};
    return true;
}

void access_input_close(struct access_input *in)
{
    access_ssh_free(in->ssh);
    access_file_fini(&in->file);
    *in = (struct access_input){0};
}

int access_input_prove(struct access_input *in)
{
    struct err err = {0};
    if (access_prove(&in->claims, &in->file.arena, &in->proof, &err) != RC_OK)
        return cli_fail(2, "%s:%u: %s", in->file.path, in->proof.undecided->line, err.text);
    return in->proof.failed > 0;
}

void access_input_print_failures(const struct access_input *in, FILE *to)
{
    char path[ERR_TEXT_MAX];
    text_show(slice_str(in->file.path), path, sizeof(path));
    for (size_t i = 0; i < in->proof.failures_n; i++)
        fprintf(to, "%s:%u: %s\n", path, in->proof.failures[i].test->line,
                in->proof.failures[i].text);
}
