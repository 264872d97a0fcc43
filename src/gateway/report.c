/* gateway/report.c: see report.h. */
#include "gateway/report.h"

#include "orlop_version.h"
#include "os/random.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/utsname.h>

static const struct json_field numbers[] = {
        JSON_FIELD(struct gateway_report, "hit_bytes", JSON_F_INT, hit_bytes),
        JSON_FIELD(struct gateway_report, "miss_bytes", JSON_F_INT, miss_bytes),
        JSON_FIELD(struct gateway_report, "cache_bytes", JSON_F_INT, cache_bytes),
        JSON_FIELD(struct gateway_report, "cache_limit_bytes", JSON_F_INT, cache_limit_bytes),
        JSON_FIELD(struct gateway_report, "cache_errors", JSON_F_INT, cache_errors),
        JSON_FIELD(struct gateway_report, "unusable_disks", JSON_F_INT, unusable_disks),
};

static struct gateway_report identity; /* immutable after identify() */

static void copy_harmless(char *to, size_t size, struct str text)
{
        (void)str_copy(to, size, text);
        for (; *to != '\0'; to++)
                if (!str_is_unreserved(*to) && *to != '+')
                        *to = '_';
}

/* A pod's host name is not that of its machine. */
static void identify(void)
{
        struct utsname machine = { .nodename = "" };
        struct str given = str_of(getenv("ORLOP_GATEWAY_HOST"));
        (void)uname(&machine);
        random_id(identity.id, 8);
        copy_harmless(identity.host, sizeof(identity.host),
                      given.n > 0 ? given : str_of(machine.nodename));
        copy_harmless(identity.release, sizeof(identity.release), STR(ORLOP_VERSION));
}

struct gateway_report gateway_report_of(struct host_cache *cache)
{
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        (void)pthread_once(&once, identify);
        struct gateway_report r = identity;
        if (cache == NULL)
                return r;
        const struct host_cache_stats s = host_cache_stats(cache);
        r.hit_bytes = (int64_t)(s.from_memory + s.from_disk);
        r.miss_bytes = (int64_t)s.from_cluster;
        r.cache_bytes = (int64_t)s.disk.bytes;
        r.cache_limit_bytes = (int64_t)s.disk.limit;
        r.cache_errors = (int64_t)(s.disk.errors + s.disk.damaged);
        r.unusable_disks = s.disk.unusable;
        return r;
}

void gateway_report_write(struct json_w *w, const struct gateway_report *r)
{
        jw_cstr(w, "id", r->id);
        jw_cstr(w, "host", r->host);
        jw_cstr(w, "release", r->release);
        jw_int(w, "hit_bytes", r->hit_bytes);
        jw_int(w, "miss_bytes", r->miss_bytes);
        jw_int(w, "cache_bytes", r->cache_bytes);
        jw_int(w, "cache_limit_bytes", r->cache_limit_bytes);
        jw_int(w, "cache_errors", r->cache_errors);
        jw_int(w, "unusable_disks", r->unusable_disks);
}

void gateway_report_own(struct host_cache *cache, const char *endpoint, struct buf *b)
{
        const struct gateway_report r = gateway_report_of(cache);
        struct json_w w;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        gateway_report_write(&w, &r);
        if (endpoint != NULL)
                jw_cstr(&w, "endpoint", endpoint);
        jw_object_end(&w);
}

struct err *gateway_report_parse(struct str text, struct gateway_report *ret)
{
        AUTO_JSON json_t *j = NULL;
        struct gateway_report r = { .id = "" };
        TRY(json_parse(text, GATEWAY_REPORT_MAX, &j));
        TRY(json_decode(j, numbers, ARRAY_LEN(numbers), false, "a gateway's report", &r));
        copy_harmless(r.id, sizeof(r.id), json_str(json_object_get(j, "id")));
        copy_harmless(r.host, sizeof(r.host), json_str(json_object_get(j, "host")));
        copy_harmless(r.release, sizeof(r.release), json_str(json_object_get(j, "release")));
        if (r.id[0] == '\0' || r.hit_bytes < 0 || r.miss_bytes < 0 || r.cache_bytes < 0 ||
            r.cache_limit_bytes < 0 || r.cache_errors < 0 || r.unusable_disks < 0)
                return err_new(ERR_MALFORMED, "a gateway's report has no ID, or a negative number");
        *ret = r;
        return NULL;
}

/* ---- the cache ---- */

static void metric_head(struct buf *b, const char *name, const char *type, const char *help)
{
        buf_printf(b, "# HELP orlop_%s %s\n# TYPE orlop_%s %s\n", name, help, name, type);
}

void gateway_metric(struct buf *b, const char *name, const char *type, const char *help,
                    uint64_t value)
{
        metric_head(b, name, type, help);
        buf_printf(b, "orlop_%s %" PRIu64 "\n", name, value);
}

void gateway_cache_metrics(struct host_cache *cache, struct buf *b)
{
        const struct host_cache_stats s = host_cache_stats(cache);
        const struct {
                const char *source;
                uint64_t bytes;
        } reads[] = { { "memory", s.from_memory },
                      { "disk", s.from_disk },
                      { "cluster", s.from_cluster } };
        metric_head(b, "host_cache_read_bytes_total", "counter",
                    "Bytes that this node or gateway read through its cache, by their source: "
                    "memory, disk or cluster");
        for (size_t i = 0; i < ARRAY_LEN(reads); i++)
                buf_printf(b, "orlop_host_cache_read_bytes_total{source=\"%s\"} %llu\n",
                           reads[i].source, (unsigned long long)reads[i].bytes);
        gateway_metric(b, "host_cache_memory_bytes", "gauge",
                       "Memory used by the cache of this node or gateway", s.memory_bytes);
        gateway_metric(b, "host_cache_disk_bytes", "gauge", "Disk space used by a gateway's cache",
                       s.disk.bytes);
        gateway_metric(b, "host_cache_disk_limit_bytes", "gauge",
                       "Disk space that a gateway's cache may use; it drops while the disk is full",
                       s.disk.limit);
        gateway_metric(b, "host_cache_unusable_disks", "gauge",
                       "Cache disks of a gateway that are missing, full, failing or hanging",
                       s.disk.unusable);
        gateway_metric(b, "host_cache_damaged_total", "counter",
                       "Files in a gateway's cache that failed their checksums and were discarded",
                       s.disk.damaged);
        gateway_metric(b, "host_cache_errors_total", "counter",
                       "Reads and writes of a gateway's cache disk that failed or hung",
                       s.disk.errors);
}
