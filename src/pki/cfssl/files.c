/* files - cfssljson, which writes the JSON output of cfssl or of its server to files. */
#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "pki/cfssl/cfssl.h"
#include "pki/cfssl/doc.h"

#include <stdio.h>
#include <time.h>

static const struct output {
    const char *names[2];
    const char *ending;
    enum atomic_file_kind kind;
    bool binary;
} files[] = {
    {{"cert", "certificate"}, ".pem", ATOMIC_FILE_PUBLIC},
    {{"key", "private_key"}, "-key.pem", ATOMIC_FILE_SECRET},
    {{"encrypted_key"}, "-key.enc", ATOMIC_FILE_SECRET},
    {{"csr", "certificate_request"}, ".csr", ATOMIC_FILE_PUBLIC},
    {{"ocspResponse"}, "-response.der", ATOMIC_FILE_PUBLIC, true},
};

/* Find the JSON object that holds the PEM texts: the whole input with -bare, otherwise the "result"
 * field of a server response. */
static enum rc find_result(struct cfssl *c, const struct doc *t, const struct node **out)
{
    bool success = false;
    struct buf why = {0};
    *out = t->root;
    if (flag_bool(c->flags, "bare"))
        return RC_OK;
    enum rc rc = doc_bool(c, t, t->root, "success", &success);
    *out = doc_member(t->root, "result");
    if (rc != RC_OK || success)
        return rc;
    const struct node *errors = doc_member(t->root, "errors");
    for (const struct node *n = errors ? errors->first : NULL; n && rc == RC_OK; n = n->next) {
        const char *text = "";
        rc = doc_string(c, t, n, "message", &text);
        buf_printf(&why, "\n\t%s", text);
    }
    if (doc_member(t->root, "cert") || doc_member(t->root, "csr"))
        doc_help(c, t, t->root,
                 "the input is the output of a cfssl command, not a server response: add -bare");
    fprintf(stderr, "Request failed:%.*s\n", (int)why.n, (const char *)why.p);
    buf_fini(&why);
    return RC_INVALID;
}

static enum rc write_output(struct cfssl *c, const char *base, const struct output *file,
                            const char *text, struct atomic_file_set *out)
{
    struct buf bytes = {0};
    struct err err = {0};
    enum rc rc = RC_OK;
    if (flag_bool(c->flags, "stdout")) {
        printf("%s\n", text);
        return RC_OK;
    }
    AUTO(mem_free_at) char *path = mem_printf("%s%s", base, file->ending);
    if (!file->binary)
        buf_append_str(&bytes, text);
    else if (base64_decode(slice_str(text), &bytes) != RC_OK)
        rc = cfssl_fail(c, CFSSL_PLAIN, "Failed to parse %s: invalid base64", file->names[0]);
    if (rc == RC_OK && atomic_file_set_add(out, path, buf_slice(&bytes), file->kind, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_PLAIN, "%s", err.text);
    secret_buf_fini(&bytes);
    return rc;
}

/* Write the "bundle" field, which has two forms. From `cfssl bundle` it is a string, which goes to
 * the -bundle.pem file. From a server that was asked to sign and bundle, it is an object with the
 * chain and the root. Both then go to -bundle.pem, and the root also goes to -root.pem. */
static enum rc put_bundle(struct cfssl *c, const struct doc *t, const char *base,
                          const struct node *result, struct atomic_file_set *out)
{
    static const struct output chain_file = {{"bundle"}, "-bundle.pem", ATOMIC_FILE_PUBLIC};
    static const struct output root_file = {{"root"}, "-root.pem", ATOMIC_FILE_PUBLIC};
    const struct node *inner = doc_member(result, "result");
    const struct node *bundle = doc_member(inner ? inner : result, "bundle");
    const char *chain = "";
    const char *root = "";
    if (!bundle || bundle->kind != NODE_OBJECT) {
        enum rc rc = doc_string(c, t, result, "bundle", &chain);
        return rc == RC_OK && *chain ? write_output(c, base, &chain_file, chain, out) : rc;
    }
    enum rc rc = doc_string(c, t, bundle, "bundle", &chain);
    if (rc == RC_OK)
        rc = doc_string(c, t, bundle, "root", &root);
    if (rc == RC_OK && (!*chain || !*root))
        return cfssl_fail(c, CFSSL_PLAIN, "%s parsing failed!", *chain ? "root" : "inner bundle");
    AUTO(mem_free_at) char *both = mem_printf("%s\n%s", chain, root);
    if (rc == RC_OK)
        rc = write_output(c, base, &chain_file, both, out);
    return rc == RC_OK ? write_output(c, base, &root_file, root, out) : rc;
}

static enum rc write_files(struct cfssl *c, const struct doc *t, const char *base)
{
    const struct node *result = NULL;
    struct atomic_file_set written = {0};
    struct err err = {0};
    enum rc rc = find_result(c, t, &result);
    for (size_t i = 0; i < ARRAY_LEN(files) && rc == RC_OK; i++) {
        const char *text = "";
        rc = doc_string(c, t, result, files[i].names[0], &text);
        if (rc == RC_OK && !*text && files[i].names[1])
            rc = doc_string(c, t, result, files[i].names[1], &text);
        if (rc == RC_OK && *text)
            rc = write_output(c, base, &files[i], text, &written);
    }
    if (rc == RC_OK)
        rc = put_bundle(c, t, base, result, &written);
    if (rc == RC_OK && atomic_file_set_commit(&written, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_PLAIN, "%s", err.text);
    atomic_file_set_fini(&written);
    return rc;
}

static const struct flag flags[] = {
    {"bare", FLAG_BOOL, NULL, "the input is cfssl command output, not a server response"},
    {"f", FLAG_STRING, "-", "file to read, - for standard input"},
    {"stdout", FLAG_BOOL, NULL, "print to standard output instead of writing files"},
    {"version", FLAG_BOOL, NULL, "print the version"},
};

const struct program cfssljson_program = {
    .about = "Writes cfssl's output to NAME.pem, NAME-key.pem and NAME.csr. NAME defaults to cert.",
    .args = "[NAME]",
    .flags = flags,
    .flags_n = ARRAY_LEN(flags),
    .one_dash = true,
};

int cfssljson_main(const char *name, int argc, char **argv)
{
    struct cli cli = {.program = &cfssljson_program, .name = name};
    struct cfssl c = {.cli = &cli, .flags = &cli.flags, .now_s = time(NULL)};
    struct doc t = {0};
    int status = 0;
    if (!cli_open(&cli, argc, argv, &status))
        return cli_close(&cli, status);
    if (flag_bool(c.flags, "version")) {
        puts(CFSSL_VERSION_TEXT);
    } else {
        enum rc rc =
            doc_read(&c, flag_string(c.flags, "f"), CFSSL_PLAIN, "Failed to parse input: ", &t);
        if (rc == RC_OK)
            rc = doc_expect(&c, &t, t.root, "the input", NODE_OBJECT);
        if (rc == RC_OK)
            rc = write_files(&c, &t, cli.args.n > 0 ? cli.args.v[0] : "cert");
        if (rc != RC_OK)
            status = cfssl_report(&c);
        doc_fini(&t);
    }
    return cli_close(&cli, status);
}
