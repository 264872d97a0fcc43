/* flow/sim/test_compound.h: multipart uploads, appends and renames for replica_test.c, which includes this among its requests.
 *
 * Each request of an upload or append is a step of its own, so failures and rebalances happen between them. An upload
 * whose requests were all acknowledged must still exist, and must become an object with exactly its data.
 * An append must be refused if the data that it began with is no longer current, and only then. */
#ifndef ORLOP_FLOW_SIM_TEST_COMPOUND_H
#define ORLOP_FLOW_SIM_TEST_COMPOUND_H

static struct err *upload_part(struct node *n, const struct bucket *b, struct str name,
                               struct pending *u)
{
        struct flow_part part;
        size_t size = fill(u->data + u->size, sim.write_kind);
        if (u->parts == 0)
                TRY(flow_upload_create(n, b, name, STR_NONE, u->id));
        TRY(flow_upload_part_begin_anywhere(n, b, name, str_of(u->id), ++u->parts, (int64_t)size,
                                            &(struct data_key){ .parts = false }, &part));
        require(flow_part_write(&part, u->data + u->size, size) == NULL,
                "a part cannot be written");
        u->size += size;
        return flow_part_commit(&part, CKSUM_NONE, STR_NONE);
}

/* The state that the handle of a new append names. It must have been current, with the data that the append has read. */
static struct state base_state(const struct history *h, int told_before, const char *handle,
                               struct str data)
{
        struct state base = { .object = false };
        char sum[CKSUM_HEX_MAX];
        base.born = strtoull(strrchr(handle, '|') + 1, NULL, 16);
        base.object = base.born != 0;
        cksum_of(CKSUM_XXHASH2, data.p, data.n, sum);
        str_copy(base.cksum, sizeof(base.cksum), str_of(sum));
        bool found = false;
        for (int i = told_before; i < h->n; i++)
                found |= descends(h, i, told_before) && same_data(&h->states[i], &base);
        require(found && (base.object || data.n == 0),
                "an append has begun with other data than its base");
        return base;
}

static struct err *append_piece(struct node *n, const struct bucket *b, struct str name,
                                struct pending *u)
{
        struct flow_append piece;
        char data[SLICED_SIZE];
        int told_before = history_of(name)->told;
        TRY(flow_append_begin(n, b, name, str_of(u->id), &piece));
        size_t old_size = (size_t)piece.size;
        size_t size = fill(data, ANY_WRITE);
        size = MIN(size, sizeof(u->data) - u->size - (size_t)piece.size);
        require(flow_append_write(&piece, data, size) == NULL, "a piece cannot be written");
        /* The first piece begins with the object's data. */
        require(store_put_read(piece.piece.put, 0, u->data + u->size, (size_t)piece.size) == NULL,
                "a piece cannot be read");
        if (u->parts == 0)
                u->base = base_state(history_of(name), told_before, piece.handle,
                                     (struct str){ u->data, old_size });
        u->size += (size_t)piece.size;
        u->parts++;
        memcpy(u->id, piece.handle, sizeof(u->id));
        return flow_append_end(&piece);
}

/* Whether the object can have had other data than `base` since that state was acknowledged. */
static bool may_differ(const struct history *h, int told_before, const struct state *base)
{
        for (int i = told_before; i < h->n; i++)
                if (descends(h, i, told_before) && !same_data(&h->states[i], base))
                        return true;
        return false;
}

static struct err *finish_upload(struct node *n, const struct bucket *b, struct history *h,
                                 const struct pending *u)
{
        char sum[CKSUM_HEX_MAX];
        int told_before = h->told;
        cksum_of(CKSUM_XXHASH2, u->data, u->size, sum);
        struct err *e =
                u->append ? flow_append_flush(n, b, h->name, str_of(u->id), CKSUM_NONE, STR_NONE)
                          : flow_upload_complete(n, b, h->name, str_of(u->id), (unsigned[]){ 1, 2 },
                                                 u->parts, NULL, NULL);
        require(sim.committed == 0 || strcmp(h->states[sim.committed].cksum, sum) == 0,
                "an upload has become the wrong object");
        require(sim.committed == 0 || e == NULL || e->code == ERR_UNAVAILABLE,
                "a refused upload was committed");
        if (u->append && sim.committed != 0) {
                int parent = h->states[sim.committed].parent;
                require(parent == NO_PARENT ? !u->base.object
                                            : same_data(&h->states[parent], &u->base),
                        "an append has replaced other data than it began with");
        }
        if (u->append && err_code(e) == ERR_PRECONDITION) {
                require(may_differ(h, told_before, &u->base),
                        "an append was refused although its base is current");
                err_free(e);
                sim.outdated++;
                return NULL;
        }
        TRY(e);
        tell(h, sim.committed, told_before);
        ++*(u->append ? &sim.appends : &sim.uploads);
        return NULL;
}

