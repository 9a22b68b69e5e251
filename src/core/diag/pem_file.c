#include "core/diag/pem_file.h"

#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/crypto/key_memory.h"
#include "core/crypto/system.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- Storing decoded objects ---- */

/* The take_ functions take ownership of the object, and return false if it is NULL. */
static bool take_cert(struct pem_file *f, X509 *x)
{
    must(!x || sk_X509_push(f->certs, x) > 0);
    return x;
}

static bool take_crl(struct pem_file *f, X509_CRL *crl)
{
    must(!crl || sk_X509_CRL_push(f->crls, crl) > 0);
    return crl;
}

static bool take_key(struct pem_file *f, EVP_PKEY *pkey)
{
    bool decoded = pkey;
    if (f->key)
        EVP_PKEY_free(pkey);
    else
        f->key = pkey;
    return decoded;
}

/* ---- PEM ---- */

static enum file_kind kind_of(const struct pem_text_block *b)
{
    static const struct {
        const char *end;
        enum file_kind kind;
    } labels[] = {
        {"CERTIFICATE", FILE_CERTIFICATE},
        {"OPENSSH PRIVATE KEY", FILE_SSH_KEY},
        {"PRIVATE KEY", FILE_KEY},
        {"X509 CRL", FILE_CRL},
        {"CERTIFICATE REQUEST", FILE_REQUEST},
        {"PUBLIC KEY", FILE_PUBLIC_KEY},
        {"PKCS7", FILE_PKCS7},
    };
    for (size_t i = 0; i < ARRAY_LEN(labels); i++)
        if (pem_text_label_ends(b, labels[i].end))
            return labels[i].kind;
    return FILE_OTHER; /* for example, EC PARAMETERS */
}

/* Count, decode and store a block. Returns false if the block cannot be decoded. */
static bool take_block(struct pem_file *f, const struct pem_text_block *b)
{
    enum file_kind kind = kind_of(b);
    f->count[kind]++;
    if (kind == FILE_CERTIFICATE)
        return take_cert(f, pem_text_certificate(b));
    if (kind == FILE_CRL)
        return take_crl(f, pem_text_crl(b));
    if (kind == FILE_KEY && !b->encrypted)
        return take_key(f, pem_text_private_key(b));
    return true;
}

static void parse_pem(struct pem_file *f, struct slice text)
{
    AUTO(pem_text_fini) struct pem_text t = {.rest = text};
    for (struct pem_text_block b; pem_text_next(&t, &b);)
        if (!take_block(f, &b) && !(t.flaws.bits & FLAW_CUT))
            pem_text_note(&t.flaws, FLAW_DAMAGED, b.line);
    f->flaws = t.flaws;
}

/* ---- DER ---- */

static enum file_kind kind_of_der(struct slice text)
{
    static const struct {
        const ASN1_ITEM *(*type)(void);
        enum file_kind kind;
    } types[] = {
        {X509_REQ_it, FILE_REQUEST},
        {PKCS7_it, FILE_PKCS7},
        {PKCS12_it, FILE_PKCS12},
    };
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        const unsigned char *p = text.p;
        ASN1_VALUE *v = ASN1_item_d2i(NULL, &p, (long)text.n, types[i].type());
        ASN1_item_free(v, types[i].type());
        if (v)
            return types[i].kind;
    }
    return FILE_OTHER;
}

/* Decode and consume the DER object at the start of *text. Returns false if there is none. */
static bool take_der(struct pem_file *f, struct slice *text)
{
    const unsigned char *p[3] = {text->p, text->p, text->p};
    const unsigned char *end = text->p + text->n;
    enum file_kind kind;
    if (take_cert(f, d2i_X509(NULL, &p[0], (long)text->n))) {
        kind = FILE_CERTIFICATE;
        end = p[0];
    } else if (take_crl(f, d2i_X509_CRL(NULL, &p[1], (long)text->n))) {
        kind = FILE_CRL;
        end = p[1];
    } else if (take_key(f, d2i_AutoPrivateKey(NULL, &p[2], (long)text->n))) {
        kind = FILE_KEY;
    } else {
        kind = kind_of_der(*text);
    }
    if (kind == FILE_OTHER)
        return false;
    f->count[kind]++;
    *text = slice_skip(*text, (size_t)(end - text->p));
    return true;
}

/* Parse the text as a sequence of DER objects. Returns false if the text is not DER. */
static bool parse_der(struct pem_file *f, struct slice text)
{
    size_t size = text.n;
    /* 0x30 is the tag of a SEQUENCE (X.690) */
    while (text.n > 0 && text.p[0] == 0x30 && take_der(f, &text))
        pem_text_note(&f->flaws, FLAW_DER, 1);
    if (text.n < size && text_trim(text).n > 0)
        pem_text_note(&f->flaws, FLAW_DAMAGED, 1);
    ERR_clear_error(); /* discard errors from the failed decoding attempts */
    return text.n < size;
}

/* ---- Reading a file ---- */

void pem_file_parse(struct pem_file *f, struct slice text)
{
    f->size = text.n;
    f->certs = sk_X509_new_null();
    f->crls = sk_X509_CRL_new_null();
    must(f->certs && f->crls);
    if (slice_has_prefix(text, SLICE_LIT("\xff\xfe")) ||
        slice_has_prefix(text, SLICE_LIT("\xfe\xff")))
        pem_text_note(&f->flaws, FLAW_UTF16, 1);
    else if (!parse_der(f, text))
        parse_pem(f, text);
}

static int read_all(int fd, struct buf *out)
{
    for (;;) {
        secret_buf_reserve(out, 64u << 10);
        ssize_t n = read(fd, out->p + out->n, 64u << 10);
        if (n == 0)
            return 0;
        if (n > 0)
            out->n += (size_t)n;
        else if (errno != EINTR)
            return errno;
        if (out->n > PEM_FILE_BYTES_MAX)
            return EFBIG;
    }
}

void pem_file_read(struct pem_file *f, const char *path, enum file_role role)
{
    struct buf text = {0};
    struct stat st;
    *f = (struct pem_file){.path = path, .role = role};
    if (role & ROLE_KEY)
        key_memory_guard();
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        f->error = errno;
    } else {
        f->mode = st.st_mode & 07777;
        f->owner = st.st_uid;
        f->error = read_all(fd, &text);
    }
    if (fd >= 0)
        close(fd);
    if (f->error == 0)
        pem_file_parse(f, buf_slice(&text));
    secret_buf_fini(&text);
}

void pem_file_fini(struct pem_file *f)
{
    sk_X509_pop_free(f->certs, X509_free);
    sk_X509_CRL_pop_free(f->crls, X509_CRL_free);
    EVP_PKEY_free(f->key);
    *f = (struct pem_file){0};
}

X509_STORE *pem_file_system_cas_new(void)
{
    X509_STORE *system = X509_STORE_new();
    must(system);
    system_load_cas(system);
    return system;
}

void pem_file_system_cas_free(X509_STORE *system)
{
    X509_STORE_free(system);
}
