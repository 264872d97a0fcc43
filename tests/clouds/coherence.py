"""A cached object and the cloud's object look the same to clients: ETags, times, conditions and validated reads."""

from __future__ import annotations

import io
import json
import pathlib
import re
import shutil
import subprocess
import tarfile
import time
from urllib.parse import quote

from double import Blob, Delayed, Refused
from lib.orlop import BINARY, scratch, until
from lib.wire import JSON
from place import Place


def known(s: Place, bucket: str) -> dict[str, Blob]:
    there = s.bucket(bucket)
    s.wire.expect(s.wire.request("HEAD", s.of(bucket)))
    return there


def listed(s: Place, bucket: str, field: str) -> list[str]:
    page = s.wire.expect(s.wire.request("GET", f"/s3/{bucket}?list-type=2"))[2].decode()
    return [v.replace("&quot;", '"') for v in re.findall(f"<{field}>(.*?)</{field}>", page)]


def etags(s: Place) -> None:
    """Each version of an object has one ETag, in every response, cached or not. Only an MD5 looks like one."""
    known(s, "etags")
    seen = set()
    for body in (b"1", b"2"):
        tags = {s.wire.expect(s.wire.request("PUT", "/s3/etags/o", body))[1]["ETag"]}
        for _ in ("cached", "evicted"):
            tags |= {s.wire.expect(s.wire.request("HEAD", "/s3/etags/o"))[1]["ETag"], *listed(s, "etags", "ETag")}
            s.evict("etags")
        tags.add(s.wire.expect(s.wire.request("GET", "/s3/etags/o"))[1]["ETag"])
        assert len(tags) == 1 and not tags & seen, (tags, seen)
        assert s.provider == "aws" or re.fullmatch(r'"([0-9a-f]{32}|.+-0)"', *tags), tags
        seen |= tags


def versions(s: Place) -> None:
    """An object of Azure or Google has a version that each write changes. It is the same in HEAD and in listings, cached or not."""
    known(s, "versions")
    seen = set()
    for body in (b"1", b"2"):
        s.wire.expect(s.wire.request("PUT", s.at("versions", "o"), body))
        found = set()
        for _ in ("cached", "evicted"):
            page = json.loads(s.wire.expect(s.wire.action("GET", s.of("versions"), "list", {"props": "name,version"}))[2])
            found |= {page["entries"][0].get("version"), s.wire.expect(s.wire.request("HEAD", s.at("versions", "o")))[1]["Ais-Version"]}
            s.evict("versions")
        assert len(found) == 1 and all(found) and not found & seen, (found, seen)
        seen |= found


def validation_allowed(s: Place) -> None:
    """validate_warm_get can be set when a bucket is added, after a reset of its properties, and as the cluster's default."""
    wanted = {"versioning": {"validate_warm_get": True}}

    def validates(bucket: str) -> bool:
        s.cloud.put(bucket, "o", Blob(b"old"))
        s.wire.expect(s.wire.request("GET", s.at(bucket, "o")))
        s.cloud.put(bucket, "o", Blob(b"fresh"))
        return s.wire.expect(s.wire.request("GET", s.at(bucket, "o")))[2] == b"fresh"

    s.bucket("added")
    s.wire.expect(s.wire.action("POST", s.of("added"), "create-bck", wanted))
    assert validates("added")
    s.wire.expect(s.wire.action("PATCH", s.of("added"), "reset-bprops"))
    s.wire.expect(s.wire.action("PATCH", s.of("added"), "set-bprops", wanted))
    assert validates("added")
    s.wire.expect(s.wire.action("PUT", "/v1/cluster", "set-config", wanted))
    try:
        known(s, "inherits")
        assert validates("inherits")
    finally:
        s.wire.expect(s.wire.action("PUT", "/v1/cluster", "set-config", {"versioning": {"validate_warm_get": False}}))


def modified(s: Place) -> None:
    """Caching an object does not change its time."""
    known(s, "times")
    blob = s.cloud.put("times", "o", Blob(b"x", when=time.time() - 86400))
    for method in ("HEAD", "GET", "HEAD"):
        assert s.wire.expect(s.wire.request(method, "/s3/times/o"))[1]["Last-Modified"] == blob.date, method
    assert s.wire.request("GET", "/s3/times/o", None, {"If-Modified-Since": blob.date})[0] == 304


