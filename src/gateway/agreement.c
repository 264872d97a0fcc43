/* gateway/agreement.c: see agreement.h. */
#include "gateway/agreement.h"

#include "base/err.h"
#include "os/clock.h"

#define AGREED_NS (60 * NS_PER_SEC)
#define AGREED_RESPONSES 10u /* a minute in which no endpoint was reachable proves nothing */

void gateway__agreement_add(struct agreement *a, uint64_t cluster, int64_t now_ns)
{
        ASSERT(cluster != 0);
        if (cluster != a->last) {
                a->last = cluster;
                a->since_ns = now_ns;
                a->count = 0;
        }
        a->count++;
        if (a->cluster == 0 ||
            (now_ns - a->since_ns >= AGREED_NS && a->count >= AGREED_RESPONSES)) {
                a->cluster = cluster;
                a->rival = 0;
        } else if (cluster != a->cluster) {
                a->rival = cluster;
        }
}
