"""Builds the OpenAPI description of the native API for tests/docs/reference.

Routes and examples come from notes/routes.txt, bucket properties from the program, and the members of request messages
from the field tables that decode them. The responses are described here; tests/docs/published compares them with a node's.
The version is 3.1, because 3.0 forbids the bodies that this API sends with GET and DELETE."""

import pathlib
import re
from typing import Any

Json = dict[str, Any]
SOURCES = pathlib.Path(__file__).resolve().parents[2] / "src"
STRING: Json = {"type": "string"}
INTEGER: Json = {"type": "integer"}
BOOLEAN: Json = {"type": "boolean"}
DIGITS: Json = {"type": "string", "pattern": "^[0-9]+$"}
FIELD_TYPES: dict[str, Json] = {
    "STR": STRING, "INT": INTEGER, "BOOL": BOOLEAN, "U64S": {"type": ["string", "integer"]}, "DURATION": {"type": ["string", "integer"]},
    "OBJECT": {"type": "object"}, "ARRAY": {"type": "array", "items": STRING}}
OBJECT, BUCKET = "/v1/objects/{bucket}/{object}", "/v1/buckets/{bucket}"


def ref(name: str) -> Json:
    return {"$ref": f"#/components/schemas/{name}"}


def array(items: Json) -> Json:
    return {"type": "array", "items": items}


def record(required: Json, optional: Json | None = None) -> Json:
    return {"type": "object", "properties": required | (optional or {})} | ({"required": list(required)} if required else {})


def fields(file: str, struct: str) -> Json:
    """The members that the server decodes into this struct."""
    rows = re.findall(rf'JSON_FIELD\(struct {struct}, "([^"]+)", JSON_F_(\w+),', (SOURCES / file).read_text())
    assert rows, f"src/{file} has no field table for struct {struct}"
    return {name: ref("Bucket") if name in ("tobck", "to") else FIELD_TYPES.get(kind, {}) for name, kind in rows}


def bucket_properties(keys: list[Json]) -> Json:
    root = record({})
    for k in keys:
        *sections, name = k["key"].split(".")
        at = root
        for section in sections:
            at = at["properties"].setdefault(section, record({}))
        # Numbers of 64 bits are strings, and sizes and durations can be either.
        kind = ref("Bucket") if name == "backend_bck" else BOOLEAN if k["type"] == "bool" else {"type": ["string", "integer"]}
        at["properties"][name] = kind | {"description": k["description"]}
    return root


def schemas(properties: list[Json]) -> Json:
    selection = {"objnames": array(STRING), "template": STRING}
    counts = {state: INTEGER for state in ("healthy", "degraded", "at_risk", "unavailable", "unprotected", "unchecked")}
    nodes = {"type": "object", "additionalProperties": ref("Node")}
    return {
        "Error": record({"status": INTEGER, "message": STRING}, {"tcode": STRING, "method": STRING, "url_path": STRING, "node": STRING}),
        "Bucket": record({"name": STRING}, {"provider": STRING, "namespace": record({}, {"uuid": STRING, "name": STRING})}),
        "BucketProperties": bucket_properties(properties),
        "Selection": record({}, selection),
        "ListOptions": record({}, fields("api/buckets/list.c", "list_msg")),
        "CopyOptions": record({}, selection | fields("api/buckets/jobs.c", "copy_msg")),
        "RechunkOptions": record({}, fields("api/buckets/jobs.c", "rechunk_msg")),
        "ArchiveOptions": record({}, selection | fields("api/buckets/shard_jobs.c", "archive_msg")),
        "ShardOptions": record({}, fields("api/buckets/shard_jobs.c", "shard_msg")),
        "PrefetchOptions": record({}, selection | fields("api/buckets/cloud.c", "prefetch_msg")),
        "PromotePreviewOptions": record({}, fields("api/objects/promote.c", "preview")),
        "PromoteOptions": record({}, fields("api/objects/promote.c", "message")),
        "KeyOptions": record({}, fields("api/s3/key_routes.c", "wanted")),
        "RemovedBucket": record({}, fields("api/buckets/removed.c", "wish")),
        "BatchRequest": record({"in": array(record({}, fields("api/objects/batch_read.c", "batch_in")))},
                               fields("api/objects/batch_read.c", "batch_msg")),
        "ObjectList": record({"uuid": STRING, "continuation_token": STRING,
                              "entries": {"type": ["array", "null"], "items": ref("ObjectEntry")}}, {"flags": INTEGER}),
        "ObjectEntry": record({"name": STRING}, {"size": DIGITS, "checksum": STRING, "atime": STRING, "version": STRING,
                                                 "location": STRING, "custom-md": STRING, "copies": INTEGER, "flags": INTEGER}),
        "Node": record({"daemon_id": STRING, "daemon_type": {"enum": ["proxy", "target"]}, "flags": INTEGER,
                        "public_net": record({"direct_url": STRING})}),
        "ClusterMap": record({"uuid": STRING, "version": DIGITS, "proxy_si": ref("Node"), "pmap": nodes, "tmap": nodes}),
        "Health": record({
            "healthy": BOOLEAN, "without": {"type": ["string", "null"]}, "problems": array(STRING), "notes": array(STRING),
            "nodes": array(record({"id": STRING, "proxy": STRING, "target": STRING, "state": {"enum": ["up", "unreachable", "down"]}})),
            "disks_down": array(record({"node": STRING, "path": STRING, "state": STRING}))}, {
            "may_stop": BOOLEAN, "warnings": array(STRING), "objects": record(counts), "buckets": array(record({"bucket": STRING, "redundancy": STRING} | counts)),
            "repair": record({"running": BOOLEAN, "objects_left": INTEGER, "blockers": array(STRING)})}),
    }


