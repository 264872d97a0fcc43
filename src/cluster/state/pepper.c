/* cluster/state/pepper.c: see pepper.h. */
#include "cluster/state/pepper.h"

#include <stdatomic.h>

#include "os/random.h"

bool cluster_pepper_get(const struct cluster_peppers *p, enum pepper_slot slot,
                        unsigned char ret[static PEPPER_BYTES])
{
        bool complete = true;
        for (size_t i = 0; i < PEPPER_WORDS; i++) {
                uint64_t word = p->words[slot][i];
                memcpy(ret + i * sizeof(word), &word, sizeof(word));
                complete = complete && word != 0;
        }
        return complete;
}

static void set(struct cluster_peppers *p, enum pepper_slot slot, const unsigned char *bytes)
{
        for (size_t i = 0; i < PEPPER_WORDS; i++) {
                uint64_t word;
                memcpy(&word, bytes + i * sizeof(word), sizeof(word));
                atomic_store(&p->words[slot][i], word);
        }
}

void cluster__pepper_ensure(struct cluster_peppers *p)
{
        unsigned char bytes[PEPPER_BYTES];
        while (!cluster_pepper_get(p, PEPPER_CURRENT, bytes)) {
                random_bytes(bytes, sizeof(bytes));
                set(p, PEPPER_CURRENT, bytes);
        }
}

const char *cluster__pepper_text(const struct cluster_peppers *p,
                                 char buf[static 2 * PEPPER_BYTES + 1])
{
        unsigned char bytes[PEPPER_BYTES];
        if (!cluster_pepper_get(p, PEPPER_CURRENT, bytes))
                return "";
        str_to_hex(bytes, sizeof(bytes), buf);
        return buf;
}

void cluster__pepper_take(struct cluster_peppers *p, enum pepper_slot slot, struct str text)
{
        unsigned char heard[PEPPER_BYTES], current[PEPPER_BYTES];
        bool has = cluster_pepper_get(p, PEPPER_CURRENT, current);
        if (!str_from_hex(text, heard, sizeof(heard)) || memcmp(heard, current, sizeof(heard)) == 0)
                return;
        if (has && slot == PEPPER_CURRENT)
                set(p, PEPPER_OTHER, current);
        set(p, slot, heard);
}