def conditions(s: Place) -> None:
    """If-Match is compared with the cloud's object, whether the cache has none or a stale copy."""
    there = known(s, "cond")

    def replace(data: bytes, cached: bool) -> dict[str, str]:
        s.cloud.put("cond", "o", Blob(data))
        s.evict("cond")
        return {"If-Match": s.wire.expect(s.wire.request("GET" if cached else "HEAD", "/s3/cond/o"))[1]["ETag"]}

    def complete(match: dict[str, str]) -> int:
        upload = re.findall("<UploadId>(.*?)<", s.wire.expect(s.wire.request("POST", "/s3/cond/o?uploads"))[2].decode())[0]
        tag = s.wire.expect(s.wire.request("PUT", f"/s3/cond/o?uploadId={upload}&partNumber=1", b"mine"))[1]["ETag"]
        parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{tag}</ETag></Part></CompleteMultipartUpload>"
        return s.wire.request("POST", f"/s3/cond/o?uploadId={upload}", parts.encode(), match)[0]

    for change, result in ((lambda h: s.wire.request("PUT", "/s3/cond/o", b"mine", h)[0], b"mine"), (complete, b"mine"),
                           (lambda h: s.wire.request("DELETE", "/s3/cond/o", None, h)[0], None)):
        stale = replace(b"old", cached=True)
        s.cloud.put("cond", "o", Blob(b"theirs"))
        assert change(stale) == 412 and there["o"].data == b"theirs"
        assert change(replace(b"new", cached=False)) in (200, 204) and (there["o"].data if "o" in there else None) == result


# The request that makes a write visible: of a small object, and of a large one.
COMMITS = {"aws": ("PUT /race/", "POST .*uploadId"), "azure": ("PUT .*/race/", "PUT .*blocklist"),
           "gcp": ("POST /upload/", "PUT .*upload_id"), "oci": ("PUT .*/race/o/", "POST .*uploadId")}
LARGE = (16 << 20) + 1


def overtake(s: Place, request: str) -> None:
    s.cloud.meanwhile.append((request, lambda: s.cloud.put("race", "o", Blob(b"theirs"))))


def current(s: Place) -> dict[str, str]:
    return {"If-Match": s.wire.expect(s.wire.request("PUT", "/s3/race/o", b"old"))[1]["ETag"]}


def direct_writes(s: Place) -> None:
    """Another program writes to the cloud after the node has checked a condition."""
    there = known(s, "race")
    small, large = COMMITS[s.provider]
    for request, size in (small, 4), (large, LARGE):
        for creates in False, True:
            for overtaken in True, False:
                condition = {"If-None-Match": "*"} if creates else current(s)
                if creates:
                    s.wire.expect(s.wire.request("DELETE", s.at("race", "o")))
                if overtaken:
                    overtake(s, request)
                status = s.wire.request("PUT", "/s3/race/o", bytes(size), condition)[0]
                assert (status, len(there["o"].data)) == ((412, 6) if overtaken else (200, size)), (request, creates, status)
        condition = current(s)
        s.cloud.meanwhile.append((request, lambda: there.pop("o")))
        assert s.wire.request("PUT", "/s3/race/o", bytes(size), condition)[0] == 412 and "o" not in there, request

    condition = current(s)
    overtake(s, "DELETE ")
    assert s.wire.request("DELETE", "/s3/race/o", None, condition)[0] == 412 and there["o"].data == b"theirs"

    current(s)
    overtake(s, "DELETE ")
    s.wire.expect(s.wire.request("POST", s.at("race", "o"), b'{"action": "rename-obj", "name": "moved"}', JSON))
    assert (there["o"].data, there["moved"].data) == (b"theirs", b"old")

    for shard, member in ("s.tar", "old"), ("other.tar", "theirs"):
        s.wire.expect(s.wire.request("PUT", s.at("race", shard, f"&archpath={member}"), b"1"))
    s.cloud.meanwhile.append((small, lambda: s.cloud.put("race", "s.tar", Blob(there["other.tar"].data))))
    s.wire.expect(s.wire.request("PUT", s.at("race", "s.tar", "&archpath=mine"), b"2", {"Ais-Pine": "1"}))
    with tarfile.open(fileobj=io.BytesIO(there["s.tar"].data)) as archive:
        assert archive.getnames() == ["theirs", "mine"]

    # The repeated request fails on its own result. 412 would say that nothing was written.
    condition = current(s)
    s.cloud.lose.append(small)
    status = s.wire.request("PUT", "/s3/race/o", b"mine", condition)[0]
    assert (status, there["o"].data) == (503 if s.provider == "aws" else 200, b"mine"), status  # that double has no checksums


