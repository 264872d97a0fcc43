/* cli/import/deletes.c: deletes wait until a whole bucket has been compared, so that a source
 * that has lost its data does not empty the copy. */
#include "cli/import/send.h"
#include "os/clock.h"

#define FEW 10u /* versions, which may be most of a bucket unless the source is empty */

void import_delete_later(struct import_bucket *b, const struct import_version *have)
{
        const struct import_labels *l = &have->labels;
        LOCK_SCOPE(&b->import->lock);
        buf_add_lstr(&b->deletes, have->name);
        buf_add_lstr(&b->deletes, have->id);
        buf_add_u64(&b->deletes, have->born);
        buf_add_u32(&b->deletes, have->has_id);
        b->ndeletes++;
        b->locked_deletes += l->hold || (l->retention.mode != S3_LOCK_NONE &&
                                         l->retention.until_ns > clock_wall_ns());
}

struct err *import_deletes_run(struct import_bucket *b)
{
        __attribute__((cleanup(import_sender_fini))) struct import_sender s = { .bucket = b };
        uint64_t remaining =
                atomic_load(&b->counts[IMPORT_UNCHANGED]) + atomic_load(&b->counts[IMPORT_UPDATED]);
        bool most = b->ndeletes > remaining &&
                    (b->ndeletes >= FEW || atomic_load(&b->counts[IMPORT_LISTED]) == 0);
        TRY(buf_err(&b->deletes));
        if ((most || b->locked_deletes > 0) && !b->import->allow_loss) {
                atomic_fetch_add(&b->counts[IMPORT_TO_DELETE], b->ndeletes);
                return err_new(
                        ERR_INVALID,
                        "the source lacks %lu of %lu imported versions (%lu locked), so none was "
                        "deleted, and the bucket's other settings were not copied. Check that the "
                        "source has not lost its data; --allow-loss deletes them",
                        (unsigned long)b->ndeletes, (unsigned long)(b->ndeletes + remaining),
                        (unsigned long)b->locked_deletes);
        }
        if (b->import->dry_run) {
                atomic_fetch_add(&b->counts[IMPORT_DELETED], b->ndeletes);
                return NULL;
        }
        for (struct buf_reader r = buf_reader_of(buf_str(&b->deletes));
             r.p != r.end && !import_stopped(b->import);) {
                struct import_version v = { .name = buf_get_lstr(&r) };
                v.id = buf_get_lstr(&r);
                v.born = buf_get_u64(&r);
                v.has_id = buf_get_u32(&r) != 0;
                import_send_delete(&s, &v, true);
        }
        import_send_flush(&s);
        return NULL;
}
