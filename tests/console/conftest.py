"""One browser for all tests, and shared clusters. A script error or a refusal by the content security policy fails a test."""

import shutil

import pytest
from playwright.sync_api import expect, sync_playwright

from bed import Bed, Tab
from lib.fixtures import Account
from lib.orlop import PATIENCE, Cluster

FLAGS = ["--disable-gpu", "--disable-quic", "--no-proxy-server", "--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.*"]
expect.set_options(timeout=PATIENCE * 1000)


@pytest.fixture(scope="session")
def browser():
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=shutil.which("chromium"), args=FLAGS)


@pytest.fixture(scope="session")
def bed():
    bed = Bed()
    yield bed
    bed.cluster.close()
    shutil.rmtree(bed.folder)


def new_tab(browser, url, **options):
    options = {"viewport": {"width": 1360, "height": 860}, "reduced_motion": "reduce", "locale": "en-US", **options}
    page = browser.new_page(ignore_https_errors=True, **options)
    page.set_default_timeout(PATIENCE * 1000)
    return Tab(page, url)


@pytest.fixture
def tabs(browser):
    """tabs(url, **options) opens a tab with storage of its own."""
    opened = []

    def open_tab(url, **options):
        opened.append(new_tab(browser, url, **options))
        return opened[-1]

    yield open_tab
    for tab in opened:
        tab.page.close()
    assert not [error for tab in opened for error in tab.errors]


@pytest.fixture(scope="session")
def admin_tab(browser, bed):
    return new_tab(browser, bed.url).sign_in(bed.token)


@pytest.fixture
def admin(admin_tab):
    """The administrator's tab. Tests share it, because loading the console and axe takes most of their time."""
    admin_tab.errors.clear()
    yield admin_tab
    admin_tab.open("nowhere")  # nothing polls here
    assert not admin_tab.errors


@pytest.fixture(scope="module")
def root():
    """The administrator of a default cluster of three with TLS, which the tests of one file share."""
    with Cluster(proxies=0, targets=0, both=3, args=["--loops", 1], secure=True) as cluster:
        yield Account(cluster.rebalanced(), "admin", cluster.access.token)


@pytest.fixture(scope="module")
def root_tab(browser, root):
    opened = new_tab(browser, root.cluster.members[0].node.url).sign_in(root.token)
    yield opened
    opened.page.close()


@pytest.fixture
def tab(root_tab):
    """The tab of `root`."""
    root_tab.errors.clear()
    yield root_tab
    root_tab.open("nowhere").sees("no such page")
    assert not root_tab.errors
