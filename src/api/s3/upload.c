/* api/s3/upload.c: multipart uploads, at the target that has the parts.
 *
 * A part's checksum, as the store keeps it, is its ETag (intake.h); a checksum of S3's follows behind
 * ' ' as "NAME base64". So the object's ETag and checksum are computed from those of the parts,
 * without reading the data again. */
#include <stdio.h>

#include "api/objects/objects.h"
#include "api/request/count.h"
#include "api/s3/body.h"
#include "api/s3/copy.h"
#include "api/s3/ask.h"
#include "api/s3/encrypt.h"
#include "api/s3/headers.h"
#include "api/s3/intake.h"
#include "api/s3/keys.h"
#include "api/s3/ops.h"
#include "api/s3/outside.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "api/s3/write.h"
#include "flow/cloud/transfer.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/input.h"
#include "flow/write/writer.h"
#include "os/clock.h"
#include "os/date.h"
#include "net/processing.h"
#include "s3/write.h"

#define PART_LEAST ((uint64_t)5 << 20) /* bytes of each but the last */
#define PARTS_LIST_MAX 1000u
#define PART_CKSUMS_MAX ((size_t)16 << 10) /* bytes of the object's pairs for them */

static struct str upload_id(const struct s3_req *q)
{
        return s3_param(q, S3_P_UPLOAD_ID);
}

/* ---- create ---- */

/* Which checksum the finished object shall have; "" for none. */
static struct err *wanted_cksum(struct s3_req *q, char ret[static 64])
{
        struct str name = s3_header(q, "x-amz-checksum-algorithm"), type_name = s3_header(q, "x-amz-checksum-type");
        enum s3_cksum kind;
        enum s3_cksum_type type;
        ret[0] = '\0';
        if (name.n == 0)
                return NULL;
        if (!s3_cksum_from_name(name, &kind))
                return s3_refuse(q, S3_INVALID_REQUEST, "Checksum algorithm provided is unsupported.");
        type = s3_cksum_type_default(kind);
        if (type_name.n > 0 && !s3_cksum_type_parse(type_name, &type))
                return s3_refuse(q, S3_INVALID_REQUEST, "Value for x-amz-checksum-type header is invalid.");
        if (!s3_cksum_type_possible(kind, type))
                return s3_refuse(q, S3_INVALID_REQUEST, "The %s checksum type cannot be used with the %s checksum algorithm.", s3_cksum_type_name(type),
                                 s3_cksum_name(kind));
        snprintf(ret, 64, "%s %s", s3_cksum_name(kind), s3_cksum_type_name(type));
        http_resp_header(q->r->rs, "x-amz-checksum-algorithm", str_of(s3_cksum_name(kind)));
        http_resp_header(q->r->rs, "x-amz-checksum-type", str_of(s3_cksum_type_name(type)));
        return NULL;
}

/* The checksum that the upload was made for, as its pairs tell. */
static void upload_cksum(struct str custom, enum s3_cksum *ret_kind, enum s3_cksum_type *ret_type)
{
        struct str rest = store_custom_get(custom, STR(S3_PAIR_UPLOAD)), name = str_cut(&rest, ' ');
        *ret_type = S3_CKSUM_COMPOSITE;
        if (!s3_cksum_from_name(name, ret_kind) || !s3_cksum_type_parse(rest, ret_type))
                *ret_kind = S3_CKSUM_NONE;
}

struct err *s3__create_upload(struct s3_req *q)
{
        AUTO_BUF struct buf pairs = BUF_INIT, b = BUF_INIT;
        AUTO_KEY struct data_key key;
        char id[FLOW_UPLOAD_ID_MAX], cksum[64];
        struct obj_cond cond = { .kind = COND_NONE };
        TRY(s3_write_condition(q, &cond)); /* MinIO's SDKs send it only here, and not with the completion */
        TRY(s3_check_absent(q, &cond));
        TRY(s3_pairs_of_request(q, true, &pairs));
        TRY(wanted_cksum(q, cksum));
        if (cksum[0] != '\0')
                s3_pair_set(&pairs, S3_PAIR_UPLOAD, str_of(cksum));
        if (q->user.n > 0)
                s3_pair_set(&pairs, S3_PAIR_BY, q->user);
        TRY(s3_seal_wanted(q, true, &key));
        if (flow_key_exists(&key))
                s3_pair_set(&pairs, S3_PAIR_SEAL, str_of(key.pair));
        TRY(buf_err(&pairs));
        TRY(flow_upload_create(q->r->node, q->r->bucket, q->r->object, buf_str(&pairs), id));
        s3_write_create_upload(&b, q->t.bucket, q->t.key, str_of(id));
        return s3_reply_xml(q, &b);
}

