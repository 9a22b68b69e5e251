#include "cmd/common/complete.h"

#include "cmd/common/cmd.h"
#include "cmd/ctl/ctl.h"
#include "cmd/ctl2/ctl2.h"
#include "core/base/must.h"
#include "etcd/conf/table.h"
#include "pki/cfssl/cfssl.h"
#include "pki/etcdca/etcdca.h"

/* Add the server flags that have an effect. The other flags are accepted only for compatibility
 * with old command lines, so they are not offered. */
static void add_server(struct completion *out)
{
    completion_path(out, "server", "");
    for (size_t i = 0; i < conf_flag_count; i++)
        if (conf_flags[i].state == CONF_WORKS || conf_flags[i].state == CONF_COMMAND)
            completion_flag(out, conf_flags[i].name, conf_flags[i].help);
}

void complete_script(const char *shell, struct buf *out)
{
    struct completion all = {0};
    completion_program(&all, "", &moat_program);
    add_server(&all);
    completion_program(&all, "cfssl", &cfssl_program);
    completion_program(&all, "cfssljson", &cfssljson_program);
    completion_program(&all, "ctl", &ctl_program);
    completion_program(&all, "ctl", &ctl2_program);
    completion_program(&all, "etcd-ca", &etcdca_program);
    completion_program(&all, "etcdutl", &etcdutl_program);
    /* moat_names lists the names that moat can be invoked as. Leave out the last one, ssh, so that
     * the shell keeps OpenSSH's completion, which knows the user's hosts. */
    must(completion_script(&all, shell, moat_names, moat_names_n - 1, out));
    completion_fini(&all);
}
