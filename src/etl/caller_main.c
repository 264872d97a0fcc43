/* etl/caller_main.c: the program of caller.h: `caller TRAY LIBRARY [WORD...]`, where the first is a
 * descriptor. It is shut in, and has nothing of the daemon. */
#include <dlfcn.h>
#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "etl/caller.h"
#include "etl/orlop_etl.h"

#define FIRST ((size_t)128 << 10)
#define KEPT ((size_t)4 << 20) /* of memory between two objects */

struct room {
        char *p;
        size_t size;
};
/* Of both, the first bytes are the message's head. */
static struct room in, out;
static int answers; /* the pipe */
static const char *(*transform)(struct orlop_etl *e);
static const char *const *words;

/* False: there is no memory; what it has stays. */
static bool enlarge(struct room *r, size_t size)
{
        size_t wanted = size + size / 4;
        if (size <= r->size)
                return true;
        char *p = wanted > size ? realloc(r->p, wanted) : NULL;
        if (!p)
                return false;
        *r = (struct room){ p, wanted };
        return true;
}

static void shrink(struct room *r)
{
        if (r->size <= KEPT)
                return;
        free(r->p);
        *r = (struct room){ NULL, 0 };
}

static char *result_room(struct orlop_etl *e, size_t n)
{
        if (n > SIZE_MAX / 4 || e->result > SIZE_MAX / 4 || !enlarge(&out, sizeof(struct etl_answer) + e->result + n))
                return NULL;
        return out.p + sizeof(struct etl_answer) + e->result;
}

/* Reads until there are `wanted` bytes of `have`, and at most `most`. When the daemon has let go, so does this. */
static size_t take(char *p, size_t have, size_t wanted, size_t most)
{
        while (have < wanted) {
                ssize_t n = read(STDIN_FILENO, p + have, most - have);
                if (n <= 0)
                        _exit(0);
                have += (size_t)n;
        }
        return have;
}

static void answer(size_t size, bool failed)
{
        struct etl_answer head = { .size = size, .failed = failed };
        memcpy(out.p, &head, sizeof(head));
        for (size_t at = 0; at < sizeof(head) + size;) {
                ssize_t n = write(answers, out.p + at, sizeof(head) + size - at);
                if (n <= 0)
                        _exit(0);
                at += (size_t)n;
        }
}

static void answer_failure(const char *why)
{
        size_t n = strnlen(why, FIRST - sizeof(struct etl_answer));
        memcpy(out.p + sizeof(struct etl_answer), why, n);
        answer(n, true);
}

/* An object that is larger than the memory. */
static void pass_over(size_t left)
{
        while (left > 0)
                left -= take(in.p, 0, 1, left < in.size ? left : in.size);
        answer_failure("there is no memory for the object");
}

/* ---- the tray ---- */

static struct etl_tray *tray;
static size_t used; /* of the half for results */
static bool outgrown;

/* What outgrows the tray goes on elsewhere, so that the function sees no difference. */
static char *tray_room(struct orlop_etl *e, size_t n)
{
        size_t left = ETL_TRAY_HALF - used;
        if (!outgrown && e->result <= left && n <= left - e->result)
                return tray->out + used + e->result;
        size_t before = !outgrown && e->result <= left ? e->result : 0;
        char *p = result_room(e, n);
        if (p && !outgrown)
                memcpy(out.p + sizeof(struct etl_answer), tray->out + used, before);
        outgrown = outgrown || p;
        return p;
}

/* Who asks sleeps until the answer: on the same processor neither has to wake another one, which costs more than all else. */
static void follow(int cpu)
{
        static cpu_set_t all;
        static int at = -1;
        cpu_set_t one;
        if (cpu == at || (at < 0 && sched_getaffinity(0, sizeof(all), &all) != 0))
                return;
        at = cpu;
        CPU_ZERO(&one);
        if (cpu >= 0 && cpu < CPU_SETSIZE && CPU_ISSET((size_t)cpu, &all))
                CPU_SET((size_t)cpu, &one);
        else
                one = all;
        (void)sched_setaffinity(0, sizeof(one), &one);
}

static void serve_tray(void)
{
        follow(tray->cpu);
        used = 0;
        for (uint32_t i = 0; i < tray->n; i++) {
                struct etl_tray_object *o = &tray->objects[i];
                const char *data = tray->in + o->at, *name = data + o->size;
                struct orlop_etl e = { .data = data, .size = o->size, .name = name, .args = name + o->name,
                                       .words = words, .room = tray_room };
                outgrown = false;
                const char *why = transform(&e);
                bool fits = !outgrown && e.result <= ETL_TRAY_HALF - used;
                o->done = why ? ETL_TRAY_FAILED : fits ? ETL_TRAY_DONE : ETL_TRAY_LARGE;
                if (o->done != ETL_TRAY_DONE)
                        continue;
                o->result = (uint32_t)used;
                o->result_size = (uint32_t)e.result;
                used += (e.result + 63) / 64 * 64;
                if (used > ETL_TRAY_HALF)
                        used = ETL_TRAY_HALF;
        }
        answer(0, false);
}

static void serve(void)
{
        for (;;) {
                struct etl_question q;
                if (!enlarge(&in, FIRST) || !enlarge(&out, FIRST))
                        _exit(1);
                size_t have = take(in.p, 0, sizeof(q), in.size);
                memcpy(&q, in.p, sizeof(q));
                if (q.name == 0) {
                        serve_tray();
                        shrink(&out);
                        continue;
                }
                size_t all = sizeof(q) + (size_t)q.size + q.name + q.args;
                if (!enlarge(&in, all)) {
                        pass_over(all - have);
                        continue;
                }
                (void)take(in.p, have, all, all);
                const char *data = in.p + sizeof(q), *name = data + q.size;
                struct orlop_etl e = { .data = data, .size = (size_t)q.size, .name = name, .args = name + q.name,
                                       .words = words, .room = result_room };
                const char *why = transform(&e);
                if (why)
                        answer_failure(why);
                else
                        answer(e.result, false);
                shrink(&in);
                shrink(&out);
        }
}

/* Null, or the reason of a failure. */
static const char *load(const char *path)
{
        if (strcmp(path, "@image") == 0) {
                transform = etl__image_transform;
                return etl__image_load(words);
        }
        void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
        if (!library)
                return dlerror();
        *(void **)&transform = dlsym(library, "orlop_transform");
        return transform ? NULL : "the library has no function orlop_transform";
}

int main(int argc, char **argv)
{
        /* What the library prints belongs into the log. */
        answers = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
        if (answers < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
                return 1;
        int shared = argc > 2 ? (int)strtol(argv[1], NULL, 10) : -1;
        tray = mmap(NULL, sizeof(*tray), PROT_READ | PROT_WRITE, MAP_SHARED, shared, 0);
        if (tray == MAP_FAILED || close(shared) != 0)
                return 1;
        words = (const char *const *)argv + 3;
        const char *why = load(argv[2]);
        if (why) {
                fprintf(stderr, "%s\n", why);
                return 1;
        }
        (void)prctl(PR_SET_NAME, "orlop-etl-call");
        if (write(answers, "r", 1) != 1)
                return 1;
        serve();
}