/* ---- parts ---- */

/* The key that encrypts the upload's parts, and the checksum that the completion requires of each part. */
static struct err *rules_of_upload(struct s3_req *q, struct data_key *ret_key, enum s3_cksum *ret_kind)
{
        struct str custom;
        enum s3_cksum_type type;
        TRY(flow_upload_custom(q->r->node, q->r->bucket, q->r->object, upload_id(q), q->r->arena, &custom));
        upload_cksum(custom, ret_kind, &type);
        enum s3_cksum sent = q->t.op == S3_OP_UPLOAD_PART ? q->body.rules.cksum : S3_CKSUM_NONE;
        if (*ret_kind != S3_CKSUM_NONE && sent != S3_CKSUM_NONE && sent != *ret_kind)
                return s3_refuse(q, S3_INVALID_REQUEST,
                                 "Checksum Type mismatch occurred: the upload was created with %s, but the part has %s. "
                                 "Send the part with the upload's algorithm, or without a checksum.",
                                 s3_cksum_name(*ret_kind), s3_cksum_name(sent));
        return s3_seal_of(q, "", custom, ret_key);
}

/* What the upload's pairs tell of it: how it is encrypted, and who began it. */
static struct err *about_upload(struct s3_req *q, struct str *ret_by)
{
        struct str custom;
        TRY(flow_upload_custom(q->r->node, q->r->bucket, q->r->object, upload_id(q), q->r->arena, &custom));
        if (s3_sealed_by_us(custom).n >
            0) /* the edge may have a policy that asks (s3_upload_ask) */
                http_resp_header(q->r->rs, "x-amz-server-side-encryption", s3_sealed_by_us(custom));
        *ret_by = store_custom_get(custom, STR(S3_PAIR_BY));
        if (q->passed_on && ret_by->n > 0)
                http_resp_header(q->r->rs, S3_UPLOAD_BY, *ret_by);
        return q->passed_on ? s3_upload_tell(q, custom) : NULL;
}

/* Ends the part whatever the outcome. */
static struct err *commit_part(struct flow_part *part, const char *etag, enum s3_cksum kind, const char *cksum)
{
        char kept[160];
        if (kind == S3_CKSUM_NONE)
                snprintf(kept, sizeof(kept), "%s", etag);
        else
                snprintf(kept, sizeof(kept), "%s %s %s", etag, s3_cksum_name(kind), cksum);
        return flow_part_commit(part, str_ends(str_of(etag), STR(S3_NO_MD5)) ? CKSUM_NONE : CKSUM_MD5, str_of(kept));
}

struct part_taking {
        struct s3_intake in; /* the first: what takes the body knows it alone */
        struct flow_part part;
};

/* Requires p->in.key. */
static struct err *begin_part(struct s3_req *q, const struct s3_body_rules *rules, struct part_taking *p)
{
        TRY(flow_upload_part_begin_anywhere(q->r->node, q->r->bucket, q->r->object, upload_id(q), q->t.part_number, rules->length, &p->in.key, &p->part));
        s3_intake_begin(&p->in, q->r, rules, flow_part_write, &p->part);
        return NULL;
}

/* The part is in the store, or something went wrong. */
static struct err *part_taken(struct s3_req *q, void *arg, struct err *e)
{
        struct part_taking *p = arg;
        const struct s3_body *body = &q->body;
        char etag[S3_INTAKE_ETAG_MAX], text[S3_CKSUM_TEXT_MAX] = "";
        e = s3_intake_end(&p->in, e, etag);
        if (e != NULL) {
                flow_part_abort(&p->part);
                return e;
        }
        if (body->rules.cksum != S3_CKSUM_NONE) {
                s3_cksum_text(body->rules.cksum, body->cksum_value, text);
                http_resp_header(q->r->rs, s3_cksum_header(body->rules.cksum), str_of(text));
        }
        TRY(commit_part(&p->part, etag, body->rules.cksum, text));
        api__count_part(q->r, body->got);
        http_resp_headerf(q->r->rs, "ETag", "\"%s\"", etag);
        s3_reply_empty(q, 200);
        return NULL;
}