# The schema of an action's `value`. Other actions take theirs from their example.
VALUES = {
    "list": "ListOptions", "create-bck": "BucketProperties", "set-bprops": "BucketProperties", "copy-bck": "CopyOptions",
    "copy-listrange": "CopyOptions", "etl-bck": "CopyOptions", "etl-listrange": "CopyOptions", "delete-listrange": "Selection",
    "evict-listrange": "Selection", "prefetch-listrange": "PrefetchOptions", "rechunk": "RechunkOptions", "archive": "ArchiveOptions",
    "index-shard": "ShardOptions", "summary-shard": "ShardOptions", "promote": "PromoteOptions", "add-s3-key": "KeyOptions",
    "promote-preview": "PromotePreviewOptions",
    "restore-bucket": "RemovedBucket", "purge-bucket": "RemovedBucket"}
BYTES: Json = {"application/octet-stream": {"schema": {"type": "string", "contentMediaType": "application/octet-stream"}}}
ID: Json = {"text/plain": {"schema": STRING | {"description": "The ID of the job or upload, if the action starts one."}}}
OBJECT_HEADERS = {name: {"schema": STRING} for name in ("Ais-Checksum-Type", "Ais-Checksum-Value", "Ais-Version")}


def as_json(*choices: Json) -> Json:
    return {"application/json": {"schema": choices[0] if len(choices) == 1 else {"anyOf": list(choices)}}}


RESPONSES: dict[tuple[str, str], Json] = {
    ("GET", OBJECT): {"content": BYTES, "headers": OBJECT_HEADERS},
    ("HEAD", OBJECT): {"headers": OBJECT_HEADERS},
    ("POST", OBJECT): {"content": ID},
    ("GET", "/v1/ml/moss/{bucket}"): {"content": {"application/x-tar": {}, "multipart/mixed": {}, **BYTES}},
    **{(method, "/v1/pages"): {"content": {"application/http": {}}} for method in ("POST", "PUT")},
    ("GET", "/v1/buckets"): {"content": as_json(array(ref("Bucket")))},
    ("GET", BUCKET): {"content": as_json(ref("ObjectList"), {"type": ["object", "array"], "description": "Actions other than `list`."}) | ID},
    ("HEAD", BUCKET): {"headers": {"Ais-Bucket-Props": {"content": as_json(ref("BucketProperties"))}}},
    **{(method, BUCKET): {"content": ID} for method in ("POST", "PUT", "PATCH", "DELETE")},
    **{("GET", path): {"content": as_json(ref("ClusterMap"), {"description": "Values of `what` other than `smap`."})}
       for path in ("/v1/daemon", "/v1/cluster")},
    ("GET", "/v1/orlop/{what}"): {"content": as_json(ref("Health"), {"description": "Values of `what` other than `health`."})},
    ("POST", "/v1/authn/users/{user}"): {"content": as_json(record({"token": STRING}))},
    ("GET", "/metrics"): {"content": {"text/plain": {"schema": STRING}}},
}


