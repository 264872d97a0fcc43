/* flow/site/removal_pages.c: see removal_pages.h.
 *
 * No record is ever deleted, so the count of a range says whether it has changed. The rest of a page
 * repeats the other ranges in turn, for a destination that was rolled back. */
#include "flow/site/removal_pages.h"

#define PAGE_RECORDS 2000u /* a page ends with the range that reaches this */

struct page {
        json_t *records;
        size_t counts[REMOVAL_RANGES]; /* of the ranges that it has; otherwise 0 */
        bool more;                     /* a changed range did not fit */
};

static bool is_full(const struct page *p)
{
        return json_object_size(p->records) >= PAGE_RECORDS;
}

static struct err *add_range(struct cluster *c, unsigned range, struct page *p)
{
        size_t before = json_object_size(p->records);
        TRY(flow_removals_of_range(c, range, p->records));
        p->counts[range] += json_object_size(p->records) - before;
        return NULL;
}

static struct err *fill(struct cluster *c, struct removals_sent *sent, struct page *p)
{
        for (unsigned range = 0; range < REMOVAL_RANGES && !p->more; range++) {
                if (flow_removals_count(c, range) == sent->counts[range])
                        continue;
                p->more = is_full(p);
                if (!p->more)
                        TRY(add_range(c, range, p));
        }
        unsigned range = sent->next_repeat;
        for (unsigned i = 0; i < REMOVAL_RANGES && !is_full(p); i++)
                TRY(add_range(c, range++ % REMOVAL_RANGES, p));
        sent->next_repeat = range;
        return NULL;
}

static struct err *send_page(const struct site_link *l, const char *kind, json_t *message,
                             struct removals_sent *sent, json_t **ret, bool *ret_more)
{
        struct page p = { .records = json_object() };
        if (json_object_set_new(message, "removals", p.records) != 0)
                return err_static(ERR_NO_MEMORY);
        TRY(fill(l->node->cluster, sent, &p));
        TRY(flow__link_message(l, kind, message, ret));
        for (unsigned range = 0; range < REMOVAL_RANGES; range++)
                if (p.counts[range] > 0)
                        sent->counts[range] = p.counts[range];
        *ret_more = p.more;
        return NULL;
}

struct err *flow__send_with_removals(const struct site_link *l, const char *kind, json_t *message,
                                     bool all, json_t **ret)
{
        AUTO_JSON json_t *first = NULL;
        struct removals_sent none = { .next_repeat = 0 }, *sent = all ? &none : &l->flow->removals;
        bool more = false;
        TRY(send_page(l, kind, message, sent, &first, &more));
        AUTO_JSON json_t *further = json_copy(message);
        json_object_del(further, "items"); /* these can have megabytes */
        json_object_del(further, "names");
        json_object_del(further, "base");
        json_object_set(further, "continued", json_true());
        if (strcmp(kind, "merge") == 0) /* earlier releases require the member */
                json_object_set_new(further, "items", json_object());
        while (all && more)
                TRY(send_page(l, kind, further, sent, NULL, &more));
        *ret = json_incref(first);
        return NULL;
}