struct err *s3__upload_part(struct s3_req *q)
{
        struct part_taking *p = arena_new(q->r->arena, struct part_taking);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (q->t.part_number == 0)
                return s3_refuse(q, S3_INVALID_ARGUMENT, "Part number must be an integer between 1 and 10000, inclusive");
        enum s3_cksum kind;
        TRY(rules_of_upload(q, &p->in.key, &kind));
        if (q->body.rules.cksum == S3_CKSUM_NONE) /* a presigned part has none */
                s3_body_compute(&q->body, kind);
        TRY(begin_part(q, &q->body.rules, p));
        s3_body_into(q, flow_part_lend, &p->part);
        return s3_take_body(q, s3_intake_write, part_taken, p);
}

/* "bytes=first-last", both given, inside the source. */
static struct err *source_range(struct s3_req *q, uint64_t size, uint64_t *ret_offset, uint64_t *ret_length)
{
        struct str range = s3_header(q, "x-amz-copy-source-range");
        *ret_offset = 0;
        *ret_length = size;
        if (range.n == 0)
                return NULL;
        struct str rest = range, first, last;
        uint64_t from, to;
        if (!str_starts(range, STR("bytes=")))
                return s3_refuse(q, S3_INVALID_ARGUMENT, "The x-amz-copy-source-range value must be of the form bytes=first-last");
        rest = str_skip(range, 6);
        first = str_cut(&rest, '-');
        last = rest;
        if (!str_u64(first, &from) || !str_u64(last, &to) || from > to)
                return s3_refuse(q, S3_INVALID_ARGUMENT, "The x-amz-copy-source-range value must be of the form bytes=first-last");
        if (to >= size)
                return s3_refuse(q, S3_INVALID_RANGE, "Range specified is not valid for source object of size: %lu", (unsigned long)size);
        *ret_offset = from;
        *ret_length = to - from + 1;
        return NULL;
}

static struct err *copy_part(struct s3_source *s, struct s3_intake *in, uint64_t offset, uint64_t length)
{
        AUTO_FREE char *step = malloc(S3_STEP);
        if (step == NULL)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t end = offset + length; offset < end;) {
                size_t n = (size_t)MIN((uint64_t)S3_STEP, end - offset);
                TRY(s3__source_read(s, offset, step, n));
                TRY(s3_intake_write(in, step, n));
                offset += n;
        }
        return NULL;
}

static struct err *part_from(struct s3_req *q, struct s3_source *s, char ret_etag[static S3_INTAKE_ETAG_MAX], char ret_cksum[static S3_CKSUM_TEXT_MAX])
{
        uint64_t offset, length;
        struct part_taking p;
        enum s3_cksum kind;
        TRY(rules_of_upload(q, &p.in.key, &kind));
        s3_cksum_init(&s->cksum, kind);
        TRY(source_range(q, s->size, &offset, &length));
        struct s3_body_rules rules = { .length = (int64_t)length };
        if (flow_input_is_remote(s->meta))
                http_note_processing();
        TRY(begin_part(q, &rules, &p));
        struct err *e = s3_intake_end(&p.in, copy_part(s, &p.in, offset, length), ret_etag);
        if (e != NULL) {
                flow_part_abort(&p.part);
                return e;
        }
        TRY(commit_part(&p.part, ret_etag, s->cksum.kind, s3__source_cksum(s, ret_cksum)));
        api__count_part(q->r, length);
        return NULL;
}

struct err *s3__upload_part_copy(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_source s;
        char etag[S3_INTAKE_ETAG_MAX], cksum[S3_CKSUM_TEXT_MAX] = "";
        if (q->t.part_number == 0)
                return s3_refuse(q, S3_INVALID_ARGUMENT, "Part number must be an integer between 1 and 10000, inclusive");
        TRY(s3__source_open(q, &s));
        struct err *e = part_from(q, &s, etag, cksum);
        s3__source_close(&s);
        TRY(e);
        s3_write_copy(&b, true, str_of(etag), date_now_ns(), s.cksum.kind, str_of(cksum));
        return s3_reply_xml(q, &b);
}

