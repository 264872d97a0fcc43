/* Figures of the codec alone, on one core: ninja orlop-ec-bench. MB/s are of the object's bytes; "alone" is ISA-L on buffers that are
 * ready; "slices" is what a write does: bytes come in pieces of 256 KiB, as the server hands them over, and go out as slices. */
#include <isa-l/erasure_code.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "ec/cutter.h"
#include "ec/layout.h"

#define BYTES ((size_t)512 << 20)
#define ROUNDS 5
#define CAME ((size_t)256 << 10)

/* Of this process's CPU. */
static double now(void)
{
        struct rusage u;
        getrusage(RUSAGE_SELF, &u);
        return (double)u.ru_utime.tv_sec + (double)u.ru_utime.tv_usec / 1e6;
}

static double best_of(double (*run)(unsigned, unsigned, const char *), unsigned data, unsigned parity, const char *object)
{
        double best = 0;
        for (int i = 0; i < ROUNDS; i++) {
                double began = now(), bytes = run(data, parity, object), rate = bytes / (now() - began) / 1e6;
                best = rate > best ? rate : best;
        }
        return best;
}

static unsigned char *pieces_of(unsigned n, unsigned char **ret)
{
        unsigned char *all = aligned_alloc(64, (size_t)n * EC_UNIT);
        if (all == NULL)
                exit(1);
        memset(all, 7, (size_t)n * EC_UNIT);
        for (unsigned i = 0; i < n; i++)
                ret[i] = all + (size_t)i * EC_UNIT;
        return all;
}

static double alone(unsigned data, unsigned parity, const char *object)
{
        static unsigned char matrix[64 * 32], tables[32 * 32 * 32];
        unsigned char *pieces[64], *all = pieces_of(data + parity, pieces);
        size_t done = 0;
        (void)object;
        gf_gen_cauchy1_matrix(matrix, (int)(data + parity), (int)data);
        ec_init_tables((int)data, (int)parity, matrix + data * data, tables);
        for (; done < BYTES; done += (size_t)data * EC_UNIT)
                ec_encode_data((int)EC_UNIT, (int)data, (int)parity, tables, pieces, pieces + data);
        free(all);
        return (double)done;
}

static double slices(unsigned data, unsigned parity, const char *object)
{
        struct ec_cutter *c;
        struct err *e = ec_cutter_new(data, data + parity, &c);
        unsigned char *const *pieces;
        size_t done = 0;
        if (e != NULL)
                exit(1);
        for (; done < BYTES; done += CAME)
                for (size_t at = 0; at < CAME;)
                        at += ec_cutter_add(c, object + at, CAME - at, &pieces);
        ec_cutter_free(c);
        return (double)done;
}

static double decode(unsigned data, unsigned parity, const char *object)
{
        unsigned char *pieces[64], *all = pieces_of(data + parity, pieces);
        unsigned have[32], want[32], n = 0;
        struct ec_codec *c;
        struct ec_decoder *d;
        size_t done = 0;
        (void)object;
        for (unsigned i = 0; i < data; i++) { /* the first `parity` of them are lost */
                have[i] = i + parity;
                if (i < parity)
                        want[n++] = i;
        }
        struct err *e = ec_codec_new(data, parity, &c);
        if (e == NULL)
                e = ec_decoder_new(c, have, want, n, &d);
        if (e != NULL)
                exit(1);
        for (; done < BYTES; done += (size_t)data * EC_UNIT)
                ec_decode(d, EC_UNIT, pieces + parity, pieces);
        ec_decoder_free(d);
        ec_codec_free(c);
        free(all);
        return (double)done;
}

int main(void)
{
        static const unsigned codes[][2] = { { 2, 1 }, { 4, 2 }, { 8, 4 } };
        char *object = malloc((size_t)16 << 20);
        if (object == NULL)
                return 1;
        memset(object, 3, (size_t)16 << 20);
        for (unsigned i = 0; i < 3; i++) {
                unsigned d = codes[i][0], p = codes[i][1];
                double isal = best_of(alone, d, p, object), cut = best_of(slices, d, p, object), dec = best_of(decode, d, p, object);
                printf("%u+%u: ISA-L alone %.0f MB/s, slices %.0f (%.2f), decoding %u lost ones %.0f\n", d, p, isal, cut, cut / isal, p, dec);
        }
        free(object);
        return 0;
}
