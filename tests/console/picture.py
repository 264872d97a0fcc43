"""Takes the manual's screenshots: the overview while a client reads and writes, and a table. It is not part of the suite."""

import math
import time

from playwright.sync_api import expect

import samples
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


def test_take_picture_of_a_table(tabs, bed):
    pictures = {f"images/{i:04}.png": samples.picture(i) for i in range(8)}
    rows = "".join(f"images/{i:04}.png,{samples.SCENES[i % 4]},sounds/{i:04}.wav\n" for i in range(1200))
    sounds = {f"sounds/{i:04}.wav": samples.sound(1 + i % 3) for i in range(8)}
    bed.create("scenes", {**pictures, **sounds, "train.csv": f"image,label,narration\n{rows}".encode()})
    tab = tabs(bed.url, viewport={"width": 1500, "height": 860}).sign_in(bed.token).open("object", bucket="scenes", key="train.csv")
    expect(tab.row("0005.wav").locator("audio")).to_have_js_property("duration", 3)
    tab.page.wait_for_timeout(2000)
    tab.page.screenshot(path=ROOT / "docs/train/table.png")