def delayed_requests(s: Place) -> None:
    """The first attempt of a change without a condition reaches the cloud after a later write."""
    there = known(s, "race")
    small, path = COMMITS[s.provider][0], s.at("race", "o")
    for before in "absent", "cached", "evicted", "stale":
        for method, request in ("PUT", small), ("DELETE", "DELETE "):
            s.wire.expect(s.wire.request("DELETE", path) if before == "absent" else s.wire.request("PUT", path, b"old"))
            if before == "evicted":
                s.evict("race")
            if before == "stale":
                s.cloud.put("race", "o", Blob(b"theirs"))
            s.cloud.delayed.append(late := Delayed(request))
            s.wire.expect(s.wire.request(method, path, b"early" if method == "PUT" else None))
            assert (there["o"].data if "o" in there else None) == (b"early" if method == "PUT" else None), (before, method)
            s.wire.expect(s.wire.request("PUT", path, b"later"))
            if (before, method) == ("absent", "DELETE"):  # it is not sent
                s.cloud.delayed.remove(late)
            else:
                late.arrive()
            assert "o" in there and there["o"].data == b"later", (before, method)


def guards(s: Place) -> None:
    """The condition that the node adds never fails a change, and the usual changes need no further request."""
    there = known(s, "race")
    small, large = COMMITS[s.provider]
    path = s.at("race", "o")
    s.evict("race")
    for method, body in ("PUT", b"new"), ("PUT", b"cached"), ("DELETE", None):
        before = s.cloud.requests
        s.wire.expect(s.wire.request(method, path, body))
        assert s.cloud.requests == before + 1, (method, body)
    for request, size in (small, 4), (large, LARGE):
        overtake(s, request)
        s.wire.expect(s.wire.request("PUT", path, bytes(size)))
        assert len(there["o"].data) == size
        s.cloud.meanwhile.append((request, lambda: there.pop("o")))
        s.wire.expect(s.wire.request("PUT", path, bytes(size + 1)))
        assert len(there["o"].data) == size + 1
    overtake(s, "DELETE ")
    s.wire.expect(s.wire.request("DELETE", path))
    assert "o" not in there

    for method in "PUT", "DELETE":  # as without the permission to read
        s.cloud.put("race", "o", Blob(b"theirs"))
        s.evict("race")
        s.cloud.once.append(("(HEAD|GET) .*/o(\\?|$)", Refused(403, "AccessDenied")))
        s.wire.expect(s.wire.request(method, path, b"mine" if method == "PUT" else None))
        assert (there["o"].data if "o" in there else None) == (b"mine" if method == "PUT" else None)
    del s.cloud.buckets["race"]
    assert s.wire.request("DELETE", path)[0] == 404


def parts_sent_once(s: Place) -> None:
    """A large write is not uploaded again because another program has changed the object during its parts."""
    there = known(s, "race")
    requests = []
    for overtaken in False, True:
        if overtaken:
            overtake(s, "PUT .*(partNumber|uploadPartNum|blockid)=")
        before = s.cloud.requests
        s.wire.expect(s.wire.request("PUT", s.at("race", "o"), bytes(LARGE)))
        requests.append(s.cloud.requests - before)
        assert len(there["o"].data) == LARGE and not s.cloud.meanwhile
    assert requests[1] <= requests[0], requests


