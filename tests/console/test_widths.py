"""Every page fits a phone, a small laptop and a desktop."""
import pytest
from playwright.sync_api import expect

from bed import SHOTS

BUCKET = "customer-support-transcripts-2026"
KEY = "checkpoints-of-the-second-experiment-0001.txt"
PAGES = {"overview": {}, "buckets": {}, "browse": {"bucket": BUCKET}, "object": {"bucket": BUCKET, "key": KEY}, "settings": {"bucket": BUCKET},
         "nodes": {}, "jobs": {}, "can": {}, "users": {}, "roles": {}, "keys": {}}
# On a phone, a table may scroll sideways inside its card.
FAULTS = """() => {
  const all = selector => [...document.querySelectorAll(selector)].filter(e => e.offsetParent);
  const box = e => e.getBoundingClientRect();
  const scrolls = e => innerWidth < 768 && e.closest('.scroll');
  return [
    ...(document.documentElement.scrollWidth > innerWidth ? ['the page scrolls sideways'] : []),
    ...all('main .card :is(.button, td)').filter(e => !scrolls(e) && box(e).right > box(e.closest('.card')).right + 1).map(e => `cut off: ${e.outerHTML}`),
    ...all('main .name').filter(e => box(e).width < 60 && box(e).height > 50).map(e => `runs downwards: ${e.textContent}`),
  ];
}"""


@pytest.fixture(scope="module")
def long_names(bed):
    bed.create(BUCKET, {KEY: b"text"})
    bed.s3("PUT", BUCKET, body=b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>", query="?versioning")
    bed.orlop("user", "add", "maximiliane.featherstonehaugh@example.com", "--role", "vision")
    bed.orlop("s3", "key", "add", "maximiliane.featherstonehaugh@example.com", "--expires", "720h")


@pytest.mark.usefixtures("long_names")
@pytest.mark.parametrize("view", PAGES)
def test_nothing_overflows(admin, view):
    page, usual = admin.page, admin.page.viewport_size
    admin.open(view, **PAGES[view])
    expect(page.locator(".sidebar [aria-current]")).to_have_attribute("href", "#/buckets" if PAGES[view] else f"#/{view}")
    expect(page.locator("[aria-label=Loading]")).to_have_count(0)
    try:
        for width in 390, 1100, 1440:
            page.set_viewport_size({"width": width, "height": 700})
            if SHOTS:
                page.screenshot(path=f"{SHOTS}/{width}-{view}.png")
            assert not page.evaluate(FAULTS), width
    finally:
        page.set_viewport_size(usual)
