"""Pages of changes (docs/design/pages.md) in a cluster that still has nodes of the previous release."""

import pathlib
import subprocess

import pytest

from lib import pages
from lib.orlop import BINARY, Cluster
from lib.releases import PREVIOUS, released
from test_pages import SMALL, contents, files, fill, start_promote
from test_samples import samples

PICTURES = samples(30, 70_000)


@pytest.mark.parametrize("upgraded", [1, 2])
def test_jobs_beside_the_previous_release(upgraded: int) -> None:
    c = Cluster(0, 0, both=3)
    for member in c.members:
        member.binary = released(PREVIOUS)
    with c:
        c.rebalanced()
        for member in c.members[:upgraded]:
            assert member.stop() == 0
            member.binary = BINARY
            member.start()
            c.settle()
            c.rebalanced()
        for bucket in "promoted", "copied", "deleted", "pictures":
            fill(c, bucket, {})
        for member, refusal in (c.members[2], 400), (c.members[0], 501):  # the previous release, and its feature level
            with member.wire() as w, files(PICTURES) as folder:
                page = b"PUT /v1/objects/pictures/page HTTP/1.1\r\nHost: page\r\nContent-Length: 0\r\n\r\n"
                assert [w.request(method, "/v1/pages", page)[0] for method in ("POST", "PUT")] == [refusal] * 2
                subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", member.node.url, "put", "-r", folder, f"ais://pictures/{refusal}/"], check=True)
        assert pages.wait(c, pages.start_copy(c, "pictures", "copied-pictures")) == ""
        with files(SMALL) as folder:
            assert pages.wait(c, start_promote(c, "promoted", folder)) == ""
        for bucket in "copied", "deleted":
            assert pages.wait(c, pages.start_copy(c, "promoted", bucket)) == ""
        assert pages.wait(c, pages.start_delete(c, "deleted")) == ""
        gone = list(SMALL)[:1000]
        with c.members[0].wire(timeout=60) as w:
            assert pages.delete_objects(w, "promoted", gone) == gone

        c.members[0].kill()  # the other holders must have all of its pages
        c.settle()
        assert contents(c, "promoted") == dict(list(SMALL.items())[1000:])
        assert contents(c, "copied") == SMALL
        assert contents(c, "copied-pictures") == {f"{folder}/{name}": data for folder in (400, 501) for name, data in PICTURES.items()}
        assert contents(c, "deleted") == {}