def conflicting_guards(s: Place) -> None:
    """While others change an object, Amazon responds to a conditional change with 409, and ends its multipart upload."""
    there = known(s, "race")
    s.cloud.modes["conditions"] = "conflict"
    for body in b"new", bytes(LARGE), None:
        s.wire.expect(s.wire.request("PUT" if body else "DELETE", s.at("race", "o"), body))
        assert (there["o"].data if "o" in there else None) == body
    del s.cloud.modes["conditions"]
    s.cloud.once.append((COMMITS["aws"][1], Refused(404, "NoSuchUpload")))
    s.wire.expect(s.wire.request("PUT", s.at("race", "o"), bytes(LARGE)))
    assert len(there["o"].data) == LARGE


def damaged_object(s: Place) -> None:
    """MinIO responds with 500 if it has to read a damaged object, also for a condition. The object can still be replaced."""
    there = known(s, "damaged")
    s.cloud.modes["damaged"] = True
    for body in b"new", bytes(LARGE), None:
        s.wire.expect(s.wire.request("PUT" if body else "DELETE", s.at("damaged", "o"), body))
        assert (there["o"].data if "o" in there else None) == body
        s.evict("damaged")
    del s.cloud.modes["damaged"]
    s.cloud.delayed.append(late := Delayed("PUT /damaged/"))  # later writes have guards again
    for body in b"early", b"later":
        s.wire.expect(s.wire.request("PUT", s.at("damaged", "o"), body))
    late.arrive()
    assert there["o"].data == b"later"


def odd_guards(s: Place) -> None:
    """A store that rejects the added condition gets the change in another form. The next change needs one request."""
    for mode in "unquoted", "refused", "invalid", "ignored", "forbidden":
        there = known(s, mode)
        s.wire.expect(s.wire.action("PATCH", s.of(mode), "set-bprops", {"extra": {"direct_writes": True}}))
        s.cloud.modes["conditions"] = mode
        for learned in False, True:
            for method, body in ("PUT", b"new"), ("PUT", b"cached"), ("DELETE", None):
                before = s.cloud.requests
                s.wire.expect(s.wire.request(method, s.at(mode, "o"), body))
                assert (there["o"].data if "o" in there else None) == body, (mode, method)
                assert not learned or s.cloud.requests == before + 1, (mode, method)


def odd_conditions(s: Place) -> None:
    """Conditional changes work on S3-compatible stores that want other conditions, or have none."""
    there = known(s, "race")
    for mode, request, size in (("unquoted", "PUT /race/", 4), ("refused", "PUT /race/", 4), ("ignored", "PUT .*partNumber", LARGE)):
        s.cloud.modes["conditions"] = mode
        assert s.wire.request("PUT", "/s3/race/o", b"mine", current(s))[0] == 200 and there["o"].data == b"mine", mode
        assert s.wire.request("DELETE", "/s3/race/o", None, current(s))[0] == 204 and "o" not in there, mode
        condition = current(s)
        overtake(s, request)
        assert s.wire.request("PUT", "/s3/race/o", bytes(size), condition)[0] == 412 and there["o"].data == b"theirs", mode
    s.cloud.modes.clear()
    condition = current(s)
    s.cloud.once.append(("PUT /race/", Refused(409, "ConditionalRequestConflict")))
    assert s.wire.request("PUT", "/s3/race/o", b"mine", condition)[0] == 200


def times_sent(s: Place, path: str, size: int) -> int:
    before = s.cloud.received
    s.wire.expect(s.wire.request("PUT", path, bytes(size)))
    return round((s.cloud.received - before) / size)


