/* store/commit/decide_names.c: the commit thread's part of replication (store/names.h).
 *
 * At the owner, an ordinary change is decided as in any bucket and then gives the head of its name a
 * new revision. At the other holders, COMMIT_REPLACE writes the resulting rows as they are. As in
 * decide.c, everything that can fail comes before the first addition to the batch. */
#include "os/date.h"
#include "store/commit/commit.h"
#include "store/commit/commit_priv.h"
#include "store/commit/staged.h"

static struct revision revision_of(const struct entry *head)
{
        return head->present && !head->record.moved ? record_revision(&head->record) : REVISION_NONE;
}

/* ---- at the owner ---- */

/* The open change of a name, or null. It stays open until the op is completed. */
static struct name_change *open_change(struct store *s, const struct obj_key *name)
{
        if (!atomic_load(&s->nname_changes))
                return NULL;
        struct name_changes *changes = store__name_changes(s, name);
        LOCK_SCOPE(&changes->lock);
        LIST_FOREACH(at, &changes->list) {
                struct name_change *change = LIST_ENTRY(at, struct name_change, link);
                if (change->key.bid == name->bid && str_eq(change->key.name, name->name))
                        return change;
        }
        return NULL;
}

struct err *decide_revision_begin(struct committer *c, const struct commit_op *op, struct revising *ret)
{
        bool changes = op->kind == COMMIT_DELETE || op->kind == COMMIT_DROP || op->kind == COMMIT_CUSTOM ||
                       (op->kind == COMMIT_PUT && !op->attrs->given);
        struct obj_key name = { op->key.bid, object_name_of(op->key.name) };
        *ret = (struct revising){ .change = changes ? open_change(c->mp->store, &name) : NULL };
        if (!ret->change)
                return NULL;
        TRY(entry_get(c, &name, op->set, &ret->head));
        if (revision_cmp(revision_of(ret->head), ret->change->before) != 0 ||
            (ret->head->other && object_is_older(op->key.name)))
                return err_new(ERR_UNAVAILABLE, "the mountpaths changed during the write; retry it");
        c->change = ret->change;
        ret->change->nreleased = 0;
        return NULL;
}

void decide_revision_end(struct committer *c, struct commit_op *op, const struct revising *v)
{
        struct name_change *change = v->change;
        struct entry *head = v->head;
        struct record r = head->record;
        if (!head->present) { /* other holders need a tombstone even where this node does not */
                int64_t now = date_latest_ns();
                r = (struct record){ .tombstone = true, .stamp = entry_stamp(c, head),
                                     .mtime_ns = now, .atime_ns = now };
        } else if (stamp_cmp(r.stamp, change->before.stamp) == 0) { /* only an older version changed */
                r.born = record_born(&r);
                r.stamp = entry_stamp(c, head);
        }
        r.epoch = r.revision_epoch = change->epoch;
        r.unconfirmed = true;
        r.backup = false;
        entry_set(c, head, &r, STR_NONE);
        if (r.tombstone)
                atomic_fetch_add(&c->mp->store->name_tombstones, 1);
        change->ntouched = 0;
        if (object_is_older(op->key.name))
                change->touched[change->ntouched++] = object_version_born(op->key.name);
        for (unsigned i = 0; i < op->nolder; i++)
                change->touched[change->ntouched++] = op->older[i];
        change->revised = op->revised = true;
}

/* ---- at any holder ---- */

/* One row, ready to be written. */
struct prepared {
        struct entry *entry;
        struct record record;
        struct str small;
        struct entry *donor; /* the row with another key whose data this one takes over, or null */
};

static struct record record_of(const struct obj_meta *m)
{
        struct record r = { .tombstone = m->tombstone,
                            .moved = m->moved,
                            .marker = m->marker,
                            .has_id = m->has_id,
                            .unconfirmed = m->unconfirmed,
                            .backup = m->backup,
                            .born = m->born != m->stamp.hlc ? m->born : 0,
                            .stamp = m->stamp,
                            .epoch = m->epoch,
                            .revision_epoch = m->revision_epoch,
                            .version = m->version,
                            .mtime_ns = m->mtime_ns,
                            .atime_ns = m->atime_ns,
                            .cksum_type = m->cksum_type,
                            .custom = m->custom };
        r.size = record_alive(&r) ? m->size : 0;
        r.layout = !record_alive(&r) ? 0 : m->deferred ? RECORD_DEFERRED : m->layout;
        str_copy(r.cksum, sizeof r.cksum, m->cksum);
        return r;
}

