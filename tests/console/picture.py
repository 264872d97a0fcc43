"""Takes docs/start/console.png: the overview of the test cluster while a client reads and writes. It is not part of the suite."""

import math
import time

from lib.orlop import ROOT


def test_take_picture(tabs, bed):
    bed.create("speech", {f"clips/{i:05}.wav": b"x" * 2000 for i in range(1200)})
    bed.create("crawl", {f"part-{i:03}.tar": b"x" * (1 << 20) for i in range(40)}, "-p", "redundancy=2+1")
    tab = tabs(bed.url, viewport={"width": 1360, "height": 930}, device_scale_factor=1.5).sign_in(bed.token)
    start = time.monotonic()
    while (now := time.monotonic() - start) < 50:
        for i in range(round(7 + 2 * math.sin(now / 3) + now / 12)):
            bed.s3("GET", "crawl", f"part-{i:03}.tar")
        bed.s3("PUT", "checkpoints", "tiny/latest.bin", b"x" * int(1e6 * (1.5 + math.sin(now / 5))))
        time.sleep(0.3 - time.monotonic() % 0.3)
    tab.sees("Your data is safe")
    tab.page.screenshot(path=ROOT / "docs/start/console.png")
