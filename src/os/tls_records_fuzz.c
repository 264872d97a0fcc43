/* Whatever a peer may say behind the handshake: the input is a list of records, each sealed as it should be around any inner text, and of bytes that are none.
 * A small model says what has to be read, and whether the connection must end there.
 *
 * Input: one byte for suite, side, room of the reads and whether contents may come in clear; then entries of two bytes, kind and length, and so many bytes. */
#include "base/hash.h"
#include "os/test_records.h"

/* The rest is sealed, and so are contents in clear where they are refused; the fourth bit doubles the length, for records that are opened in the caller's memory */
enum { ENTRY_RAW = 0, ENTRY_TAMPERED = 1, ENTRY_CLEAR = 2, ENTRIES_MAX = 100 }; /* so many find room in a socket, however small */

struct expected {
        unsigned char data[1 << 15];
        size_t n;
        unsigned idle;
        bool over; /* nothing may come after this */
};

/* What a sound record of this inner text means. */
static void expect(struct expected *x, struct test_half *peer, const unsigned char *p, size_t n)
{
        size_t all = n;
        if (x->over)
                return;
        while (n > 0 && p[n - 1] == 0)
                n--;
        unsigned char type = n > 0 ? p[n - 1] : 0;
        n -= n > 0;
        x->idle = type == 23 && n > 0 ? 0 : x->idle + 1;
        x->over = all == 0 || x->idle > 32;
        if (x->over)
                return;
        if (type == 23) {
                memcpy(x->data + x->n, p, n);
                x->n += n;
        } else if (type == 21) {
                x->over = n != 2 || p[1] != 90;
        } else if (type == 22) {
                while (n >= 4 && p[0] == 4 && (size_t)(p[1] << 16 | p[2] << 8 | p[3]) <= n - 4) {
                        size_t step = 4 + (size_t)(p[1] << 16 | p[2] << 8 | p[3]);
                        p += step;
                        n -= step;
                }
                bool update = n == 5 && memcmp(p, "\x18\0\0\1", 4) == 0 && p[4] <= 1;
                x->over = n > 0 && !update;
                if (update)
                        test_half_update(peer);
        } else {
                x->over = true;
        }
}

static size_t make_clear(struct test_half *h, const unsigned char *p, size_t n, unsigned char *out)
{
        uint32_t sum = hash_crc32c((uint32_t)h->seq++, p, n);
        size_t body = n + 1 + TEST_TAG;
        memset(out, 0, TEST_HEAD + body);
        memcpy(out, (const unsigned char[]){ 0xC1, 3, 3, (unsigned char)(body >> 8), (unsigned char)body }, TEST_HEAD);
        memcpy(out + TEST_HEAD, p, n);
        for (unsigned i = 0; i < 4; i++)
                out[TEST_HEAD + n + i] = (unsigned char)(sum >> 8 * i);
        return TEST_HEAD + body;
}

/* A raw run has only a type and a length. It is accepted where records in clear are. */
static void send_run(struct test_wire *w, struct expected *x, const unsigned char *p, size_t n)
{
        const unsigned char head[] = { 0xC2, 0, 0, (unsigned char)(n >> 8), (unsigned char)n };
        test_wire_raw(w, head, sizeof(head));
        test_wire_raw(w, p, n);
        w->to.seq++;
        x->over = x->over || n == 0;
        if (!x->over) {
                memcpy(x->data + x->n, p, n);
                x->n += n;
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static struct expected x;
        static unsigned char got[sizeof(x.data) + 1], record[2048];
        struct test_wire w;
        size_t n = 0, done = 0;
        if (size < 1 || size > sizeof(x.data) / 2)
                return 0;
        x.n = x.idle = 0;
        x.over = false;
        test_wire_open(&w, &test_suites[data[0] % ARRAY_LEN(test_suites)], data[0] & 4);
        w.ours->take_clear = data[0] & 16;
        size_t room = data[0] & 8 ? 3 : sizeof(got);
        for (size_t at = 1, entries = 0; at + 2 <= size && entries < ENTRIES_MAX; entries++) {
                unsigned char kind = data[at];
                size_t len = MIN((size_t)data[at + 1] * (kind & 8 ? 8 : 1), size - at - 2);
                const unsigned char *p = data + at + 2;
                at += 2 + len;
                if (kind % 8 == ENTRY_RAW && len > 0 && p[0] == 0xC1)
                        continue; /* its sum might be right */
                if (kind % 8 == ENTRY_RAW && len > 0 && p[0] == 0xC2 && w.ours->take_clear) {
                        send_run(&w, &x, p + 1, len - 1);
                        continue;
                }
                if (kind % 8 == ENTRY_RAW) {
                        test_wire_raw(&w, p, len);
                        x.over = x.over || len > 0;
                        continue;
                }
                if (kind % 8 == ENTRY_CLEAR && w.ours->take_clear) {
                        len = MIN(len, sizeof(record) - TEST_HEAD - 1 - TEST_TAG);
                        test_wire_raw(&w, record, make_clear(&w.to, p, len, record));
                        x.over = x.over || len == 0;
                        if (!x.over) {
                                memcpy(x.data + x.n, p, len);
                                x.n += len;
                                x.idle = 0;
                        }
                        continue;
                }
                n = test_seal(&w.to, p, MIN(len, sizeof(record) - TEST_HEAD - TEST_TAG), record);
                if (kind % 8 == ENTRY_TAMPERED)
                        record[kind * 7 % n] ^= 16;
                test_wire_raw(&w, record, n);
                if (kind % 8 == ENTRY_TAMPERED)
                        x.over = true;
                else
                        expect(&x, &w.to, p, MIN(len, sizeof(record) - TEST_HEAD - TEST_TAG));
        }
        enum tls_result r;
        while ((r = os__records_read(w.ours, (char *)got + done, MIN(room, sizeof(got) - done), &n)) == TLS_OK) {
                done += n;
                ASSERT(n > 0 && done <= x.n);
        }
        ASSERT(done == x.n && memcmp(got, x.data, done) == 0);
        ASSERT(r != TLS_WANT_WRITE && (x.over || r == TLS_WANT_READ));
        ASSERT((r == TLS_FAILED) == (w.ours->failure != NULL));
        if (r == TLS_WANT_READ)
                ASSERT(os__records_write(w.ours, "x", 1, &n) == TLS_OK && n == 1);
        test_wire_close(&w);
        return 0;
}
