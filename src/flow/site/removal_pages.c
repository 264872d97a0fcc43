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

struct err *flow__send_with_removals(const struct site_link *l, const char *kind, json_t *message,
                                     json_t **ret, bool *ret_more)
{
        struct removals_sent *sent = &l->flow->removals;
        struct page p = { .records = json_object() };
        if (json_object_set_new(message, "removals", p.records) != 0)
                return err_static(ERR_NO_MEMORY);
        TRY(fill(l->node->cluster, sent, &p));
        ASSERT(!p.more || is_full(&p)); /* so a sender that continues makes progress */
        TRY(flow__link_message(l, kind, message, ret));
        for (unsigned range = 0; range < REMOVAL_RANGES; range++)
                if (p.counts[range] > 0)
                        sent->counts[range] = p.counts[range];
        *ret_more = p.more;
        return NULL;
}

struct err *flow__send_further_removals(const struct site_link *l, const char *kind,
                                        json_t *message, bool *ret_more)
{
        AUTO_JSON json_t *further = json_copy(message);
        json_object_del(further, "items"); /* these can have megabytes */
        json_object_del(further, "names");
        json_object_del(further, "base");
        if (json_object_set(further, "continued", json_true()) != 0)
                return err_static(ERR_NO_MEMORY);
        return flow__send_with_removals(l, kind, further, NULL, ret_more);
}

json_t *flow__removals_sent_save(const struct removals_sent *sent)
{
        AUTO_JSON json_t *counts = json_array();
        for (unsigned range = 0; range < REMOVAL_RANGES; range++)
                if (json_array_append_new(counts, json_integer((json_int_t)sent->counts[range])))
                        return NULL;
        return json_incref(counts);
}

void flow__removals_sent_load(const json_t *saved, struct removals_sent *ret)
{
        for (unsigned range = 0; range < REMOVAL_RANGES; range++)
                ret->counts[range] = (size_t)json_integer_value(json_array_get(saved, range));
}
