"""A node fails during `orlop etl run --delete`."""

import json
import re
import subprocess

from lib.node import until
from teams.objects import contents, fill


def test_a_resumed_run_says_that_its_count_is_incomplete(cluster, user, bucket, define):
    words = "etl", "run", define("sh", "-c", "sleep $(cat); printf done"), f"ais://{bucket}/raw/", f"ais://{bucket}/clean/", "--delete"
    fill(user, bucket, {f"raw/{i}": b"0" for i in range(8)})
    assert "resumed" not in user.orlop(*words).stderr
    user.orlop("rm", *(f"ais://{bucket}/raw/{i}" for i in range(1, 8)))
    fill(user, bucket, {"raw/endless": b"600", "clean/7": b"mine"})

    def summary():
        status, _, body = user.wire().request("GET", f"/v1/etl/_job/{job}")
        return json.loads(body)["job"] if status == 200 else {}

    process = subprocess.Popen(["orlop", *words], env=user.env(), stderr=subprocess.PIPE, text=True)
    try:
        job = until("the job", lambda: re.search(r"(\S+) +etl-bck +running", user.orlop("job", "ls").stdout))[1]
        until("all targets to start it", lambda: summary().get("targets_without_report") == [])
        cluster.members[2].kill()
        until("the job to resume", lambda: summary().get("resumed"))
        user.orlop("job", "stop", job)
        assert "are not counted" in process.communicate()[1]
        user.orlop("rm", f"ais://{bucket}/raw/endless")
        user.orlop(*words)
    finally:
        process.kill()
        if not cluster.members[2].alive():
            cluster.members[2].start()
            cluster.settle().rebalanced()
    assert contents(user, bucket, "clean/") == {"0": b"done", "7": b"mine"}
