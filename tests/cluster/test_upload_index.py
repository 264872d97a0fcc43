"""ListMultipartUploads with a prefix, which uses the targets' indexes, agrees with the listing that reads all uploads."""

import random
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.orlop import Cluster, Wire, until

PREFIXES = ["a", "a/", "a/1", "a/1/x", "b/2", "c"]


def listed(w: Wire, query: str) -> list[str]:
    """The entries of all pages, with their dates and initiators."""
    entries, markers = [], ""
    while True:
        page = w.expect(w.request("GET", f"/s3/data?uploads&{query}{markers}"))[2].decode()
        entries += re.findall("<Upload>.*?</Upload>", page)
        if "<IsTruncated>true<" not in page:
            return entries
        key, upload = (re.findall(f"<Next{name}Marker>(.*?)<", page)[0] for name in ("Key", "UploadId"))
        markers = f"&key-marker={key}&upload-id-marker={upload}"


def begin(w: Wire, name: str) -> str:
    return re.findall("<UploadId>(.*?)<", w.expect(w.request("POST", f"/s3/data/{name}?uploads"))[2].decode())[0]


@pytest.mark.parametrize("copies", [1, 2])
def test_uploads_come_and_go_and_targets_too(copies: int, seed: int) -> None:
    rng = random.Random(seed)
    uploads: dict[str, str] = {}

    def change_and_compare(rounds: int) -> None:
        for _ in range(rounds):
            with rng.choice(c.up()).wire(120) as w:
                for _ in range(5):
                    name = f"{rng.choice('ab')}/{rng.randrange(3)}{rng.choice(['', '0', '/x'])}"
                    uploads[begin(w, name)] = name
                for upload in rng.sample(sorted(uploads), 2):
                    w.expect(w.request("DELETE", f"/s3/data/{uploads.pop(upload)}?uploadId={upload}"), 204)
                everything = listed(w, "prefix=")
                assert len(everything) == len(uploads)
                for prefix in PREFIXES:
                    assert listed(w, f"prefix={prefix}&max-uploads=7") == [entry for entry in everything if f"<Key>{prefix}" in entry]

    with Cluster(0, 0, 3, mountpaths=2, copies=copies) as c:
        with c.rebalanced().wire(timeout=120) as w:
            w.expect(w.create_bucket("data"))
        change_and_compare(4)
        c.join("target")
        c.rebalanced()
        change_and_compare(2)
        away = c.members[-1]
        assert away.stop() == 0
        with c.members[0].wire(120) as w:
            if copies == 1:
                assert w.request("GET", "/s3/data?uploads&prefix=a")[0] == 503
            else:
                until("the failover", lambda: w.request("GET", "/s3/data?uploads")[0] == 200)
                change_and_compare(2)
        away.start()
        c.settle().rebalanced()
        change_and_compare(2)


def test_an_index_that_is_being_built_misses_no_upload() -> None:
    def begin_and_find(client: int) -> None:
        with c.wire(timeout=120) as w:
            for i in range(20):
                upload = begin(w, f"{client}/{i:02}")
                assert [upload in entry for entry in listed(w, f"prefix={client}/{i:02}")] == [True]

    with Cluster(0, 0, 2, mountpaths=1, copies=2, faults=False) as c, ThreadPoolExecutor(4) as pool:
        with c.rebalanced().wire(timeout=120) as w:
            w.expect(w.create_bucket("data"))
            for i in range(200):
                begin(w, f"old/{i}")
        list(pool.map(begin_and_find, range(4)))
