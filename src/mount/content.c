/* mount/content.c: reading an object. The kernel asks for a few pages at a time; who reads on where he was gets larger and
 * larger parts, and the next ones are fetched before he wants them. Each answer must be of the version that was opened. */
#include <string.h>

#include "base/hash.h"
#include "mount/priv.h"
#include "os/clock.h"

#define SMALL ((uint64_t)1 << 20)     /* objects up to this are read when they are opened */
#define PIECE_MAX ((size_t)4 << 20)
#define AHEAD 2u                      /* parts before they are wanted */
#define LOOK_NS (100 * NS_PER_MS)     /* for an interruption */

/* ---- one answer ---- */

struct answer {
        struct file *f;
        const char *name;
        uint64_t n;
        bool other; /* version */
        bool (*write)(void *arg, const void *p, size_t n);
        void *arg;
};

/* Without a checksum, the facts of an object that was deleted and written again can be the same. Its ETag differs,
 * but also changes with a rename. */
static bool continues_earlier_reads(const struct answer *a, const struct orlop_info *info)
{
        if (info->cksum_value[0] || !info->etag[0])
                return true;
        uint64_t name = hash_xxh3(a->name, strlen(a->name)) >> 40 | 1, before = a->f->seen;
        uint64_t now = name << 40 | hash_xxh3(info->etag, strlen(info->etag)) >> 24;
        while (before >> 40 != name)
                if (atomic_compare_exchange_weak(&a->f->seen, &before, now))
                        return true;
        return before == now;
}

static bool check(void *arg, const struct orlop_info *info, uint64_t n)
{
        struct answer *a = arg;
        struct facts facts = mount__facts(info);
        a->other = !mount__same(&facts, &a->f->facts) || n != a->n || !continues_earlier_reads(a, info);
        return !a->other;
}

static bool pass_on(void *arg, const void *p, size_t n)
{
        const struct answer *a = arg;
        return a->write(a->arg, p, n);
}

int mount__get(struct file *f, uint64_t at, uint64_t n, bool (*write)(void *arg, const void *p, size_t n), void *arg)
{
        struct mount *m = f->m;
        struct answer a = { .f = f, .n = n, .write = write, .arg = arg };
        struct orlop_get_options o = { .on_info = check };
        struct orlop_error error;
        struct name name;
        mount__name(m, f->node, &name);
        a.name = name.text;
        if (at > 0 || n < f->facts.size) { /* else its checksum is compared */
                o.offset = (int64_t)at;
                o.length = (int64_t)n;
        }
        enum orlop_code code = orlop_get(m->h, &m->o.bucket, name.text, &o, pass_on, &a, NULL, &error);
        if (!a.other && code != ORLOP_NOT_FOUND && code != ORLOP_RANGE && code != ORLOP_CONFLICT)
                return mount__errno(code);
        LOCK_SCOPE(&m->lock);
        mount__leave(m, f->node); /* the next look at the name finds what is there */
        return ESTALE;
}

/* ---- parts in memory. The file's lock is held ---- */

static struct piece *find(struct file *f, uint64_t at)
{
        for (unsigned i = 0; i < PIECES; i++) {
                struct piece *x = &f->pieces[i];
                if (x->state != PIECE_NONE && at >= x->at && at - x->at < x->n)
                        return x;
        }
        return NULL;
}

/* Whoever reads on from a part gets twice as much; others what they ask for. */
static size_t length_at(const struct file *f, uint64_t at, size_t n)
{
        size_t want = n;
        for (unsigned i = 0; i < PIECES; i++) {
                const struct piece *x = &f->pieces[i];
                if (x->state != PIECE_NONE && x->at + x->n == at)
                        want = MAX(n, MIN(2 * x->n, PIECE_MAX));
        }
        if (atomic_load(&f->m->read_ahead) + want > f->m->o.memory)
                want = n;
        return (size_t)MIN(want, f->facts.size - at);
}

/* The part that was not used for longest becomes this one, to be loaded. Null: all are being loaded, or no memory. */
static struct piece *take(struct file *f, uint64_t at, size_t n)
{
        struct piece *x = NULL;
        for (unsigned i = 0; i < PIECES; i++)
                if (f->pieces[i].state != PIECE_LOADING && (!x || f->pieces[i].used < x->used))
                        x = &f->pieces[i];
        if (!x)
                return NULL;
        x->state = PIECE_NONE;
        if (x->cap < n) {
                char *p = realloc(x->p, n);
                if (!p)
                        return NULL;
                atomic_fetch_add(&f->m->read_ahead, n - x->cap);
                x->p = p;
                x->cap = n;
        }
        x->file = f;
        x->state = PIECE_LOADING;
        x->at = at;
        x->n = n;
        x->used = ++f->clock;
        return x;
}

struct filling {
        char *p;
        size_t left;
};

