/* Any text as each header, description, report and path: nothing crashes, and no request for an
 * omission reaches outside the bytes that were permitted. */
#include "gateway/map.h"
#include "gateway/report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_omission(struct str extent, struct str want)
{
        struct gateway_extent x;
        struct gateway_want w;
        uint64_t offset, length;
        if (!gateway_extent_parse(extent, &x) || !gateway_want_parse(want, &w))
                return;
        gateway_narrow(&x, &w, &offset, &length);
        ASSERT(offset >= x.offset && length <= x.length && offset + length <= x.offset + x.length);
}

static void try_routing(struct str targets, struct str placement, struct str url)
{
        AUTO_ARENA struct arena a;
        struct http_head head = { .path = str_cut(&url, '?') };
        struct gateway_mark mark = { .cluster = 0 };
        struct gateway_route route = { .nodes = NULL };
        arena_init(&a, 1024, 0);
        head.query = url;
        const struct gateway_subject s = gateway__subject_of(&head, url.n % 2, &a);
        struct gateway_map *m = gateway__map_new(STR("zone"));
        ASSERT(m != NULL);
        gateway__map_learn(m, &s, targets, placement);
        gateway__map_route(m, &s, true, &mark, &route);
        gateway__map_route(m, &s, false, &mark, &route);
        ASSERT(route.n <= 1);
        gateway__map_free(m);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        const struct str all = { (const char *)data, size };
        struct str rest = all, first = str_cut(&rest, '\n'), second = str_cut(&rest, '\n');
        struct gateway_report report;
        struct gateway_item item;
        try_omission(first, second);
        try_routing(first, second, rest);
        (void)gateway_mark_parse(all, &(struct gateway_mark){ .cluster = 0 });
        (void)gateway_set_has(first, (unsigned)size);
        for (struct buf_reader r = buf_reader_of(all); gateway_item_read(&r, &item);)
                ASSERT(item.extent.offset + item.extent.length <= item.extent.size);
        AUTO_ERR struct err *e = gateway_report_parse(all, &report);
        ASSERT(e != NULL || strpbrk(report.host, "\"\\\n\033") == NULL);
        return 0;
}
