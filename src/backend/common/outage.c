/* backend/common/outage.c: see outage.h. */
#include "backend/common/common.h"

#include "os/clock.h"
#include "os/pool.h"
#include "os/stop.h"

#define SILENCE_MIN_NS (5 * NS_PER_SEC)
#define PROBE_EVERY_NS NS_PER_SEC
#define FORGET_NS (10 * NS_PER_SEC) /* without a probe */

static uint64_t hash_of(const struct bucket *b)
{
        char name[192];
        bck_text(&b->bck, name);
        return hash_xxh64(name, strlen(name), 0);
}

static struct cloud_outage *entry_of(struct backends *be, uint64_t hash)
{
        return &be->outages[hash % ARRAY_LEN(be->outages)];
}

struct err *cloud_outage_admit(struct backends *be, const struct bucket *b)
{
        uint64_t hash = hash_of(b);
        struct cloud_outage *o = entry_of(be, hash);
        if (o->bucket != hash)
                return NULL;
        int64_t due = o->next_probe_ns, now = clock_mono_ns();
        if (now > due + FORGET_NS)
                return NULL;
        if (now >= due &&
            atomic_compare_exchange_strong(&o->next_probe_ns, &due, now + PROBE_EVERY_NS))
                return NULL;
        return err_new(ERR_UNAVAILABLE,
                       "the cloud does not respond: earlier requests have timed out");
}

bool cloud_workers_are_short(struct backends *be)
{
        struct pool_stats workers;
        if (be->o.pool == NULL)
                return false;
        pool_stats(be->o.pool, &workers);
        return workers.queued[POOL_DATA] > 0 || workers.queued[POOL_UPLOAD] > 0 ||
               workers.queued[POOL_BACKEND] > 0 || workers.queued[POOL_PEER] > 0;
}

static bool blocks_other_requests(void *outage, int64_t waited_ns)
{
        const struct cloud_outage *o = outage;
        return MIN(waited_ns, clock_mono_ns() - o->answered_ns) >= SILENCE_MIN_NS &&
               cloud_workers_are_short(o->be);
}

static bool ends_read(void *outage, int64_t waited_ns)
{
        return stop_ends_silence(NULL, waited_ns) || blocks_other_requests(outage, waited_ns);
}

void cloud_outage_watch(struct backends *be, const struct bucket *b, struct http_client_request *rq)
{
        rq->times_out = stop_ends_silence;
        if (be->o.pool == NULL || !cloud_is_read(rq->method))
                return;
        rq->times_out = ends_read;
        rq->times_out_arg = entry_of(be, hash_of(b));
}

void cloud_outage_note(struct backends *be, const struct bucket *b, int64_t began_ns,
                       bool timed_out)
{
        uint64_t hash = hash_of(b);
        struct cloud_outage *o = entry_of(be, hash);
        int64_t now = clock_mono_ns(), answered = o->answered_ns;
        if (!timed_out) {
                o->answered_ns = now;
                (void)atomic_compare_exchange_strong(&o->bucket, &hash, 0);
        } else if (now - MAX(began_ns, answered) >= SILENCE_MIN_NS &&
                   (o->bucket != hash || now > o->next_probe_ns + FORGET_NS)) {
                o->next_probe_ns = now;
                o->bucket = hash;
        }
}
