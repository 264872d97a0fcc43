/* flow/host/segment.c: see segment.h. */
#include "flow/host/segment.h"

#include "base/hash.h"
#include "os/file.h"

#include <endian.h>
#include <stdio.h>

#define BLOCKS_MAX (HOST_SEGMENT / HOST_BLOCK)

void flow__segment_path(struct host_key key, char ret[static SEGMENT_PATH_SIZE])
{
        snprintf(ret, SEGMENT_PATH_SIZE, "%02x/%016llx%016llx", (unsigned)(key.low & 0xff),
                 (unsigned long long)key.high, (unsigned long long)key.low);
}

bool flow__segment_key(struct str name, struct host_key *ret)
{
        return name.n == 32 && str_hex64((struct str){ name.p, 16 }, &ret->high) &&
               str_hex64(str_skip(name, 16), &ret->low);
}

static uint32_t blocks_in(uint32_t bytes)
{
        return (bytes + HOST_BLOCK - 1) / HOST_BLOCK;
}

/* The stored checksum of the block at this offset in the piece. It is never 0, which marks a missing block. */
static uint64_t checksum(const struct host_piece *p, uint32_t at)
{
        uint64_t place = hash_mix(p->key.high ^
                                  hash_mix(p->key.low ^ hash_mix((p->from + at) / HOST_BLOCK)));
        return htole64((hash_xxh3(p->data + at, MIN(HOST_BLOCK, p->n - at)) ^ place) | 1);
}

struct err *flow__segment_write(int fd, const struct host_piece *p)
{
        uint64_t sums[BLOCKS_MAX];
        for (uint32_t at = 0; at < p->n; at += HOST_BLOCK)
                sums[at / HOST_BLOCK] = checksum(p, at);
        TRY(file_pwrite_full(fd, p->data, p->n, p->from));
        return file_pwrite_full(
                fd, sums, blocks_in(p->n) * sizeof(sums[0]),
                (int64_t)(p->segment_size + p->from / HOST_BLOCK * sizeof(sums[0])));
}

struct err *flow__segment_read(int fd, struct host_piece *p, uint32_t *ret_n, uint32_t *ret_next)
{
        uint64_t sums[BLOCKS_MAX] = { 0 };
        uint32_t count = blocks_in(p->segment_size), first = p->from / HOST_BLOCK, end = first,
                 next = first;
        size_t got; /* the file ends after the checksum of its last block */
        TRY(file_pread(fd, sums, count * sizeof(sums[0]), p->segment_size, &got));
        while (end < first + blocks_in(p->n) && sums[end] != 0)
                end++;
        while (next < count && sums[next] == 0)
                next++;
        uint32_t n = MIN((end - first) * HOST_BLOCK, p->n);
        TRY(file_pread_full(fd, p->data, n, p->from));
        for (uint32_t at = 0; at < n; at += HOST_BLOCK)
                if (checksum(p, at) != sums[first + at / HOST_BLOCK])
                        return err_new(ERR_CORRUPT, "block %u does not match its checksum",
                                       first + at / HOST_BLOCK);
        *ret_n = n;
        *ret_next = MIN(next * HOST_BLOCK, p->segment_size);
        return NULL;
}
