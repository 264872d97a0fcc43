"""A job that is running when its destination becomes read-only stops."""

import contextlib
import json
import threading

import azure_double
from double import Blob
from lib.node import until
from place import Place

NAMES = [f"name{i:02}" for i in range(99)]


def test_a_running_copy_stops():
    reading, go_on = threading.Event(), threading.Event()

    class Held(azure_double.Azure):
        def do_GET(self):  # noqa: N802
            if "/source/name" in self.path:
                reading.set()
                go_on.wait()
            self.handle_one()

    with contextlib.closing(Place("azure", 1, Held)) as place, contextlib.ExitStack() as cleanup:
        cleanup.callback(go_on.set)
        w = place.wire
        place.bucket("source")
        for name in NAMES:
            place.cloud.put("source", name, Blob(b"data"))
        w.expect(w.create_bucket("frozen"))

        def copy():
            return w.action("POST", place.of("source") + "&bck_to=ais/@%23/frozen/", "copy-bck", {})

        def status():
            return json.loads(w.expect(w.request("GET", "/v1/cluster?what=status", json.dumps({"id": job})))[2])

        job = w.expect(copy())[2].decode()
        until("the job's first read", reading.is_set)
        w.expect(w.action("PATCH", "/v1/buckets/frozen", "set-bprops", {"access": "ro"}))
        assert w.names("frozen") == []
        until("the stop", lambda: "has become read-only" in status().get("err", ""))
        go_on.set()
        until("the job's end", lambda: status()["end_time"])
        assert len(w.names("frozen")) < len(NAMES)  # the objects that were in transit can still arrive
        assert b"the bucket is read-only" in w.expect(copy(), 403)[2]
