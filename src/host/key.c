/* host/key.c: see key.h. */
#include "host/key.h"

#include "base/digest.h"
#include "base/hash.h"
#include "meta/version.h"

#include <endian.h>

#define CLUSTER_MAX 128u
#define LARGE (UINT64_C(1) << 20) /* smaller objects are samples, whose folders are classes */

struct host_key host_key_of(const char *cluster, uint64_t bucket_id, struct str name,
                            uint64_t data_id, uint64_t size)
{
        const uint64_t numbers[] = { htole64(bucket_id), htole64(data_id), htole64(size) };
        char text[sizeof(numbers) + CLUSTER_MAX + OBJECT_KEY_MAX];
        unsigned char digest[DIGEST_MAX];
        size_t name_at = sizeof(numbers) + strlen(cluster) + 1, folder = size >= LARGE ? name.n : 0;
        uint64_t halves[2];
        ASSERT(name_at + name.n <= sizeof(text));
        memcpy(text, numbers, sizeof(numbers));
        memcpy(text + sizeof(numbers), cluster, name_at - sizeof(numbers));
        memcpy(text + name_at, name.p, name.n);
        digest_of(DIGEST_SHA256, text, name_at + name.n, digest);
        memcpy(halves, digest, sizeof(halves));
        while (folder > 0 && name.p[folder - 1] != '/')
                folder--;
        uint64_t group = hash_xxh64(name.p, folder, bucket_id);
        return (struct host_key){ group << 48 | be64toh(halves[0]) >> 16, be64toh(halves[1]) };
}
