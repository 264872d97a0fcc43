/* A FUSE file that behaves like a disk with one head: see hard_disk.py. Of its 32 oldest requests,
 * it prefers one that is just ahead of the head. It has no cache, and all seeks cost the same. */
#define FUSE_USE_VERSION 31
#include <fuse3/fuse_lowlevel.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const double RATE = 200e6, SEEK = 0.008, TURN = 0.0083, OVERDUE = 0.5;
static volatile struct {
        double on, busy, seeks, flushes, bytes;
} * sum; /* shared with the script; the disk is fast unless `on` */
static struct job {
        enum { READ, WRITE, FLUSH } kind;
        fuse_req_t req;
        off_t at;
        size_t n;
        double since;
} queue[4096];
static int image, queued;
static off_t head;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t work = PTHREAD_COND_INITIALIZER;

static double now(void)
{
        struct timespec t;
        clock_gettime(CLOCK_MONOTONIC, &t);
        return t.tv_sec + t.tv_nsec / 1e9;
}

static double reach(struct job *j)
{
        return j->at >= head && j->at - head < SEEK * RATE ? (j->at - head) / RATE : SEEK;
}

static struct job next(void)
{
        static double last_seek;
        int best = 0;
        pthread_mutex_lock(&lock);
        while (!queued)
                pthread_cond_wait(&work, &lock);
        for (int i = 0;
             i < queued && i < 32 && queue[i].kind != FLUSH && sum->busy - last_seek < OVERDUE; i++)
                if (reach(&queue[i]) < reach(&queue[best]))
                        best = i;
        if (best == 0)
                last_seek = sum->busy;
        struct job j = queue[best];
        memmove(queue + best, queue + best + 1, (--queued - best) * sizeof j);
        pthread_mutex_unlock(&lock);
        return j;
}

static void *serve(void *platter)
{
        for (double done = 0;;) {
                struct job j = next();
                if (sum->on) {
                        double cost = j.kind == FLUSH ? TURN : reach(&j) + j.n / RATE;
                        sum->busy += cost, sum->bytes += j.n, sum->flushes += j.kind == FLUSH,
                                sum->seeks += j.kind != FLUSH && reach(&j) == SEEK;
                        done = (done > j.since ? done : j.since) + cost;
                        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME,
                                        &(struct timespec){ done, (done - (long)done) * 1e9 }, 0);
                }
                if (j.kind != FLUSH)
                        head = j.at + j.n;
                j.kind == READ    ? fuse_reply_buf(j.req, platter + j.at, j.n)
                : j.kind == WRITE ? fuse_reply_write(j.req, j.n)
                                  : fuse_reply_err(j.req, 0);
        }
}

static void add(struct job j)
{
        j.since = now();
        pthread_mutex_lock(&lock);
        queue[queued++] = j;
        pthread_mutex_unlock(&lock);
        pthread_cond_signal(&work);
}

static void get(fuse_req_t r, fuse_ino_t i, size_t n, off_t at, struct fuse_file_info *f)
{
        add((struct job){ READ, r, at, n });
}

static void put(fuse_req_t r, fuse_ino_t i, const char *b, size_t n, off_t at,
                struct fuse_file_info *f)
{
        add((struct job){ WRITE, r, at, pwrite(image, b, n, at) });
}

static void flush(fuse_req_t r, fuse_ino_t i, int data, struct fuse_file_info *f)
{
        add((struct job){ FLUSH, r });
}

static void attr(fuse_req_t r, fuse_ino_t i, struct fuse_file_info *f)
{
        struct stat s;
        fstat(image, &s);
        fuse_reply_attr(r, &s, 1e6);
}

static void init(void *u, struct fuse_conn_info *c)
{
        c->max_background = c->congestion_threshold = 1024;
        c->want &= ~FUSE_CAP_AUTO_INVAL_DATA;
}

int main(int argc, char **v)
{
        struct fuse_lowlevel_ops ops = {
                .init = init, .getattr = attr, .read = get, .write = put, .fsync = flush
        };
        struct fuse_session *s =
                fuse_session_new(&(struct fuse_args)FUSE_ARGS_INIT(1, v), &ops, sizeof ops, 0);
        image = open("image", O_RDWR),
        sum = mmap(0, sizeof *sum, PROT_READ | PROT_WRITE, MAP_SHARED, open("sums", O_RDWR), 0);
        pthread_create(&(pthread_t){ 0 }, 0, serve,
                       mmap(0, lseek(image, 0, SEEK_END), PROT_READ, MAP_SHARED, image, 0));
        return fuse_session_mount(s, v[1]) || fuse_session_loop(s);
}
