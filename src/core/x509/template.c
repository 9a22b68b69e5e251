#include "core/x509/template.h"

#include "core/base/ip.h"
#include "core/base/mem.h"

#include <stdlib.h>
#include <string.h>

void pki_list_add(struct pki_list *list, unsigned kind, struct slice text)
{
    list->v = mem_realloc(list->v, (list->n + 1) * sizeof(*list->v));
    list->v[list->n++] =
        (struct pki_item){kind, mem_printf("%.*s", (int)text.n, (const char *)text.p)};
}

void pki_list_fini(struct pki_list *list)
{
    for (size_t i = 0; i < list->n; i++)
        free(list->v[i].text);
    free(list->v);
    *list = (struct pki_list){0};
}

const char *pki_list_find(const struct pki_list *list, unsigned kind)
{
    for (size_t i = 0; i < list->n; i++)
        if (list->v[i].kind == kind)
            return list->v[i].text;
    return NULL;
}

bool pki_list_contains(const struct pki_list *list, const char *text)
{
    for (size_t i = 0; i < list->n; i++)
        if (strcmp(list->v[i].text, text) == 0)
            return true;
    return false;
}

/* Return true for an email address without quoted parts (RFC 5322 3.4.1): exactly one @, and no
 * character that would need quotes. */
static bool is_email(const char *text)
{
    const char *at = strchr(text, '@');
    return at && at > text && at[1] && !strchr(at + 1, '@') && !strpbrk(text, " \t()<>[]:;,\\\"");
}

/* Return the address part of a text such as "Ann <ann@example.com>". */
static struct slice without_name(struct slice host)
{
    const uint8_t *open = memchr(host.p, '<', host.n);
    if (!open || host.p[host.n - 1] != '>')
        return host;
    return slice_of(open + 1, (size_t)(host.p + host.n - 1 - (open + 1)));
}

void pki_list_add_host(struct pki_list *names, struct slice host)
{
    pki_list_add(names, PKI_DNS, host);
    struct pki_item *item = &names->v[names->n - 1];
    if (ip_is_address(item->text)) {
        item->kind = PKI_IP;
    } else if (strstr(item->text, "://") || strncmp(item->text, "urn:", 4) == 0) {
        item->kind = PKI_URI;
    } else if (strchr(item->text, '@')) {
        struct slice inner = without_name(host);
        char *text = mem_printf("%.*s", (int)inner.n, (const char *)inner.p);
        if (!is_email(text)) {
            free(text);
            return;
        }
        free(item->text);
        *item = (struct pki_item){PKI_EMAIL, text};
    }
}

void pki_template_fini(struct pki_template *t)
{
    pki_list_fini(&t->subject);
    pki_list_fini(&t->names);
    pki_list_fini(&t->permitted);
    pki_list_fini(&t->excluded);
    pki_list_fini(&t->urls);
    pki_list_fini(&t->policies);
    pki_list_fini(&t->extensions);
    *t = (struct pki_template){0};
}
