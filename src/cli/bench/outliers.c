/* cli/bench/outliers.c: finds the nodes and disks that were much slower than their peers.
 *
 * Keys are spread by hash, so all nodes and disks get the same kind of work, and a slow one shows
 * in its latency rather than in its rate. */
#include "cli/bench/bench.h"

#define OPERATIONS_MIN 8 /* fewer say nothing about a node or disk */
#define PEERS_MIN 2
#define RATIO 4.0 /* above one doubling, which the slots of a histogram can cause alone */

struct sample {
        const json_t *node;
        const char *disk; /* null: the sample is about the node */
        double ms;
};

struct measure {
        const char *key, *what;
        bool of_disks;
        double excess_ms; /* smaller differences can come from the scheduler or the page cache */
        /* Returns the typical duration between two readings, or -1 if there were few operations. */
        double (*duration_ms)(const json_t *before, const json_t *after);
};

const json_t *bench_counters_of(const json_t *nodes, const char *id)
{
        for (size_t i = 0; i < json_array_size(nodes); i++)
                if (str_eq(str_of(cli__field(json_array_get(nodes, i), "id")), str_of(id)))
                        return json_object_get(json_array_get(nodes, i), "load");
        return NULL;
}

static double mean_ms(const json_t *before, const json_t *after)
{
        double count = (double)cli__number(after, "count") - (double)cli__number(before, "count");
        double ns = (double)cli__number(after, "ns") - (double)cli__number(before, "ns");
        return count >= OPERATIONS_MIN && ns >= 0 ? ns / count / 1e6 : -1;
}

static double grown(const json_t *before, const json_t *after, size_t slot)
{
        return json_number_value(json_array_get(after, slot)) -
               json_number_value(json_array_get(before, slot));
}

/* Slot i of the histogram has the durations from 2^i to 2^(i+1) microseconds. */
static double median_ms(const json_t *before, const json_t *after)
{
        double count = 0, below = 0, ms = 0.0015;
        for (size_t i = 0; i < json_array_size(after); i++)
                count += grown(before, after, i);
        for (size_t i = 0; count >= OPERATIONS_MIN && i < json_array_size(after); i++) {
                below += grown(before, after, i);
                if (2 * below >= count)
                        return ms;
                ms *= 2;
        }
        return -1;
}

static const struct measure measures[] = {
        { "commits", "commit", true, 1, median_ms },
        { "reads", "read", true, 1, mean_ms },
        { "get", "GET", false, 10, mean_ms },
        { "put", "PUT", false, 10, mean_ms },
};

static void add_sample(const struct measure *m, const json_t *before, const json_t *after,
                       struct sample s, struct sample *list, size_t *n)
{
        if (before == NULL)
                return;
        s.ms = m->duration_ms(json_object_get(before, m->key), json_object_get(after, m->key));
        if (s.ms >= 0)
                list[(*n)++] = s;
}

static size_t take_samples(const struct measure *m, const json_t *before, const json_t *after,
                           struct sample *list)
{
        size_t n = 0;
        for (size_t i = 0; i < json_array_size(after); i++) {
                const json_t *node = json_array_get(after, i), *now = json_object_get(node, "load");
                const json_t *then = bench_counters_of(before, cli__field(node, "id"));
                const char *path;
                json_t *disk;
                if (!m->of_disks) {
                        add_sample(m, then, now, (struct sample){ .node = node }, list, &n);
                        continue;
                }
                json_object_foreach (json_object_get(now, "disks"), path, disk)
                        add_sample(m, json_object_get(json_object_get(then, "disks"), path), disk,
                                   (struct sample){ .node = node, .disk = path }, list, &n);
        }
        return n;
}

static int by_duration(const void *a, const void *b)
{
        const struct sample *x = a, *y = b;
        return (x->ms > y->ms) - (x->ms < y->ms);
}

static void add_outliers(const struct measure *m, struct sample *list, size_t n, json_t *found)
{
        if (n <= PEERS_MIN)
                return;
        qsort(list, n, sizeof(*list), by_duration);
        double median = list[n / 2].ms;
        for (const struct sample *s = &list[n - 1];
             s->ms >= RATIO * median && s->ms >= median + m->excess_ms; s--)
                json_array_append_new(found,
                                      json_pack("{s:s, s:s, s:s?, s:s, s:f, s:f}", "node",
                                                cli__field(s->node, "id"), "address",
                                                cli__field(s->node, "address"), "disk", s->disk,
                                                "what", m->what, "ms", s->ms, "median_ms", median));
}

json_t *bench_outliers(const json_t *before, const json_t *after)
{
        size_t most = 1;
        for (size_t i = 0; i < json_array_size(after); i++) {
                const json_t *load = json_object_get(json_array_get(after, i), "load");
                most += 1 + json_object_size(json_object_get(load, "disks"));
        }
        AUTO_FREE struct sample *list = calloc(most, sizeof(*list));
        json_t *found = list != NULL ? json_array() : NULL;
        for (size_t i = 0; found != NULL && i < ARRAY_LEN(measures); i++)
                add_outliers(&measures[i], list, take_samples(&measures[i], before, after, list),
                             found);
        return found;
}
