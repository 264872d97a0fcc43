/* flow/replica/wire.c: see wire.h. The decoder checks everything that the store relies on: one name,
 * the head first, and older versions in order under the keys of their births. */
#include "flow/replica/wire.h"

enum { VERSION = 1, ROW_BYTES_MIN = 40 };
enum { STATE_WHOLE = 1, STATE_FLAT = 2, STATE_SMALL = 4, STATE_FLAGS = 7 };
enum {
        REPORT_OBJECT = 1,
        REPORT_TOMBSTONE = 2,
        REPORT_UNCONFIRMED = 4,
        REPORT_DOUBTFUL = 8,
        REPORT_DISK_AWAY = 16,
        REPORT_PLACEHOLDER = 32,
        REPORT_DEFERRED = 64,
        REPORT_LOST = 128
};

static void add_revision(struct buf *b, struct revision r)
{
        buf_add_varint(b, r.epoch);
        buf_add_u64(b, r.stamp.hlc);
        buf_add_u32(b, r.stamp.node);
}

static struct revision get_revision(struct buf_reader *in)
{
        struct revision r;
        r.epoch = buf_get_varint(in);
        r.stamp.hlc = buf_get_u64(in);
        r.stamp.node = buf_get_u32(in);
        return r;
}

static struct err *malformed(const char *what)
{
        return err_new(ERR_MALFORMED, "malformed replication message: %s", what);
}

void flow__name_state_encode(const struct name_state *state, struct buf *b)
{
        flow__name_state_encode_around(state, b, NULL);
}

void flow__name_state_encode_around(const struct name_state *state, struct buf *b, size_t *ret_at)
{
        buf_addc(b, VERSION);
        buf_addc(b, (char)((state->whole ? STATE_WHOLE : 0) | (state->flat ? STATE_FLAT : 0) |
                           (state->small.p != NULL ? STATE_SMALL : 0)));
        add_revision(b, state->base);
        buf_add_u64(b, state->ticket);
        buf_add_varint(b, state->rows[0].meta.revision_epoch);
        buf_add_varint(b, state->n);
        for (size_t i = 0; i < state->n; i++)
                parcel_encode(&state->rows[i], b);
        if (state->small.p != NULL) {
                buf_add_varint(b, state->small.n);
                if (ret_at != NULL)
                        *ret_at = b->n;
                else
                        buf_adds(b, state->small);
                buf_add_u32(b, hash_crc32c(0, state->small.p, state->small.n));
        }
}

static bool row_fits(const struct parcel *rows, size_t i)
{
        const struct parcel *row = &rows[i];
        if (row->meta.moved || row->bid != rows[0].bid)
                return false;
        if (i == 0)
                return !row->absent && !object_is_older(row->name);
        return object_is_older(row->name) && str_eq(object_name_of(row->name), rows[0].name) &&
               str_cmp(rows[i - 1].name, row->name) < 0 &&
               (row->absent || (!row->meta.tombstone && row->meta.born == object_version_born(row->name)));
}

static struct err *decode_rows(struct buf_reader *in, struct name_state *state)
{
        for (size_t i = 0; i < state->n; i++) {
                struct str record = buf_get_bytes(in, buf_get_u32(in));
                if (in->bad)
                        return malformed("a row is cut off");
                TRY(parcel_decode(record, &state->rows[i]));
                if (!row_fits(state->rows, i))
                        return malformed("a row does not belong to the name");
        }
        return NULL;
}

struct err *flow__name_state_decode(struct str bytes, struct arena *a, struct name_state *ret)
{
        struct buf_reader in = buf_reader_of(bytes);
        uint8_t version = buf_get_u8(&in), flags = buf_get_u8(&in);
        struct name_state state = { .whole = flags & STATE_WHOLE, .flat = flags & STATE_FLAT };
        state.base = get_revision(&in);
        state.ticket = buf_get_u64(&in);
        uint64_t epoch = buf_get_varint(&in), n = buf_get_varint(&in);
        if (in.bad || version != VERSION || flags & ~STATE_FLAGS || n == 0 || n > bytes.n / ROW_BYTES_MIN ||
            (state.flat && n > 1))
                return malformed("header");
        state.n = (size_t)n;
        state.rows = arena_alloc(a, state.n * sizeof(*state.rows));
        if (state.rows == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(decode_rows(&in, &state));
        state.rows[0].meta.revision_epoch = epoch;
        if (flags & STATE_SMALL) {
                state.small = buf_get_lstr(&in);
                uint32_t crc = buf_get_u32(&in);
                if (in.bad || state.small.n != state.rows[0].meta.size ||
                    crc != hash_crc32c(0, state.small.p, state.small.n))
                        return malformed("object data");
        }
        if (in.p != in.end)
                return malformed("bytes after the end");
        *ret = state;
        return NULL;
}

void flow__report_encode(const struct replica_report *r, struct buf *b)
{
        buf_addc(b, (char)((r->object ? REPORT_OBJECT : 0) | (r->tombstone ? REPORT_TOMBSTONE : 0) |
                           (r->unconfirmed ? REPORT_UNCONFIRMED : 0) |
                           (r->doubtful ? REPORT_DOUBTFUL : 0) |
                           (r->disk_away || r->spared ? REPORT_DISK_AWAY : 0) |
                           (r->placeholder ? REPORT_PLACEHOLDER : 0) |
                           (r->deferred ? REPORT_DEFERRED : 0) | (r->lost ? REPORT_LOST : 0)));
        add_revision(b, r->revision);
        buf_add_varint(b, r->size);
        buf_add_varint(b, r->rows);
}

struct err *flow__report_decode(struct buf_reader *in, struct replica_report *ret)
{
        uint8_t flags = buf_get_u8(in);
        struct replica_report r = { .object = flags & REPORT_OBJECT,
                                    .tombstone = flags & REPORT_TOMBSTONE,
                                    .unconfirmed = flags & REPORT_UNCONFIRMED,
                                    .doubtful = flags & REPORT_DOUBTFUL,
                                    .disk_away =
                                            flags & REPORT_DISK_AWAY && flags & REPORT_DOUBTFUL,
                                    .spared =
                                            flags & REPORT_DISK_AWAY && !(flags & REPORT_DOUBTFUL),
                                    .placeholder = flags & REPORT_PLACEHOLDER,
                                    .deferred = flags & REPORT_DEFERRED,
                                    .lost = flags & REPORT_LOST };
        r.revision = get_revision(in);
        r.size = buf_get_varint(in);
        r.rows = buf_get_varint(in);
        if (in->bad)
                return malformed("report");
        *ret = r;
        return NULL;
}
