/* flow/object/held_body.c: see held_body.h. */
#include "flow/object/held_body.h"

/* The body's bytes from this offset to the end of its window. */
static size_t rest_of_window(const struct held_body *h, uint64_t offset)
{
        return (size_t)MIN(h->size - offset, STORE_WINDOW_MAX - offset % STORE_WINDOW_MAX);
}

static char *address_of(const struct held_body *h, uint64_t offset)
{
        ASSERT(offset < h->size);
        return h->windows[offset / STORE_WINDOW_MAX] + offset % STORE_WINDOW_MAX;
}

bool flow__held_body_init(struct held_body *h, struct store *store, uint64_t size)
{
        if (size > HELD_BODY_WINDOWS * STORE_WINDOW_MAX)
                return false;
        *h = (struct held_body){ .store = store, .size = size };
        for (size_t i = 0; i * STORE_WINDOW_MAX < size; i++) {
                h->windows[i] = store_window_take(store, rest_of_window(h, i * STORE_WINDOW_MAX));
                if (h->windows[i] == NULL) {
                        flow__held_body_fini(h);
                        return false;
                }
        }
        return true;
}

void flow__held_body_write(struct held_body *h, uint64_t offset, const void *p, size_t n)
{
        for (size_t done = 0, step; done < n; done += step) {
                step = MIN(n - done, rest_of_window(h, offset + done));
                memcpy(address_of(h, offset + done), (const char *)p + done, step);
        }
}

static struct err *read_body(void *h, uint64_t offset, void *p, size_t n)
{
        for (size_t done = 0, step; done < n; done += step) {
                step = MIN(n - done, rest_of_window(h, offset + done));
                memcpy((char *)p + done, address_of(h, offset + done), step);
        }
        return NULL;
}

struct flow_source flow__held_body_source(struct held_body *h)
{
        static const struct flow_reader_ops ops = { .read = read_body };
        return (struct flow_source){ .size = h->size, .reader = { &ops, h } };
}

void flow__held_body_fini(struct held_body *h)
{
        for (size_t i = 0; i < HELD_BODY_WINDOWS && h->windows[i] != NULL; i++)
                store_window_give(h->store, h->windows[i], rest_of_window(h, i * STORE_WINDOW_MAX));
        *h = (struct held_body){ .size = 0 };
}