def schema_of(example: object) -> Json:
    if isinstance(example, dict):
        return record({}, {name: schema_of(value) for name, value in example.items()})
    if isinstance(example, list):
        return array(schema_of(example[0]) if example else {})
    return {bool: BOOLEAN, int: INTEGER, str: STRING}[type(example)]


def body_schema(route: Json) -> Json:
    action, body = route["action"], route["body"]
    if route["path"].startswith("/v1/ml/"):
        return ref("BatchRequest")
    if not action:  # the route takes several actions, or none
        return record({"action": STRING}, {"name": STRING, "value": {}}) if "action" in body else schema_of(body)
    value = ref(VALUES[action]) if action in VALUES else schema_of(body["value"]) if "value" in body else {}
    return {"title": action} | record({"action": {"const": action}}, {"name": STRING, "value": value})


def parameters(route: Json) -> list[Json]:
    """The query parameters and request headers that the route's description names."""
    queries = re.findall(r"[?&]([\w-]+)=", " ".join(re.findall(r"`(\?[^`]*)`", route["text"])))
    queries += ["provider"] if "{bucket}" in route["path"] else []
    headers = ["Ais-Node-Id"] if route["path"].startswith("/v1/reverse/") else []
    if route["path"] == OBJECT:
        headers += {"GET": ["Range"], "PUT": ["Ais-Checksum-Type", "Ais-Checksum-Value", "Ais-Custom-Md"]}.get(route["method"], [])
    return [{"name": name, "in": place, "schema": STRING} for place, names in (("query", queries), ("header", headers)) for name in names]


def operation(title: str, method: str, path: str, routes: list[Json]) -> Json:
    words = re.findall(r"[a-z]+", path.removeprefix("/v1"))
    result: Json = {
        "operationId": method.lower() + "".join(word.title() for word in words), "tags": [title],
        "description": "\n\n".join((f"Action `{r['action']}`: " if r["action"] else "") + r["text"] for r in routes),
        "parameters": list({p["name"]: p for r in routes for p in parameters(r)}.values()),
        "responses": {"2XX": {"description": "Success"} | RESPONSES.get((method, path), {}),
                      "3XX": {"$ref": "#/components/responses/Redirect"}, "default": {"$ref": "#/components/responses/Error"}}}
    with_body = [r for r in routes if r["body"] is not None]
    if (method, path) == ("PUT", OBJECT):
        result["requestBody"] = {"content": BYTES}
    elif with_body:
        result["requestBody"] = {"content": as_json(*map(body_schema, with_body))}
        result["requestBody"]["content"]["application/json"]["examples"] = {r["action"] or "default": {"value": r["body"]} for r in with_body}
    return result


def describe(sections: list[tuple[str, list[Json]]], properties: list[Json]) -> Json:
    grouped: dict[tuple[str, str], tuple[str, list[Json]]] = {}
    for title, routes in sections:
        for route in routes:
            grouped.setdefault((route["method"], route["path"]), (title, []))[1].append(route)
    paths: Json = {}
    for (method, path), (title, routes) in grouped.items():
        item = paths.setdefault(path, {"parameters": [
            {"name": name, "in": "path", "required": True, "schema": STRING} for name in re.findall(r"\{(\w+)\}", path)]})
        item[method.lower()] = operation(title, method, path, routes)
    responses = {"Redirect": {"description": "Repeat the request at `Location`.", "headers": {"Location": {"schema": STRING}}},
                 "Error": {"description": "The request failed.", "content": as_json(ref("Error"))}}
    return {"openapi": "3.1.0", "info": {"title": "Orlop native API", "version": "v1"}, "servers": [{"url": "http://127.0.0.1:8080"}],
            "security": [{"token": []}, {}], "paths": paths,
            "components": {"securitySchemes": {"token": {"type": "http", "scheme": "bearer"}}, "responses": responses,
                           "schemas": schemas(properties)}}