def true_conditions_refused(s: Place) -> None:
    """A store that responds with 412 to a condition that holds counts as a store without conditions."""
    stores = {"versioned-ceph": (1000, lambda rq, _: rq.command == "PUT" and "If-Match" in rq.headers),
              "suspended-ceph": (1000, lambda rq, _: "If-None-Match" in rq.headers),
              "swift": (LARGE, lambda rq, _: rq.command != "PUT" and "If-Match" in rq.headers)}
    for bucket, (size, s.cloud.modes["refuses"]) in stores.items():
        there, path, append = known(s, bucket), f"/s3/{bucket}/o", {"x-amz-write-offset-bytes": str(size)}
        s.wire.expect(s.wire.request("PUT", path, bytes(size), {"If-None-Match": "*"}))
        sent = [times_sent(s, path, size) for _ in range(2)]
        assert sent[1] == 1, (bucket, sent)
        for stale in {"If-Match": '"0"'}, {"If-None-Match": "*"}:
            assert s.wire.request("PUT", path, b"no", stale)[0] == 412, bucket
        s.wire.expect(s.wire.request("PUT", path, b"+", append))
        orlop(s, "mv", f"s3://{bucket}/o", f"s3://{bucket}/moved")
        assert list(there) == ["moved"] and there["moved"].data == bytes(size) + b"+", bucket

    there = known(s, "direct")
    s.wire.expect(s.wire.action("PATCH", s.of("direct"), "set-bprops", {"extra": {"direct_writes": True}}))
    s.cloud.modes["refuses"] = lambda rq, _: "If-Match" in rq.headers
    assert [times_sent(s, "/s3/direct/o", 1000) for _ in range(3)][2] == 1
    assert s.wire.request("PUT", "/s3/direct/o", b"+", {"x-amz-write-offset-bytes": "1000"})[0] == 501
    assert "direct_writes" in orlop(s, "mv", "s3://direct/o", "s3://direct/moved", code=1) and there["o"].data == bytes(1000)


def changed_back(s: Place) -> None:
    """Another program that changes an object and restores its data does not make the node give up conditions."""
    there, condition = known(s, "race"), current(s)

    def rewrite(_: object, old: Blob) -> bool:
        s.cloud.put("race", "o", Blob(old.data, when=old.when + 1))
        return True

    s.cloud.modes["refuses"] = rewrite
    assert s.wire.request("PUT", "/s3/race/o", b"mine", condition)[0] == 412 and there["o"].data == b"old"


def uncached_overwrite(s: Place) -> None:
    """The store can refuse the guess that an object is absent before the data is sent."""
    known(s, "guess")
    s.cloud.put("guess", "o", Blob(b"theirs"))
    assert times_sent(s, "/s3/guess/o", 2 << 20) == 1


def validated(s: Place) -> None:
    """With validate_warm_get, no kind of read sees a stale copy, and a read costs one request more."""
    there = known(s, "valid")
    s.wire.expect(s.wire.action("PATCH", s.of("valid"), "set-bprops", {"versioning": {"validate_warm_get": True}}))

    def copied() -> bytes:
        s.wire.expect(s.wire.request("PUT", "/s3/valid/z", None, {"x-amz-copy-source": "valid/o"}))
        return there.pop("z").data

    batch = json.dumps({"in": [{"objname": "o"}], "strm": True})
    reads = {"native": lambda: s.wire.request("GET", s.at("valid", "o"))[2] == b"fresh",
             "native head": lambda: s.wire.request("HEAD", s.at("valid", "o"))[1]["Content-Length"] == "5",
             "s3": lambda: s.wire.request("GET", "/s3/valid/o")[2] == b"fresh",
             "s3 head": lambda: s.wire.request("HEAD", "/s3/valid/o")[1]["Content-Length"] == "5",
             "listing": lambda: listed(s, "valid", "Size") == ["5"],
             "copy": lambda: copied() == b"fresh",
             "batch": lambda: b"fresh" in s.wire.request("GET", f"/v1/ml/moss/valid?provider={s.provider}", batch, JSON)[2]}
    for name, is_fresh in reads.items():
        s.wire.expect(s.wire.request("PUT", s.at("valid", "o"), b"old"))
        s.cloud.put("valid", "o", Blob(b"fresh"))
        assert is_fresh(), name
    s.evict("valid")
    for state in ("cold", "warm"):
        before = s.cloud.requests
        assert reads["s3"]() and s.cloud.requests == before + 1, state
    del there["o"]
    assert s.wire.request("HEAD", "/s3/valid/o")[0] == 404


