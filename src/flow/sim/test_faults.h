/* flow/sim/test_faults.h: storage faults for replica_test.c, which includes this before its steps.
 *
 * Any number of targets may be full. One target at a time may have a disk that fails reads, fails
 * writes, is slow or hangs. A damaged file, records that fsck removed, and a disk that has lost its
 * recent writes each count as the one loss that the bucket has to survive. */
#ifndef ORLOP_FLOW_SIM_TEST_FAULTS_H
#define ORLOP_FLOW_SIM_TEST_FAULTS_H

/* What one target had of all names at an earlier moment. */
static struct {
        struct cluster *of; /* null: there is none */
        struct arena arena;
        struct name_state names[NAMES];
        struct str *data[NAMES]; /* for each row */
} image;

static void image_forget(void)
{
        if (image.of != NULL)
                arena_fini(&image.arena);
        image.of = NULL;
}

static struct name_state rows_at(struct cluster *c, const struct history *h, struct arena *a)
{
        struct name_state state;
        require(flow__local_rows(&c->node, w.bucket.bid, h->name, false, a, &state) == NULL,
                "rows cannot be read");
        return state;
}

static struct str data_at(struct cluster *c, const struct parcel *row)
{
        struct content *content;
        size_t size = (size_t)row->meta.size;
        if (!flow__row_has_data(&row->meta) || row->meta.deferred)
                return STR_NONE;
        char *p = arena_alloc(&image.arena, size);
        assert_ok(__real_store_open_object(c->node.store, &(struct obj_key){ row->bid, row->name },
                                           &content));
        assert_ok(content_read(content, 0, p, size));
        content_unref(content);
        return (struct str){ p, size };
}

static void image_take(struct cluster *c)
{
        SAY("the disk of %s stops persisting writes", c->id);
        image_forget();
        image.of = c;
        arena_init(&image.arena, 4096, 0);
        for (unsigned i = 0; i < NAMES; i++) {
                struct name_state *state = &image.names[i];
                *state = rows_at(c, &histories[i], &image.arena);
                image.data[i] = arena_alloc(&image.arena, state->n * sizeof(struct str));
                for (size_t k = 0; k < state->n; k++)
                        image.data[i][k] = data_at(c, &state->rows[k]);
        }
}

/* Removes the rows from..to-1 of a name without telling the target. The oldest possible moved marker
 * stands for a missing head. */
static void remove_rows(struct cluster *c, const struct name_state *state, size_t from, size_t to)
{
        AUTO_FREE struct name_row *rows = calloc(state->n, sizeof(*rows));
        const struct obj_meta *head = &state->rows[0].meta,
                              none = { .moved = true, .stamp = { 1, 1 } };
        size_t n = 1;
        ASSERT(rows != NULL);
        rows[0] = (struct name_row){ .key = state->rows[0].name, .meta = from == 0 ? none : *head };
        for (size_t i = MAX(from, (size_t)1); i < to; i++)
                rows[n++] = (struct name_row){ .key = state->rows[i].name, .remove = true };
        assert_ok(__real_store_name_replace(c->node.store, w.bucket.bid, obj_revision(head), rows,
                                            n));
}

static void restore_name(struct cluster *c, const struct name_state *state, const struct str *data)
{
        struct name_row *rows = arena_zalloc(&image.arena, state->n * sizeof(*rows));
        for (size_t i = 0; i < state->n; i++) {
                struct put *put;
                rows[i] = (struct name_row){ .key = state->rows[i].name,
                                             .meta = state->rows[i].meta };
                if (data[i].p == NULL)
                        continue;
                assert_ok(__real_store_put_begin(c->node.store,
                                                 &(struct obj_key){ w.bucket.bid, rows[i].key },
                                                 (int64_t)data[i].n, SPACE_FOR_CLIENT, &put));
                assert_ok(store_put_write(put, data[i].p, data[i].n));
                assert_ok(store_put_stage(put, &rows[i].meta, false, &rows[i].data));
        }
        assert_ok(__real_store_name_replace(c->node.store, w.bucket.bid, REVISION_NONE, rows,
                                            state->n));
        for (size_t i = 0; i < state->n; i++)
                store_staged_free(rows[i].data);
}

/* The target loses all that it has stored since the image, and its slices of the present versions. */
static void image_restore(void)
{
        struct cluster *c = image.of;
        SAY("%s loses its recent writes", c->id);
        for (unsigned i = 0; i < NAMES; i++) {
                struct name_state now = rows_at(c, &histories[i], &image.arena);
                struct layout_ref ref = { histories[i].name, now.rows[0].meta.layout };
                if (ref.layout != 0)
                        err_free(__real_flow__slice_remove(&c->node, w.bucket.bid, &ref));
                remove_rows(c, &now, 0, now.n);
                if (image.names[i].rows[0].meta.stamp.hlc != 0)
                        restore_name(c, &image.names[i], image.data[i]);
        }
        image_forget();
}

static void crash(struct cluster *c)
{
        SAY("%s crashes", c->id);
        c->running = false;
        c->crashed = true;
}

/* The i-th row of the first name, counted round. */
static void lose_row(struct cluster *c, size_t i)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        struct name_state state = rows_at(c, histories, &a);
        i = state.rows[0].meta.stamp.hlc != 0 ? i % state.n : 0;
        SAY("%s loses row %zu", c->id, i);
        remove_rows(c, &state, i, i == 0 ? state.n : i + 1);
}

static void fsck_removes_row(struct cluster *c, size_t i)
{
        crash(c);
        lose_row(c, i);
        c->doubtful = true;
}

/* The file of the first name's current version, once clients know of it. */
static void damage_file(struct cluster *c)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        const struct obj_meta *head = &rows_at(c, histories, &a).rows[0].meta;
        if (!flow__row_has_data(head) || head->deferred || head->size <= SMALL_MAX ||
            stamp_cmp(head->stamp, histories->states[histories->told].stamp) != 0)
                return;
        SAY("a file of %s is damaged", c->id);
        sim.damaged_at = c;
        sim.damaged_born = head->born;
}

/* Repairs that file, as a scrub does. */
static struct err *scrub(struct cluster *c, const struct snapshot *s)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        struct name_state state = rows_at(c, histories, &a);
        for (const struct parcel *row = state.rows; row < state.rows + state.n; row++) {
                if (!is_damaged(c->node.store, &(struct obj_key){ row->bid, row->name }))
                        continue;
                err_free(flow__replica_mend(&c->node, s, snapshot_bucket_at(s, 0), row->name));
                return sim.damaged_at == NULL ? NULL : err_static(ERR_UNAVAILABLE);
        }
        sim.damaged_at = NULL;
        return NULL;
}

static void heal_disks(void)
{
        SAY("all disks work again");
        w.sick = NULL;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                c->full = false;
}

#endif
