/* api/admin/gateway_list.c: see gateway_list.h. */
#include "api/admin/gateway_list.h"

#include "os/thread.h"

#include <inttypes.h>
#include <stdlib.h>

#define ENTRIES_MAX 2048u
#define PER_ADDRESS_MAX 256u /* hosts behind a load balancer or NAT share one */
#define LIFE_NS (3 * GATEWAY_REPORT_NS)

struct gateway_list {
        struct mutex lock; /* guards the rest */
        unsigned n;
        struct entry {
                struct gateway_report report;
                char address[48];
                bool trusted;
                int64_t heard_ns;
        } entries[ENTRIES_MAX];
};

struct gateway_list *gateway_list_new(void)
{
        struct gateway_list *l = calloc(1, sizeof(*l));
        if (l != NULL)
                mutex_init(&l->lock, "api.gateways", RANK_LEAF);
        return l;
}

void gateway_list_free(struct gateway_list *l)
{
        if (l != NULL)
                mutex_fini(&l->lock);
        free(l);
}

static void expire_locked(struct gateway_list *l)
{
        int64_t oldest = clock_mono_ns() - LIFE_NS;
        for (unsigned i = l->n; i-- > 0;)
                if (l->entries[i].heard_ns < oldest)
                        l->entries[i] = l->entries[--l->n];
}

void gateway_list_add(struct gateway_list *l, const struct gateway_report *report,
                      struct str address, bool trusted)
{
        struct entry fresh = { .report = *report, .trusted = trusted, .heard_ns = clock_mono_ns() };
        unsigned neighbors = 0;
        (void)str_copy(fresh.address, sizeof(fresh.address), address);
        LOCK_SCOPE(&l->lock);
        expire_locked(l);
        for (struct entry *x = l->entries; x < l->entries + l->n; x++) {
                if (x->trusted != trusted || strcmp(x->address, fresh.address) != 0)
                        continue;
                neighbors++;
                if (strcmp(x->report.id, report->id) == 0) {
                        *x = fresh;
                        return;
                }
        }
        if (l->n < ENTRIES_MAX && neighbors < PER_ADDRESS_MAX)
                l->entries[l->n++] = fresh;
}

void gateway_list_json(struct gateway_list *l, struct buf *b)
{
        struct json_w w;
        jw_init(&w, b, false);
        jw_array(&w, NULL);
        LOCK_SCOPE(&l->lock);
        expire_locked(l);
        for (const struct entry *x = l->entries; x < l->entries + l->n; x++) {
                jw_object(&w, NULL);
                gateway_report_write(&w, &x->report);
                jw_cstr(&w, "address", x->address);
                jw_bool(&w, "trusted", x->trusted);
                jw_int(&w, "age_ns", clock_mono_ns() - x->heard_ns);
                jw_object_end(&w);
        }
        jw_array_end(&w);
}

void gateway_list_metrics(struct gateway_list *l, struct buf *b)
{
        static const struct {
                const char *name, *help;
        } families[] = {
                { "hit_bytes_total", "Bytes that a gateway says it has read from its cache" },
                { "miss_bytes_total", "Bytes that a gateway says it has fetched into its cache" },
                { "cache_errors_total",
                  "Disk errors and damaged files that a gateway reports for its cache" }
        };
        LOCK_SCOPE(&l->lock);
        expire_locked(l);
        for (size_t i = 0; i < ARRAY_LEN(families); i++) {
                const char *name = families[i].name;
                buf_printf(b, "# HELP orlop_gateway_%s %s\n# TYPE orlop_gateway_%s counter\n", name,
                           families[i].help, name);
                for (const struct entry *x = l->entries; x < l->entries + l->n; x++) {
                        const struct gateway_report *r = &x->report;
                        const int64_t values[] = { r->hit_bytes, r->miss_bytes, r->cache_errors };
                        buf_printf(b,
                                   "orlop_gateway_%s{gateway=\"%s\",host=\"%s\",address=\"%s\","
                                   "version=\"%s\",trusted=\"%d\"} %" PRId64 "\n",
                                   name, r->id, r->host, x->address, r->release, x->trusted,
                                   values[i]);
                }
        }
}

unsigned gateway_list_count_untrusted(struct gateway_list *l)
{
        unsigned count = 0;
        LOCK_SCOPE(&l->lock);
        expire_locked(l);
        for (unsigned i = 0; i < l->n; i++)
                count += !l->entries[i].trusted;
        return count;
}