/* The client abandons an upload after any error, because it does not know what was stored. */
static struct err *continue_upload(struct node *n, const struct bucket *b, struct history *h)
{
        struct pending u = h->pending;
        h->pending = (struct pending){ .append = rnd(2) };
        bool last = u.parts > rnd(2);
        SAY("%s %s", last ? "end of" : "part of", u.append ? "an append" : "an upload");
        struct err *e = last ? finish_upload(n, b, h, &u)
                             : (u.append ? append_piece : upload_part)(n, b, h->name, &u);
        require(err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_UPLOAD_NOT_FOUND,
                "an acknowledged upload is lost");
        if (e == NULL && !last)
                h->pending = u;
        return e;
}

/* Any target receives a large body: the second part of an upload, or an object. */
static struct err *stream_name(struct node *n, const struct bucket *b, struct history *h)
{
        char data[SLICED_SIZE];
        int told_before = h->told;
        if (h->pending.parts == 1 && !h->pending.append) {
                struct pending u = h->pending;
                h->pending = (struct pending){ .append = false };
                TRY(upload_part(n, b, h->name, &u));
                h->pending = u;
                return NULL;
        }
        const struct flow_put_options o = { .size = SLICED_SIZE,
                                            .streams = true,
                                            .anywhere = true };
        struct flow_source source =
                flow__memory_source((struct str){ data, fill(data, PUT_SLICED) });
        struct err *e = flow__write_here(n, b, h->name, &o, &source, NULL);
        require(sim.committed == 0 || e == NULL || e->code == ERR_UNAVAILABLE,
                "a refused write was committed");
        TRY(e);
        tell(h, sim.committed, told_before);
        sim.acknowledged++;
        sim.streams++;
        return NULL;
}

/* The new name must get data that the old name had. The old name may stay only if a client has replaced that version. */
static struct err *rename_name(struct node *n, const struct bucket *b, struct history *from)
{
        struct history *to = &histories[(from - histories + 1) % NAMES];
        int from_before = from->told, to_before = to->told;
        bool had = false, replaced = false;
        SAY("rename to %c", to->name.p[0]);
        TRY(flow_rename(n, b, from->name, to->name));
        tell(to, sim.copied, to_before);
        for (int i = from_before; i < from->n; i++) {
                const struct state *old = &from->states[i];
                if (!old->object || !descends(from, i, from_before) ||
                    strcmp(old->cksum, to->states[sim.copied].cksum) != 0)
                        continue;
                had = true;
                for (int k = i + 1; k < from->n; k++)
                        replaced |= descends(from, k, i) &&
                                    (!from->states[k].object || from->states[k].born != old->born);
        }
        require(had, "a rename has copied data that its source never had");
        require(replaced, "a rename has left its old name");
        if (sim.committed != 0)
                tell(from, sim.committed, from_before);
        sim.renames++;
        return NULL;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
/* The receiver of a stream would run beside the schedule, so the caller's thread does its work. */
WRAPPED(struct err *, flow__peer_write,
        (struct node * n, const struct cluster_member *m, const struct bucket *b, struct str name,
         const struct flow_put_options *o, const struct flow_source *s, struct flow_written *ret))
{
        struct rpc_peer peer = cluster_peer_of(m);
        struct transit t;
        if (!transit_begin(&t, n->cluster, &peer, &(struct rpc_request){ .method = "POST" }))
                return unreachable_error();
        virtual_time = t.virtual_time;
        struct err *e = flow__write_here(&t.to->node, b, name, o, s, ret);
        return transit_end(&t) ? e : err_first(unreachable_error(), e);
}

/* This would run on a thread of its own. */
WRAPPED(void, flow__sweep_parts_soon, (struct node * n, uint64_t bid, const char *prefix))
{
        (void)n, (void)bid, (void)prefix;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

#endif