struct err *s3__list_parts(struct s3_req *q)
{
        struct upload_part *parts;
        unsigned n, first = 0, most;
        struct s3_owner owner, by;
        struct str began;
        struct s3_parts_head h = { .bucket = q->t.bucket, .key = q->t.key, .upload_id = upload_id(q), .owner = &owner, .by = &by };
        AUTO_BUF struct buf b = BUF_INIT;
        TRY(s3_judge(q, s3_target_count(&q->t, S3_P_MAX_PARTS, PARTS_LIST_MAX, PARTS_LIST_MAX, &most, &q->fault)));
        TRY(s3_judge(q, s3_target_count(&q->t, S3_P_PART_NUMBER_MARKER, 0, S3_PARTS_MAX, &h.marker, &q->fault)));
        TRY(about_upload(q, &began));
        TRY(s3_rules_owner(q, &owner));
        by = began.n > 0 ? s3_named(q, began) : owner;
        TRY(flow_upload_parts(q->r->node, q->r->bucket, q->r->object, upload_id(q), q->r->arena, &parts, &n));
        while (first < n && parts[first].part <= h.marker)
                first++;
        unsigned end = MIN(n, first + most);
        h.max_parts = most;
        h.truncated = end < n;
        h.next_marker = end > first ? parts[end - 1].part : h.marker;
        h.url = str_eq(s3_param(q, S3_P_ENCODING_TYPE), STR("url"));
        s3_write_parts_begin(&b, &h);
        for (unsigned i = first; i < end; i++) {
                struct str rest = parts[i].cksum, etag = str_cut(&rest, ' '), name = str_cut(&rest, ' ');
                enum s3_cksum kind = S3_CKSUM_NONE;
                if (!s3_cksum_from_name(name, &kind))
                        kind = S3_CKSUM_NONE;
                s3_write_part(&b, parts[i].part, etag, parts[i].size, parts[i].mtime_ns, kind, rest);
        }
        s3_write_parts_end(&b);
        return s3_reply_xml(q, &b);
}

struct err *s3__abort_upload(struct s3_req *q)
{
        TRY(flow_upload_abort(q->r->node, q->r->bucket, q->r->object, upload_id(q)));
        s3_reply_empty(q, 204);
        return NULL;
}

/* ---- complete ---- */

/* The object's ETag: the MD5 of its parts' ETags, and their number. */
struct etag_of_parts {
        struct s3_cksum_parts sum;
        bool lacks_md5; /* a part's ETag is random, so clients cannot compute the object's */
};

/* What comes out of the parts. */
struct finished {
        struct etag_of_parts etag;
        struct s3_cksum_parts cksum;
        struct buf sizes;  /* "N*size,…" */
        struct buf cksums; /* "base64,…" */
        uint64_t size; /* of all parts */
        uint64_t run, run_size;
        unsigned *numbers;
};

static bool md5_value(struct str hex, unsigned char ret[static S3_CKSUM_MAX])
{
        uint64_t half[2];
        if (hex.n != 32 || !str_hex64((struct str){ hex.p, 16 }, &half[0]) || !str_hex64(str_skip(hex, 16), &half[1]))
                return false;
        for (unsigned i = 0; i < 16; i++)
                ret[i] = (unsigned char)(half[i / 8] >> (56 - 8 * (i % 8)));
        return true;
}

static void etag_init(struct etag_of_parts *t)
{
        s3_cksum_parts_init(&t->sum, S3_CKSUM_ETAG, S3_CKSUM_COMPOSITE);
        t->lacks_md5 = false;
}

/* False if no part can have this ETag. */
static bool etag_add(struct etag_of_parts *t, struct str of_part)
{
        unsigned char value[S3_CKSUM_MAX];
        if (str_ends(of_part, STR(S3_NO_MD5))) {
                of_part.n -= strlen(S3_NO_MD5);
                t->lacks_md5 = true;
        }
        if (!md5_value(of_part, value))
                return false;
        s3_cksum_parts_add(&t->sum, value, 0);
        return true;
}

static void etag_text(struct etag_of_parts *t, char ret[static S3_CKSUM_TEXT_MAX])
{
        s3_cksum_parts_text(&t->sum, ret);
        if (t->lacks_md5)
                memcpy(ret + 32, S3_NO_MD5, sizeof(S3_NO_MD5));
}

static void end_run(struct finished *f)
{
        if (f->run == 0)
                return;
        flow_parts_text_add(&f->sizes, f->run, f->run_size);
        f->run = 0;
}

