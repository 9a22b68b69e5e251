/* hub_audit - the commands `moat hub audit verify` and `moat hub audit show`
 * (docs/internals/formats/audit.md). */
#include "cmd/ssh/hub.h"
#include "core/base/mem.h"
#include "ssh/hub/audit.h"

#include <errno.h>
#include <stdio.h>

static int read_log(const struct cli *cli, bool shows)
{
    AUTO(hub_options_fini) struct hub_options opt = hub_options_of(cli);
    AUTO(mem_free_at) char *usual = mem_printf("%s/" AUDIT_FILE, opt.state_dir);
    struct audit_reading r = {.path = cli->args.n > 0 ? cli->args.v[0] : usual,
                              .shown = shows ? stdout : NULL,
                              .complaints = stderr};
    FILE *file = fopen(r.path, "re");
    bool readable = file && audit_read(&r, file);
    if (!readable)
        fprintf(
            stderr,
            "cannot read %s: %s; give the path of the audit log, or the hub's -f or --state-dir\n",
            r.path, strerrordesc_np(errno));
    if (file)
        fclose(file);
    if (!readable || r.damaged > 0)
        return 1;
    if (!shows)
        printf("ok: %s has %zu intact line%s%s%s\n", r.path, r.lines, r.lines == 1 ? "" : "s",
               r.lines > 0 ? "; the last hash is " : "", r.hash);
    return 0;
}

int moat_hub_audit_verify(struct cli *cli)
{
    return read_log(cli, false);
}

int moat_hub_audit_show(struct cli *cli)
{
    return read_log(cli, true);
}