def synchronized(s: Place) -> None:
    """With versioning.synchronize, a read notices changes and deletions. The provider's counters in the node's statistics show it."""
    there = known(s, "sync")
    s.wire.expect(s.wire.action("PATCH", s.of("sync"), "set-bprops", {"versioning": {"synchronize": True}}))
    (target,) = json.loads(s.wire.expect(s.wire.request("GET", "/v1/daemon?what=smap"))[2])["tmap"]
    want = {f"{s.provider}.{name}": n for name, n in (("put.n", 1), ("put.size", 3), ("get.n", 1), ("get.size", 5), ("ver.change.n", 1))}

    def of_target(what: str) -> dict:
        return json.loads(s.wire.expect(s.wire.request("GET", f"/v1/reverse/daemon?what={what}", None, {"Ais-Node-Id": target}))[2])

    before = of_target("node_stats")["tracker"]
    s.wire.expect(s.wire.request("PUT", s.at("sync", "o"), b"old"))
    s.cloud.put("sync", "o", Blob(b"fresh"))
    assert s.wire.request("GET", s.at("sync", "o"))[2] == b"fresh"
    until("the counters", lambda: {name: of_target("node_stats")["tracker"].get(name, 0) - before.get(name, 0) for name in want} == want)
    assert set(want) <= set(of_target("metrics"))
    del there["o"]
    assert s.wire.request("GET", s.at("sync", "o"))[0] == 404
    assert s.wire.request("HEAD", s.at("sync", "o", "&presence=2"))[0] == 404


def refusals(s: Place) -> None:
    """Both APIs pass the cloud's reason on, and name the object once."""
    known(s, "refused")
    s.cloud.put("refused", "o", Blob(b"x"))
    for path in (s.at("refused", "o"), "/s3/refused/o"):
        s.cloud.once.append(("GET .*/o", Refused(403, "TheReason")))
        status, _, body = s.wire.request("GET", path)
        assert status == 403 and b"TheReason" in body and body.count(b"://refused") == 1, body
    status, _, body = s.wire.request("PUT", "/s3/refused/p", b"x", {"x-amz-acl": "public-read"})
    assert status == 501 and b"not supported in cloud buckets" in body and "p" not in s.bucket("refused"), body


def orlop(s: Place, *words: str, code: int = 0) -> str:
    done = subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", s.node.url, *words],
                          capture_output=True, text=True, check=False, timeout=120)
    assert done.returncode == code, (words, done.returncode, done.stderr)
    return done.stdout if code == 0 else done.stderr


def appends_keep_new_tags(s: Place, there: dict[str, Blob]) -> None:
    """The tags are set in the cloud, so the cached copy knows of none."""
    def put(name: str, query: str, body: bytes = b"") -> str:
        return s.wire.expect(s.wire.request("PUT", s.at("tags", name, query), body, {"Ais-Pine": "2"}))[1]["Ais-Append-Handle"]

    names = {"s3": "", "native": "", "edit": "", "shard.tar": "&archpath=a"}
    for name, query in names.items():
        put(name, query, b"1")
        there[name].tags = {"set": "there"}
    s.wire.expect(s.wire.request("PUT", "/s3/tags/s3", b"2", {"x-amz-write-offset-bytes": "1"}))
    put("native", "&append_type=flush&append_handle=" + quote(put("native", "&append_type=append", b"2")))
    etag = s.wire.request("HEAD", s.at("tags", "edit", "&props=etag"))[1]["Etag"]
    put("edit", f"&append_type=edit&edit-if={quote(etag)}&edit-keep=1&edit-size=2")
    put("shard.tar", "&archpath=b", b"2")
    for name in names:
        assert there[name].tags == {"set": "there"} and len(there[name].data) > 1, name
        assert s.wire.request("HEAD", f"/s3/tags/{name}")[1]["x-amz-tagging-count"] == "1", name
    if s.provider == "aws":  # as at a server without tags
        s.cloud.once.append(("GET .*/s3.*tagging", Refused(501, "NotImplemented")))
        s.wire.expect(s.wire.request("PUT", "/s3/tags/s3", b"3", {"x-amz-write-offset-bytes": "2"}))


