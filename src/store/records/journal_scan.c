/* Records of the journal in the bytes of a file. A head of 64 bytes, all numbers little-endian:
 *
 *   0 "ojr1"   4 CRC32C of what follows, payload included   8 length of the payload   16 the journal's id
 *   24 segment   32 number of the record   40 everything up to this number was on stable storage   48 zero
 *
 * The payload follows, then zero to the next multiple of 4 KiB. Behind the newest record of a file that is used again
 * lie blocks of its former use, with a smaller segment; some of them are the middle of a record and look like nothing. */
#include "store/records/journal_priv.h"

#include "base/buf.h"
#include "base/hash.h"

struct record {
        uint64_t segment, number, synced;
        struct str payload;
        size_t size; /* with head and padding */
};

size_t journal_claimed_size(struct str block, uint64_t id, size_t rest)
{
        if (MIN(block.n, rest) < JOURNAL_HEAD || memcmp(block.p, JOURNAL_MAGIC, 4) != 0)
                return 0;
        struct buf_reader r = buf_reader_of((struct str){ block.p + 8, JOURNAL_HEAD - 8 });
        uint64_t n = buf_get_u64(&r);
        if (buf_get_u64(&r) != id || n > rest - JOURNAL_HEAD)
                return 0;
        return (JOURNAL_HEAD + (size_t)n + JOURNAL_BLOCK - 1) / JOURNAL_BLOCK * JOURNAL_BLOCK;
}

/* at < file.n */
static bool record_at(struct str file, size_t at, uint64_t id, struct record *ret)
{
        struct buf_reader r;
        uint32_t crc;
        uint64_t n;

        ret->size = journal_claimed_size(str_skip(file, at), id, file.n - at);
        if (ret->size == 0)
                return false;
        r = buf_reader_of((struct str){ file.p + at + 4, JOURNAL_HEAD - 4 });
        crc = buf_get_u32(&r);
        n = buf_get_u64(&r);
        (void)buf_get_u64(&r); /* the id */
        ret->segment = buf_get_u64(&r);
        ret->number = buf_get_u64(&r);
        ret->synced = buf_get_u64(&r);
        ret->payload = (struct str){ file.p + at + JOURNAL_HEAD, (size_t)n };
        return hash_crc32c(0, file.p + at + 8, JOURNAL_HEAD - 8 + (size_t)n) == crc;
}

bool journal_next(struct str file, uint64_t id, uint64_t segment, size_t *at, uint64_t *ret_number,
                  struct str *ret_payload)
{
        struct record r;

        for (; *at < file.n; *at += JOURNAL_BLOCK)
                if (record_at(file, *at, id, &r) && r.segment == segment) {
                        *at += r.size;
                        *ret_number = r.number;
                        *ret_payload = r.payload;
                        return true;
                }
        return false;
}

void journal_scan_piece(struct str piece, size_t base, uint64_t id, uint64_t held,
                        struct journal_facts *facts)
{
        struct record r;

        for (size_t at = 0; at < piece.n;) {
                if (!record_at(piece, at, id, &r)) {
                        at += JOURNAL_BLOCK;
                        continue;
                }
                facts->synced = MAX(facts->synced, r.synced);
                if (r.segment >= facts->segment_max) {
                        facts->segment_max = r.segment;
                        facts->newest = r.number;
                }
                if (base + at == 0) {
                        facts->segment = r.segment;
                        facts->first = r.number;
                } else if (!facts->segment || r.segment != facts->segment ||
                           r.number <= facts->last ||
                           (r.number != facts->last + 1 && r.number > held + 1)) {
                        facts->row_ended = true;
                }
                at += r.size;
                if (!facts->row_ended) {
                        facts->last = r.number;
                        facts->end = base + at;
                }
        }
}

void journal_scan(struct str file, uint64_t id, uint64_t held, struct journal_facts *ret)
{
        *ret = (struct journal_facts){ 0 };
        journal_scan_piece(file, 0, id, held, ret);
}
