/* backend/common/condition.c: the condition of a write or delete, as a header. */
#include "backend/common/common.h"

struct err *cloud_add_condition(struct cloud_call *c, struct cloud_condition *x, const char *quote,
                                struct arena *a)
{
        if (x->wanted.kind == BACKEND_IF_ANY || x->withheld)
                return NULL;
        c->condition = x;
        if (strcmp(c->method, "DELETE") != 0) /* a repeated delete finds nothing, and succeeds */
                c->ret_unanswered = &x->unanswered;
        if (quote == NULL)
                return NULL;
        if (x->unquoted)
                quote = "";
        struct http_header added = { STR("if-none-match"), STR("*") };
        if (x->wanted.kind == BACKEND_IF_SAME)
                added = (struct http_header){ STR("if-match"),
                                              str_printf(a, "%s" STR_FMT "%s", quote,
                                                         STR_ARG(x->wanted.object.etag), quote) };
        struct http_header *all = arena_alloc(a, (c->nheaders + 1) * sizeof(*all));
        if (all == NULL || added.value.p == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < c->nheaders; i++)
                all[i] = c->headers[i];
        all[c->nheaders++] = added;
        c->headers = all;
        return NULL;
}
