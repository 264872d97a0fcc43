/* Each lane ends as OpenSSL's MD5 of its message alone does, by all instructions that are here. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/digest.h"
#include "base/hash.h"
#include "base/md5_lanes.h"

#define BLOCKS 5u
#define SIZE (BLOCKS * MD5_BLOCK)

static unsigned char bytes[MD5_LANES * (2 * SIZE + 1)];

/* They begin at every alignment. */
static const unsigned char *message(unsigned lane)
{
        return bytes + lane * (2 * SIZE + 1);
}

static int fill(void **state)
{
        (void)state;
        for (size_t i = 0; i < sizeof(bytes); i++)
                bytes[i] = (unsigned char)hash_mix(i);
        return 0;
}

static void test_all_vectors(void **state)
{
        static const uint32_t first[4] = { 0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476 };
        static const unsigned char end[MD5_BLOCK] = {
                0x80, [56] = 8 * SIZE % 256, 8 * SIZE / 256
        };
        (void)state;
        for (unsigned by = 0; by <= md5_vectors_best(); by++) {
                struct md5_lanes l;
                for (unsigned i = 0; i < MD5_LANES; i++) {
                        for (unsigned w = 0; w < 4; w++)
                                l.state[w][i] = first[w];
                        l.at[i] = message(i);
                }
                md5_lanes_add(&l, BLOCKS, by);
                for (unsigned i = 0; i < MD5_LANES; i++)
                        l.at[i] = end;
                md5_lanes_add(&l, 1, by);
                for (unsigned i = 0; i < MD5_LANES; i++) {
                        unsigned char want[DIGEST_MAX];
                        digest_of(DIGEST_MD5, message(i), SIZE, want);
                        for (unsigned w = 0; w < 4; w++)
                                assert_memory_equal(&l.state[w][i], want + 4 * w, 4);
                }
        }
}

/* Each has another beginning before, and another end behind. */
static void test_many_digests(void **state)
{
        (void)state;
        for (unsigned count = 1; count <= MD5_LANES; count++) {
                struct digest d[MD5_LANES], *all[MD5_LANES];
                const void *at[MD5_LANES];
                for (unsigned i = 0; i < count; i++) {
                        size_t before = i % 4 * MD5_BLOCK;
                        all[i] = &d[i];
                        at[i] = message(i) + before;
                        digest_init(&d[i], DIGEST_MD5);
                        digest_update(&d[i], message(i), before);
                }
                digest_update_many(all, at, count, SIZE);
                for (unsigned i = 0; i < count; i++) {
                        unsigned char got[DIGEST_MAX], want[DIGEST_MAX];
                        size_t done = i % 4 * MD5_BLOCK + SIZE;
                        digest_update(&d[i], message(i) + done, 9 * i);
                        digest_of(DIGEST_MD5, message(i), done + 9 * i, want);
                        assert_memory_equal(got, want, digest_final(&d[i], got));
                }
        }
}

/* cksum_of() uses only OpenSSL. */
static void test_one_message_in_two_pieces(void **state)
{
        (void)state;
        for (size_t n = 0; n <= SIZE; n++) {
                char want[CKSUM_HEX_MAX], got[CKSUM_HEX_MAX];
                cksum_of(CKSUM_MD5, message(1), n, want);
                for (size_t cut = 0; cut <= n; cut++) {
                        unsigned char sum[DIGEST_MAX];
                        struct digest d;
                        digest_init(&d, DIGEST_MD5);
                        digest_update(&d, message(1), cut);
                        digest_update(&d, message(1) + cut, n - cut);
                        str_to_hex(sum, digest_final(&d, sum), got);
                        assert_string_equal(got, want);
                }
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_all_vectors),
                cmocka_unit_test(test_many_digests),
                cmocka_unit_test(test_one_message_in_two_pieces),
        };
        return cmocka_run_group_tests(tests, fill, NULL);
}