/* Compares one named part with the stored one, and takes it in. */
static struct err *add_part(struct s3_req *q, struct finished *f, const struct s3_complete_part *want, const struct upload_part *have, bool last)
{
        unsigned char value[S3_CKSUM_MAX];
        uint64_t size = have->size;
        struct str rest = have->cksum, etag = str_cut(&rest, ' '), kind_name = str_cut(&rest, ' ');
        enum s3_cksum kind = S3_CKSUM_NONE;
        if (!etag_add(&f->etag, etag) || (want->etag.n > 0 && !str_eq_nocase(want->etag, etag)))
                return s3_refuse(q, S3_INVALID_PART, NULL);
        if (!last && size < PART_LEAST)
                return s3_refuse(q, S3_ENTITY_TOO_SMALL, NULL);
        bool known = s3_cksum_from_name(kind_name, &kind) && s3_cksum_parse(kind, rest, value);
        if (want->cksum != S3_CKSUM_NONE && (!known || kind != want->cksum || memcmp(value, want->value, s3_cksum_size(kind)) != 0))
                return s3_refuse(q, S3_INVALID_PART, NULL);
        if (f->cksum.kind != S3_CKSUM_NONE) {
                if (!known || kind != f->cksum.kind)
                        return s3_refuse(q, S3_INVALID_REQUEST, "The upload was created using a %s checksum. The complete request must include the checksum for each part.",
                                         s3_cksum_name(f->cksum.kind));
                s3_cksum_parts_add(&f->cksum, value, size);
                if (f->cksums.n > 0)
                        buf_addc(&f->cksums, ',');
                buf_adds(&f->cksums, rest);
        }
        if (f->run > 0 && f->run_size != size)
                end_run(f);
        f->size += size;
        f->run_size = size;
        f->run++;
        return NULL;
}

static struct err *collect(struct s3_req *q, const struct s3_complete *c, struct finished *f)
{
        struct upload_part *have;
        unsigned n, at = 0;
        TRY(flow_upload_parts(q->r->node, q->r->bucket, q->r->object, upload_id(q), q->r->arena, &have, &n));
        for (unsigned i = 0; i < c->n; i++) {
                while (at < n && have[at].part < c->parts[i].number)
                        at++;
                if (at == n || have[at].part != c->parts[i].number)
                        return s3_refuse(q, S3_INVALID_PART, NULL);
                TRY(add_part(q, f, &c->parts[i], &have[at], i + 1 == c->n));
                f->numbers[i] = c->parts[i].number;
        }
        end_run(f);
        return buf_err(&f->sizes);
}

/* Whether it is the checksum that came out; some clients tell a composite one without the number of parts. */
static bool is_cksum(struct str promised, struct str have)
{
        ptrdiff_t dash = str_find(have, '-');
        return str_eq(promised, have) || (dash > 0 && str_eq(promised, (struct str){ have.p, (size_t)dash }));
}

/* The size of the whole, if the request says one. */
static struct err *judge_promises(struct s3_req *q, const struct finished *f)
{
        struct str text = s3_header(q, "x-amz-mp-object-size");
        uint64_t size;
        if (text.p == NULL || (str_u64(text, &size) && size == f->size))
                return NULL;
        return s3_refuse(q, S3_INVALID_REQUEST, "The provided 'x-amz-mp-object-size' header does not match the size of the parts");
}

/* Whether the object remembers the ID of its upload. */
static bool stores_id(const struct s3_req *q)
{
        return !flow_commit_is_transfer(q->r->bucket);
}

