/* flow/site/evidence.c: see evidence.h. */
#include "flow/site/evidence.h"

#include "os/clock.h"

#define CLOCK_SKEW_NS ((uint64_t)900 * NS_PER_SEC) /* between two sites */

/* A restored snapshot brings back old entries and approvals. They say nothing about the versions
 * that were written between the snapshot and the restart. */
static bool covers(const struct site_evidence *e, uint64_t time, uint64_t born)
{
        return time != 0 && (born <= time || (born >= e->started && born - time <= CLOCK_SKEW_NS));
}

static bool explains(const struct site_evidence *e, const struct changed_name *c,
                     enum site_harm harm, uint64_t born, bool maybe_null)
{
        /* An earlier attempt at this entry may have sent the version after its delete. */
        if (born >= MAX(c->made, e->started))
                return true;
        if (c->version == SITE_APPROVED)
                return covers(e, c->time, born);
        bool same = c->version != 0 ? c->version == born : maybe_null && covers(e, c->time, born);
        if (!same)
                return false;
        if (c->kind == CHANGE_WRITE || c->kind == CHANGE_MARKER)
                return harm == HARM_REPLACE;
        return change_kind_deletes(c->kind) || harm == HARM_REVERT;
}

bool flow__is_explained(const struct site_evidence *e, struct str name, enum site_harm harm,
                        uint64_t born, bool maybe_null)
{
        if (e == NULL || covers(e, e->approved, born))
                return true;
        for (unsigned i = 0; i < e->n; i++)
                if (str_eq(e->changes[i].name, name) &&
                    explains(e, &e->changes[i], harm, born, maybe_null))
                        return true;
        return false;
}

bool flow__is_deleted(const struct site_evidence *e, struct str name, uint64_t born, bool by_marker)
{
        for (unsigned i = 0; e != NULL && i < e->n; i++) {
                const struct changed_name *c = &e->changes[i];
                if (!str_eq(c->name, name) || c->version == SITE_APPROVED)
                        continue;
                if (explains(e, c, HARM_DELETE, born, true) ||
                    (by_marker && c->kind == CHANGE_MARKER && covers(e, c->time, born)))
                        return true;
        }
        return false;
}

bool flow__is_evidence(const struct changed_name *c, bool to_orlop)
{
        return c->kind != CHANGE_WRITE && (c->kind != CHANGE_MARKER || !to_orlop);
}

void flow__evidence_pack(const struct changed_name *c, struct buf *ret)
{
        buf_add_varint(ret, c->kind);
        buf_add_varint(ret, c->version);
        buf_add_varint(ret, c->time);
        buf_add_lstr(ret, c->name);
}

bool flow__evidence_unpack(struct buf_reader *r, struct changed_name *ret)
{
        uint64_t kind = buf_get_varint(r), version = buf_get_varint(r), time = buf_get_varint(r);
        struct str name = buf_get_lstr(r);
        if (r->bad || kind >= CHANGE_KINDS || time > INT64_MAX || name.n == 0 ||
            name.n > OBJECT_NAME_MAX)
                return false;
        *ret = (struct changed_name){ .name = name,
                                      .made = time,
                                      .kind = (enum change_kind)kind,
                                      .version = version,
                                      .time = time };
        return true;
}