def tags(s: Place) -> None:
    """S3 and Azure store an object's tags, and appends, renames and copies keep them. The other clouds have none."""
    there, w, uri = known(s, "tags"), s.wire, f"{s.provider}://tags/"
    w.expect(w.create_bucket("tags-here"))
    w.expect(w.request("PUT", "/s3/tags-here/o", b"1", {"x-amz-tagging": "k=v"}))
    status = w.request("PUT", "/s3/tags/o", b"1", {"x-amz-tagging": "a=b+c&d="})[0]
    if s.provider not in ("aws", "azure"):
        assert status == 501 and "o" not in there
        assert "without its tags" in orlop(s, "cp", "ais://tags-here/o", uri + "o", code=4)
        assert "has no tags" in orlop(s, "tags", "set", uri + "o", "a=b", code=1)
        return
    assert there["o"].tags == {"a": "b c", "d": ""} and w.request("HEAD", "/s3/tags/o")[1]["x-amz-tagging-count"] == "2"
    orlop(s, "tags", "set", uri + "o", "e=f")
    assert there["o"].tags == {"e": "f"} and w.request("HEAD", "/s3/tags/o")[1]["x-amz-tagging-count"] == "1"
    w.expect(w.request("PUT", "/s3/tags/o", b"2", {"x-amz-write-offset-bytes": "1"}))
    assert (there["o"].data, there["o"].tags) == (b"12", {"e": "f"})
    appends_keep_new_tags(s, there)

    orlop(s, "tags", "rm", uri + "o")
    assert there["o"].tags == {}
    there["o"].tags = {"set": "there"}
    assert orlop(s, "tags", "show", uri + "o") == "set=there\n"
    orlop(s, "mv", uri + "o", uri + "p")
    assert "o" not in there and there["p"].tags == {"set": "there"}
    s.evict("tags")
    orlop(s, "mv", uri + "p", uri + "o")
    orlop(s, "mv", uri + "o", uri + "p")
    s.evict("tags")
    orlop(s, "cp", uri + "p", "ais://tags-here/p")
    assert orlop(s, "tags", "show", "ais://tags-here/p") == "set=there\n"
    orlop(s, "cp", "ais://tags-here/o", uri + "q")
    assert there["q"].tags == {"k": "v"}
    s.cloud.once.append(("PUT .*/r", Refused(403, "AccessDenied")))  # as without the right to tag
    assert "without its tags" in orlop(s, "cp", "ais://tags-here/o", uri + "r", code=4)
    assert (there["r"].data, there["r"].tags) == (b"1", {})
    s.cloud.once.append(("GET .*/p.*(tagging|comp=tags)", Refused(403, "AccessDenied")))
    assert "cannot read at the source" in orlop(s, "cp", uri + "p", "ais://tags-here/s", code=4)


def synced(s: Place) -> None:
    """`orlop sync` goes by the cloud's object, whatever is cached."""
    known(s, "synced")
    s.wire.expect(s.wire.create_bucket("synced-here"))
    source, folder = f"{s.provider}://synced", scratch("synced")
    for name in ("a", "b"):
        s.cloud.put("synced", name, Blob(b"old", when=time.time() - 7200))
        assert orlop(s, "cat", f"{source}/{name}") == "old"
        if name == "a":  # This copy will be younger than the cloud's object, but stale.
            s.wire.expect(s.wire.request("PUT", s.at("synced", "a") + "&object_to=ais/@%23/synced-here/a"))
        s.cloud.put("synced", name, Blob(b"new", when=time.time() - 3600))
    orlop(s, "sync", source, "ais://synced-here")
    assert [s.wire.get("synced-here", name)[2] for name in ("a", "b")] == [b"new", b"new"]
    assert "0 copied" in orlop(s, "sync", source, "ais://synced-here")
    s.wire.expect(s.wire.put("synced-here", "b", b"own"))
    assert "1 copied" in orlop(s, "sync", source, "ais://synced-here")
    s.cloud.put("synced", "a", Blob(b"3rd"))
    orlop(s, "sync", source, str(folder))
    assert (folder / "a").read_bytes() == b"3rd"
    shutil.rmtree(folder)


ALL = (etags, modified, conditions, direct_writes, delayed_requests, guards, validated, validation_allowed, synchronized, refusals, tags, synced)
