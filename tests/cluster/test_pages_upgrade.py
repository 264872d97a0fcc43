"""Pages of changes (docs/design/pages.md) in a cluster that still has nodes of the previous release."""

import pathlib
import subprocess

import pytest

from lib import pages
from lib.orlop import BINARY, Cluster
from lib.releases import PREVIOUS, released
from test_pages import SMALL, contents, files, fill, start_promote
from test_samples import samples

PICTURES = samples(60, 70_000)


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
        with files(PICTURES) as folder:  # The endpoint has the previous release.
            subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", c.members[2].node.url, "put", "-r", folder, "ais://pictures/"], check=True)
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
        assert contents(c, "copied-pictures") == PICTURES
        assert contents(c, "deleted") == {}
