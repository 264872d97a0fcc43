/* os/memory_shares.c: see memory_shares.h. */
#include "os/memory_shares.h"

#include <stdbool.h>

#define DEFAULT_BYTES (UINT64_C(64) << 20)

static struct memory_shares current = {
        .bulk_helpers = 192,
        .streams = 128,
        .page_cache = UINT64_C(1) << 30,
};
static bool is_set;

const struct memory_shares *memory_shares(void)
{
        return &current;
}

uint64_t memory_share(enum memory_user user)
{
        return is_set ? current.bytes[user] : DEFAULT_BYTES;
}

void memory_shares_set(const struct memory_shares *shares)
{
        current = *shares;
        is_set = true;
}