static struct err *finish(struct s3_req *q, const struct s3_complete *c, struct finished *f, char ret_etag[static S3_CKSUM_TEXT_MAX],
                          char ret_cksum[static S3_CKSUM_TEXT_MAX])
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        struct flow_put_options o = { .has_custom = true, .parts_suffice = true };
        struct obj_meta m = { .has_id = bucket_versions(&q->r->bucket->props) == VERSIONS_ON };
        char value[128];
        TRY(s3_write_condition(q, &o.cond));
        TRY(api__checksum_headers(q->r, &o.verify, &o.verify_type, &o.verify_value));
        TRY(collect(q, c, f));
        TRY(judge_promises(q, f));
        etag_text(&f->etag, ret_etag);
        buf_add_lstr(&pairs, STR(S3_PAIR_ETAG));
        buf_add_lstr(&pairs, str_of(ret_etag));
        ret_cksum[0] = '\0';
        if (f->cksum.kind != S3_CKSUM_NONE) {
                s3_cksum_parts_text(&f->cksum, ret_cksum);
                struct str promised = s3_header(q, s3_cksum_header(f->cksum.kind));
                if (promised.p != NULL && !is_cksum(promised, str_of(ret_cksum)))
                        return s3_refuse(q, S3_BAD_DIGEST, "The %s you specified did not match the calculated checksum.", s3_cksum_name(f->cksum.kind));
                snprintf(value, sizeof(value), "%s %s %s", s3_cksum_name(f->cksum.kind), s3_cksum_type_name(f->cksum.type), ret_cksum);
                buf_add_lstr(&pairs, STR(S3_PAIR_CKSUM));
                buf_add_lstr(&pairs, str_of(value));
                TRY(buf_err(&f->cksums));
                if (f->cksums.n <= PART_CKSUMS_MAX) {
                        buf_add_lstr(&pairs, STR(S3_PAIR_PART_CKSUMS));
                        buf_add_lstr(&pairs, buf_str(&f->cksums));
                }
        }
        buf_add_lstr(&pairs, STR(S3_PAIR_PARTS));
        buf_add_lstr(&pairs, buf_str(&f->sizes));
        buf_add_lstr(&pairs, STR(S3_PAIR_UPLOAD));
        buf_add_lstr(&pairs, stores_id(q) ? str_printf(q->r->arena, S3_COMPLETED STR_FMT, STR_ARG(upload_id(q))) : STR_NONE);
        buf_add_lstr(&pairs, STR(S3_PAIR_BY));
        buf_add_lstr(&pairs, STR_NONE);
        TRY(buf_err(&pairs));
        o.custom = buf_str(&pairs);
        if (flow_commit_is_transfer(q->r->bucket)) {
                TRY(s3_check_absent(q, &o.cond));
                http_note_processing();
        }
        TRY(flow_upload_complete(q->r->node, q->r->bucket, q->r->object, upload_id(q), f->numbers, c->n, &o, &m.stamp));
        m.born = m.stamp.hlc;
        if (m.born != 0)
                s3_written_header(q, &m);
        return NULL;
}

/* An object in a cloud has the cloud's ETag. */
static void take_cloud_etag(struct s3_req *q, char etag[static S3_CKSUM_TEXT_MAX])
{
        char theirs[80];
        struct obj_meta m;
        if (!bck_is_remote(&q->r->bck))
                return;
        AUTO_ERR struct err *e = flow_head_anywhere(q->r->node, q->r->bucket, q->r->object, q->r->arena, &m);
        if (e != NULL)
                return;
        str_copy(etag, S3_CKSUM_TEXT_MAX, s3_bare(str_of(s3_etag(&m, theirs))));
        s3_cloud_encryption_headers(q, m.custom);
}

static struct err *complete(struct s3_req *q, const struct s3_complete *c, struct str custom)
{
        struct finished f = { .sizes = BUF_INIT, .cksums = BUF_INIT };
        char etag[S3_CKSUM_TEXT_MAX], cksum[S3_CKSUM_TEXT_MAX] = "";
        enum s3_cksum kind = S3_CKSUM_NONE;
        enum s3_cksum_type type = S3_CKSUM_COMPOSITE;
        AUTO_BUF struct buf b = BUF_INIT;
        f.numbers = arena_alloc(q->r->arena, c->n * sizeof(*f.numbers));
        if (f.numbers == NULL)
                return err_static(ERR_NO_MEMORY);
        upload_cksum(custom, &kind, &type);
        TRY(s3_seal_prove(q, custom, kind != S3_CKSUM_NONE));
        etag_init(&f.etag);
        if (kind != S3_CKSUM_NONE)
                s3_cksum_parts_init(&f.cksum, kind, type);
        struct err *e = finish(q, c, &f, etag, cksum);
        buf_fini(&f.sizes);
        buf_fini(&f.cksums);
        TRY(e);
        api__count_completed(q->r);
        take_cloud_etag(q, etag);
        s3_write_complete_upload(&b, s3_location(q), q->t.bucket, q->t.key, str_of(etag), kind, type, cksum[0] != '\0' ? str_of(cksum) : STR_NONE);
        return s3_reply_xml(q, &b);
}

/* ---- a repeated completion ---- */

enum result {
        RESULT_NONE,
        RESULT_BY_ETAG, /* the object has these parts, and does not name its upload */
        RESULT_BY_ID,
};