static bool has_data_of(const struct entry *en, const struct record *r)
{
        return entry_alive(en) && !en->record.layout && record_born(&en->record) == record_born(r) && en->record.size == r->size;
}

/* Finds the row that has a version's data: the row itself, the head, or, for the head, the row that
 * the version had as an older one. */
static struct entry *find_donor(const struct prepared *all, size_t n, size_t at)
{
        if (has_data_of(all[at].entry, &all[at].record))
                return all[at].entry;
        for (size_t i = 0; i < (at == 0 ? n : 1); i++)
                if (has_data_of(all[i].entry, &all[at].record))
                        return all[i].entry;
        return NULL;
}

static struct err *prepare_data(struct committer *c, const struct name_row *row, struct prepared *all,
                                size_t n, size_t at)
{
        struct prepared *p = &all[at];
        if (row->remove || p->record.size == 0 || p->record.layout)
                return NULL;
        if (row->data && row->data->joined.n > 0) {
                p->record.where = RECORD_CHUNKS;
                p->record.chunks = buf_str(&row->data->joined.chunks);
                p->record.nchunks = row->data->joined.n;
                p->record.max_chunk_size = row->data->joined.max_size;
                return NULL;
        }
        if (row->data && row->data->mp) {
                p->record.where = RECORD_FILE;
                p->record.id = row->data->id;
                return NULL;
        }
        if (row->data) {
                p->record.where = RECORD_SMALL;
                p->record.id = (struct content_id){ .hi = p->record.stamp.hlc, .lo = p->record.stamp.node };
                p->small = buf_str(&row->data->small);
                return p->small.n == p->record.size ? NULL : err_new(ERR_INVALID, "a replica has the wrong size");
        }
        struct entry *donor = find_donor(all, n, at);
        if (!donor)
                return err_new(ERR_CONFLICT, "the data of a version is no longer here");
        record_take_content(&p->record, &donor->record);
        if (donor == p->entry)
                return NULL;
        p->donor = donor;
        return decide_small_of(c, donor, &p->small);
}

static struct err *prepare_rows(struct committer *c, const struct commit_op *op, struct prepared *all)
{
        for (size_t i = 0; i < op->nname_rows; i++) {
                struct obj_key key = { op->key.bid, op->name_rows[i].key };
                TRY(entry_get(c, &key, op->set, &all[i].entry));
                if (all[i].entry->other)
                        return err_new(ERR_CONFLICT, "a version is stored on %s", all[i].entry->other->path);
                all[i].record = record_of(&op->name_rows[i].meta);
        }
        if (revision_cmp(revision_of(all[0].entry), *op->expect) != 0)
                return err_static(ERR_PRECONDITION);
        for (size_t i = 0; i < op->nname_rows; i++)
                TRY(prepare_data(c, &op->name_rows[i], all, op->nname_rows, i));
        return NULL;
}

struct err *decide_replace(struct committer *c, struct commit_op *op)
{
        size_t n = op->nname_rows;
        AUTO_FREE struct prepared *all = calloc(n, sizeof *all);
        if (!all)
                return err_static(ERR_NO_MEMORY);
        TRY(prepare_rows(c, op, all));
        for (size_t i = 0; i < n; i++)
                if (all[i].donor)
                        decide_content_moved(all[i].donor);
        for (size_t i = 0; i < n; i++) {
                struct prepared *p = &all[i];
                if (!op->name_rows[i].remove) {
                        entry_observe(c, p->record.stamp);
                        entry_set(c, p->entry, &p->record, p->small);
                } else if (entry_kept(p->entry)) {
                        decide_bury(c, op, p->entry, entry_stamp(c, p->entry), date_latest_ns());
                }
        }
        if (!record_kept(&all[0].record))
                atomic_fetch_add(&c->mp->store->name_tombstones, 1);
        op->happened = true;
        return NULL;
}