static bool fill(void *arg, const void *p, size_t n)
{
        struct filling *to = arg;
        if (n > to->left)
                return false;
        memcpy(to->p, p, n);
        to->p += n;
        to->left -= n;
        return true;
}

/* Lets go of the lock meanwhile. */
static void load(struct piece *x)
{
        struct file *f = x->file;
        struct backoff p = { .failures = 0 };
        struct filling to;
        int error;
        mutex_unlock(&f->lock);
        do {
                to = (struct filling){ x->p, x->n };
                error = mount__get(f, x->at, x->n, fill, &to);
        } while (mount__again(f->m, &p, &error));
        mutex_lock(&f->lock);
        x->error = error ? error : to.left > 0 ? EIO : 0;
        x->state = PIECE_THERE;
        cond_broadcast(&f->changed);
}

static void run_ahead(struct pool_task *t)
{
        struct piece *x = CONTAINER_OF(t, struct piece, task);
        struct file *f = x->file;
        mount__stop = &f->ending;
        mutex_lock(&f->lock);
        load(x);
        mutex_unlock(&f->lock);
        mount__stop = NULL;
}

/* After a read that ended here: has the parts behind it fetched, if it was one of many. */
static void read_ahead(struct file *f, uint64_t at, size_t n)
{
        const struct piece *x = find(f, at - 1);
        for (unsigned i = 0; i < AHEAD && x && x->n > n && x->at + x->n < f->facts.size; i++) {
                uint64_t next = x->at + x->n;
                struct piece *y = find(f, next);
                if (!y) {
                        size_t length = length_at(f, next, n);
                        y = length > n || next + length == f->facts.size ? take(f, next, length) : NULL;
                        if (!y)
                                return;
                        y->task.run = run_ahead;
                        if (!pool_submit(f->m->pool, POOL_DATA, &y->task)) {
                                y->state = PIECE_NONE;
                                return;
                        }
                }
                x = y;
        }
}

static int wait_for_change(struct file *f)
{
        (void)cond_wait_until(&f->changed, &f->lock, clock_mono_ns() + LOOK_NS);
        return mount__interrupted(f->m) ? EINTR : 0;
}

/* What is there from `at` on, or an error. */
static int copy(struct file *f, char *p, size_t n, uint64_t at, size_t *ret_n)
{
        struct piece *x = find(f, at);
        *ret_n = 0;
        if (!x) {
                x = take(f, at, length_at(f, at, n));
                if (x)
                        load(x);
        }
        if (!x || x->state == PIECE_LOADING)
                return wait_for_change(f);
        if (x->error) {
                x->state = PIECE_NONE; /* the next who wants it asks again */
                return x->error;
        }
        size_t from = (size_t)(at - x->at);
        *ret_n = MIN(n, x->n - from);
        memcpy(p, x->p + from, *ret_n);
        x->used = ++f->clock;
        return 0;
}

int mount__content_read(struct file *f, char *p, size_t n, uint64_t at, size_t *ret_n)
{
        size_t done = 0;
        LOCK_SCOPE(&f->lock);
        n = at < f->facts.size ? (size_t)MIN(n, f->facts.size - at) : 0;
        while (done < n) {
                size_t got;
                int error = copy(f, p + done, n - done, at + done, &got);
                if (error)
                        return error;
                done += got;
        }
        if (n > 0)
                read_ahead(f, at + n, n);
        if (n > 0 && at + n == f->facts.size)
                f->node->whole = true;
        *ret_n = n;
        return 0;
}

/* Small contents come at once; else nothing but the head. */
static bool load_small(struct file *f)
{
        LOCK_SCOPE(&f->lock);
        bool wanted = f->facts.size > 0 && f->facts.size <= SMALL && !f->node->whole && !find(f, 0);
        struct piece *x = wanted ? take(f, 0, (size_t)f->facts.size) : NULL;
        if (x)
                load(x);
        return x != NULL;
}

int mount__content_open(struct file *f)
{
        struct mount *m = f->m;
        struct facts now;
        struct name name;
        char first;
        size_t n;
        if (m->o.frozen)
                return 0;
        if (load_small(f))
                return mount__content_read(f, &first, 1, 0, &n);
        mount__name(m, f->node, &name);
        int error = mount__head(m, name.text, &now);
        if (error != ENOENT && (error || mount__same(&now, &f->facts)))
                return error;
        LOCK_SCOPE(&m->lock);
        mount__leave(m, f->node);
        return ESTALE;
}

void mount__content_close(struct file *f)
{
        mutex_lock(&f->lock);
        atomic_store(&f->ending, true);
        for (unsigned i = 0; i < PIECES; i++) {
                struct piece *x = &f->pieces[i];
                while (x->state == PIECE_LOADING)
                        cond_wait(&f->changed, &f->lock);
                atomic_fetch_sub(&f->m->read_ahead, x->cap);
                free(x->p);
        }
        mutex_unlock(&f->lock);
}