/* Whether the current object is the result of this completion. Only a temporary failure is an error. */
static struct err *find_result(struct s3_req *q, const struct s3_complete *c, struct obj_meta *ret_meta, enum result *ret)
{
        struct etag_of_parts parts;
        char etag[S3_CKSUM_TEXT_MAX];
        *ret = RESULT_NONE;
        struct err *e = flow_head_anywhere(q->r->node, q->r->bucket, q->r->object, q->r->arena, ret_meta);
        if (e != NULL && !err_code_retry(e->code)) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        struct str id = store_custom_get(ret_meta->custom, STR(S3_PAIR_UPLOAD));
        bool has_id = str_starts(id, STR(S3_COMPLETED));
        if (has_id && !str_eq(str_skip(id, strlen(S3_COMPLETED)), upload_id(q)))
                return NULL;
        etag_init(&parts);
        bool valid = true;
        for (unsigned i = 0; valid && i < c->n; i++)
                valid = etag_add(&parts, c->parts[i].etag);
        etag_text(&parts, etag);
        if (valid && str_eq(store_custom_get(ret_meta->custom, STR(S3_PAIR_ETAG)), str_of(etag)))
                *ret = has_id ? RESULT_BY_ID : RESULT_BY_ETAG;
        return NULL;
}

static struct err *respond_again(struct s3_req *q, const struct obj_meta *m)
{
        AUTO_BUF struct buf b = BUF_INIT;
        enum s3_cksum kind = S3_CKSUM_NONE;
        enum s3_cksum_type type = S3_CKSUM_COMPOSITE;
        struct str cksum = STR_NONE;
        if (!s3_object_cksum(m, &kind, &type, &cksum))
                cksum = STR_NONE;
        TRY(s3_seal_prove(q, m->custom, false));
        s3_written_header(q, m);
        s3_write_complete_upload(&b, s3_location(q), q->t.bucket, q->t.key, store_custom_get(m->custom, STR(S3_PAIR_ETAG)), kind, type, cksum);
        return s3_reply_xml(q, &b);
}

/* An upload outlives its completion if the owner crashes between the two steps. Completing it again would write a second
 * version, or fail its own condition. */
static bool was_left_over(struct s3_req *q, const struct s3_complete *c, struct obj_meta *ret)
{
        enum result result = RESULT_NONE;
        if (stores_id(q))
                err_free(find_result(q, c, ret, &result)); /* the write itself reports a failure */
        if (result == RESULT_BY_ID)
                err_free(flow_upload_abort(q->r->node, q->r->bucket, q->r->object, upload_id(q)));
        return result == RESULT_BY_ID;
}

/* Takes e, the failure of a completion, which an earlier request for the same completion may have caused. */
static struct err *respond_if_repeated(struct s3_req *q, const struct s3_complete *c, struct err *e)
{
        struct obj_meta m;
        enum result result = RESULT_NONE;
        bool is_gone = err_code(e) == ERR_UPLOAD_NOT_FOUND;
        bool is_overtaken = stores_id(q) && (err_code(e) == ERR_PRECONDITION || q->fault.code == S3_PRECONDITION_FAILED);
        if (!is_gone && !is_overtaken)
                return e;
        struct err *unknown = find_result(q, c, &m, &result);
        if (unknown != NULL)
                return is_gone ? err_first(unknown, e) : err_first(e, unknown);
        if (result == RESULT_NONE || (result == RESULT_BY_ETAG && !is_gone))
                return e;
        err_free(e);
        q->fault = (struct s3_fault){ .code = S3_OK };
        return respond_again(q, &m);
}

struct err *s3__complete_upload(struct s3_req *q)
{
        struct s3_complete c;
        struct str text, custom = STR_NONE;
        struct obj_meta m;
        size_t headers = q->r->rs->head.n;
        TRY(s3_read_all(q, S3_READ_COMPLETE_MAX, &text));
        TRY(s3_judge(q, s3_read_complete(q->r->arena, text, &c, &q->fault)));
        struct err *e = flow_upload_custom(q->r->node, q->r->bucket, q->r->object, upload_id(q), q->r->arena, &custom);
        if (e == NULL)
                e = was_left_over(q, &c, &m) ? respond_again(q, &m) : complete(q, &c, custom);
        if (e == NULL)
                return NULL;
        q->r->rs->head.n = headers;
        return respond_if_repeated(q, &c, e);
}
