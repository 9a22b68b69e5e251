/* fuzz: access/graph */
/* Any bytes as a public key, an address, and an access file with SSH entries. No text of the file
 * may add an option or a line to authorized_keys, or an element to the picture. */
#include "access/graph/picture.h"
#include "access/rights/proof.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "ssh/config/public_key.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_file(struct access_file *file)
{
    for (enum access_ssh_server server = 0; server <= ACCESS_SSH_SSHD; server++) {
        AUTO(buf_fini) struct buf svg = {0};
        struct access_ssh_rights *r = NULL;
        struct access_proof proof;
        struct err err = {0};
        if (access_ssh_load(file, server, &r, &err) != RC_OK) {
            must(!strstr(err.text, "bad key options"));
            return;
        }
        const struct access_claims claims = {&file->model, file->tests, file->tests_n,
                                             access_ssh_decider(r)};
        if (access_prove(&claims, &file->arena, &proof, &err) != RC_OK)
            must(err.text[0]);
        AUTO(access_graph_fini) struct access_graph g = access_graph_of(&file->model, r, false);
        access_picture(&g, &svg);
        must(!memmem(svg.p, svg.n, "<sc", 3));
        access_ssh_free(r);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(access_file_fini) struct access_file file = {0};
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf blob = {0};
    struct slice text = slice_of(data, size);
    struct access_address p;
    struct ssh_key key;
    if (sshconf_public_key_parse(text, &blob, NULL) == RC_OK)
        must(ssh_key_parse(buf_slice(&blob), &key, NULL) == RC_OK);
    if (access_address_parse(&arena, text, ACCESS_REACH, &p, NULL) == RC_OK)
        must(!strpbrk(p.text, "\"'\\, ") && !text_hidden(slice_str(p.text)));
    if (access_file_parse("/nonexistent/access.yaml", text, &file, &(struct err){0}) == RC_OK)
        try_file(&file);
    return 0;
}
