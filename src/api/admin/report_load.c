/* api/admin/report_load.c: see report_load.h. */
#include "api/admin/report_load.h"

#include <sys/resource.h>

#include "store/timings.h"

#define RUSAGE_BLOCK 512

static json_t *pair(uint64_t count, uint64_t ns)
{
        return json_pack("{s:I, s:I}", "count", (json_int_t)count, "ns", (json_int_t)ns);
}

static json_t *requests(struct node *n, enum flow_stat count, enum flow_stat ns)
{
        return pair((uint64_t)stat_get(&n->stats, count), (uint64_t)stat_get(&n->stats, ns));
}

/* Null if the mountpath is not open. */
static json_t *disk_load(struct store *store, const struct mountpath_info *d)
{
        uint64_t timings[STORE_TIMING_SLOTS];
        struct disk_stats device = { .reads = 0 };
        if (!store_commit_timings(store, d->index, timings))
                return NULL;
        if (d->fs.disk[0] != '\0') /* a device without counters is left out of the comparison */
                err_free(disk_stats(d->fs.disk, &device));
        json_t *commits = json_array();
        for (unsigned i = 0; i < STORE_TIMING_SLOTS; i++)
                json_array_append_new(commits, json_integer((json_int_t)timings[i]));
        return json_pack("{s:o, s:o}", "commits", commits, "reads",
                         pair(device.reads, device.read_ms * 1000000));
}

struct err *report_load_share(struct node *n, json_t *share)
{
        AUTO_FREE struct mountpath_info *list = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*list));
        struct rusage usage = { .ru_inblock = 0 };
        unsigned count;
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(n->store, list, CLUSTER_MOUNTPATHS_MAX, &count));
        (void)getrusage(RUSAGE_SELF, &usage);
        json_t *disks = json_object();
        for (unsigned i = 0; i < count; i++)
                json_object_set_new(disks, list[i].path, disk_load(n->store, &list[i]));
        json_t *load = json_pack("{s:I, s:o, s:o, s:o}", "disk_read_bytes",
                                 (json_int_t)usage.ru_inblock * RUSAGE_BLOCK, "get",
                                 requests(n, STAT_GET_N, STAT_GET_NS_TOTAL), "put",
                                 requests(n, STAT_PUT_N, STAT_PUT_NS_TOTAL), "disks", disks);
        return json_object_set_new(share, "load", load) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}
