/* api/admin/gateway_list.c: see gateway_list.h. */
#include "api/admin/gateway_list.h"

#include "os/thread.h"

#include <inttypes.h>
#include <stdlib.h>

#define ENTRIES_MAX 2048u
#define PER_ADDRESS_MAX 256u /* hosts behind a load balancer or NAT share one */
#define HOSTS_SHOWN 10u
#define SHARE_KEY "gateways_without_cache"
#define LIFE_NS (3 * GATEWAY_REPORT_NS)

struct gateway_list {
        struct gateway_load load;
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

struct gateway_load *gateway_list_load(struct gateway_list *l)
{
        return &l->load;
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
                const char *name, *type, *help;
        } families[] = {
                { "hit_bytes_total", "counter",
                  "Bytes that a gateway says it has read from its cache" },
                { "miss_bytes_total", "counter",
                  "Bytes that a gateway says it has fetched into its cache" },
                { "cache_errors_total", "counter",
                  "Disk errors and damaged files that a gateway reports for its cache" },
                { "unusable_disks", "gauge",
                  "Cache disks that a gateway reports as missing, full, failing or hanging" }
        };
        LOCK_SCOPE(&l->lock);
        expire_locked(l);
        for (size_t i = 0; i < ARRAY_LEN(families); i++) {
                const char *name = families[i].name;
                buf_printf(b, "# HELP orlop_gateway_%s %s\n# TYPE orlop_gateway_%s %s\n", name,
                           families[i].help, name, families[i].type);
                for (const struct entry *x = l->entries; x < l->entries + l->n; x++) {
                        const struct gateway_report *r = &x->report;
                        const int64_t values[] = { r->hit_bytes, r->miss_bytes, r->cache_errors,
                                                   r->unusable_disks };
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

void gateway_list_share(struct gateway_list *l, json_t *share)
{
        AUTO_JSON json_t *hosts = json_object();
        LOCK_SCOPE(&l->lock);
        expire_locked(l);
        for (const struct entry *x = l->entries; x < l->entries + l->n; x++)
                if (x->report.unusable_disks > 0)
                        json_object_set_new(hosts, x->report.host, json_true());
        if (json_object_size(hosts) > 0)
                json_object_set(share, SHARE_KEY, hosts);
}

void gateway_list_judge(const json_t *shares, json_t *warnings)
{
        AUTO_JSON json_t *hosts = json_object();
        AUTO_BUF struct buf b = BUF_INIT;
        const char *host;
        json_t *unused;
        unsigned n = 0;
        for (size_t i = 0; i < json_array_size(shares); i++)
                json_object_update(hosts, json_object_get(json_array_get(shares, i), SHARE_KEY));
        json_object_foreach (hosts, host, unused)
                if (n++ < HOSTS_SHOWN)
                        buf_printf(&b, "%s%s",
                                   n == 1 ? "a gateway's cache disk is missing, full, failing or "
                                            "hanging on "
                                          : ", ",
                                   host);
        if (n == 0)
                return;
        if (n > HOSTS_SHOWN)
                buf_printf(&b, " and %u more hosts", n - HOSTS_SHOWN);
        buf_adds(&b, STR(": the gateway's log names the disk"));
        json_array_append_new(warnings, json_string(buf_cstr(&b)));
}
