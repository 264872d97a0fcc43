/* flow/site/settings.h: the settings of a bucket as named values, which replication and restores
 * compare and apply one by one. Threads: workers. */
#ifndef ORLOP_FLOW_SITE_SETTINGS_H
#define ORLOP_FLOW_SITE_SETTINGS_H

#include "base/json.h"
#include "flow/flow.h"
#include "net/rpc_fields.h"
#include "s3/target.h"

/* {NAME: value} from a bucket's properties and documents, which may be null. A setting that the
 * bucket lacks is absent. The caller json_decref()s. */
MUST_CHECK struct err *flow_settings_of(const struct bucket_props *p, const json_t *s3,
                                        json_t *quota, json_t **ret);
/* The same for a bucket of this cluster. */
MUST_CHECK struct err *flow_settings_get(struct node *n, const struct bucket *b, json_t **ret);
/* The S3 operation that changes a setting. S3_OP_NONE: only administrators can. */
enum s3_op flow_setting_op(const char *name);
/* Whether this cluster can enforce a value. */
MUST_CHECK struct err *flow_setting_check(struct node *n, const char *name, const json_t *value);
/* Applies {NAME: value}, at any node. JSON null removes a setting, except versioning and Object Lock. */
MUST_CHECK struct err *flow_settings_change(struct node *n, const struct bucket *b,
                                            const json_t *changes);
/* Makes a policy that names the bucket `from` name the bucket `to`. */
MUST_CHECK struct err *flow_settings_rename(json_t *settings, struct str from, struct str to);
/* The primary's side of flow_settings_change(). */
MUST_CHECK struct err *flow__settings_serve(struct rpc_req *rq);
extern const struct rpc_spec flow__settings_spec;

#endif
