/* flow/shard/member.c: one member of a shard, by name. */
#define LOG_FOLDER "flow"
#include "archive/index_some.h"
#include "base/log.h"
#include "flow/shard/cache.h"
#include "flow/shard/select.h"

struct err *flow_shard_select(struct flow_shard *s, const struct str *names, size_t n)
{
        if (s->index != NULL)
                return NULL;
        log_debug("reading a whole shard to find %zu members", n);
        return flow__archive_err(archive_index_build_some(s->format, &s->source, names, n, &s->index), s);
}

struct err *flow_shard_find(struct flow_shard *s, struct str name, struct archive_member *ret)
{
        uint32_t i;
        ASSERT(s->index != NULL);
        if (!archive_index_find(s->index, name, &i))
                return err_static(ERR_NOT_FOUND);
        archive_index_member(s->index, i, ret);
        return archive_index_check(s->index, i);
}

bool flow_shard_checksum(const struct flow_shard *s, struct str name, uint32_t *ret_crc32c)
{
        uint32_t i;
        return s->object.content != NULL && content_bypasses_cache(s->object.content) && s->index != NULL &&
               archive_index_find(s->index, name, &i) && archive_index_checksum(s->index, i, ret_crc32c);
}

struct err *flow_shard_member(struct flow_shard *s, struct str name, struct archive_member *ret, struct archive_reader **io_reader)
{
        AUTO_ARCHIVE_READER struct archive_reader *before = *io_reader;
        uint32_t i;
        *io_reader = NULL;
        ASSERT(s->index != NULL);
        if (!archive_index_find(s->index, name, &i))
                return err_static(ERR_NOT_FOUND);
        archive_index_member(s->index, i, ret);
        if (ret->plain)
                return NULL;
        if (before == NULL)
                return archive_index_open(s->index, i, &s->source, io_reader);
        TRY(archive_index_move(before, i));
        *io_reader = before;
        before = NULL;
        return NULL;
}
