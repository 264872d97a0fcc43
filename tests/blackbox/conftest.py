"""The gateway under test, and what tests make on it.

AIS_ENDPOINT: use this running server. Else start the daemon (ORLOPD overrides its path).
ORLOP=1 together with AIS_ENDPOINT: the server is Orlop, so tests marked orlop_only run too.
"""

import os
import random
import string
from importlib.metadata import version

import pytest
from aistore.sdk import Client
from aistore.sdk.retry_config import RetryConfig
from tenacity import Retrying, retry_if_exception_type, stop_after_attempt
from urllib3.util.retry import Retry

from lib.accounts import admin_of, recommended_cluster
from lib.orlop import Node
from wire import Wire

SDK_MAJOR = int(version("aistore").split(".")[0])
EXTERNAL = os.environ.get("AIS_ENDPOINT", "")
IS_ORLOP = not EXTERNAL or os.environ.get("ORLOP", "") == "1"


def pytest_report_header():
    return f"SDK {version('aistore')}, server {EXTERNAL or 'started here'}"


def pytest_addoption(parser):
    parser.addoption("--only-sdk", action="store_true", help="leave out the tests that send only plain HTTP, which are the same for each SDK")
    parser.addoption("--sdk-on-cluster", action="store_true", help="the fixture `client` reaches three nodes with TLS and tokens")


def uses_sdk(item):
    """Whether the test gets a client of the SDK, or its file can make one."""
    return "client" in item.fixturenames or any(name.endswith(("sdk_client", "Client")) for name in vars(item.module))


def on_cluster(config, test):
    return config.getoption("sdk_on_cluster") and not EXTERNAL and "client" in test.fixturenames


def pytest_generate_tests(metafunc):
    """When this parameter changes, pytest replaces `server` and all fixtures that depend on it."""
    if on_cluster(metafunc.config, metafunc):
        metafunc.parametrize("server", ["cluster"], indirect=True, scope="session", ids=[pytest.HIDDEN_PARAM])


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    items.sort(key=lambda item: on_cluster(config, item))  # so that each server starts once
    if config.getoption("only_sdk"):
        config.hook.pytest_deselected(items=[item for item in items if not uses_sdk(item)])
        items[:] = filter(uses_sdk, items)
    skip = pytest.mark.skip(reason="holds for Orlop only")
    for item in items:
        if not IS_ORLOP and item.get_closest_marker("orlop_only"):
            item.add_marker(skip)


@pytest.fixture(scope="session")
def server(request):
    """The daemon's process, or None when AIS_ENDPOINT names a server. In a cluster it is the first node."""
    if EXTERNAL:
        yield None
    elif hasattr(request, "param"):
        with recommended_cluster(mountpaths=4, faults=False) as cluster, pytest.MonkeyPatch.context() as patch:
            admin, srv = admin_of(cluster), cluster.members[0].node
            srv.credentials = {"token": admin.token, "ca_cert": admin.ca_file}
            patch.setenv("REQUESTS_CA_BUNDLE", admin.ca_file)  # If the machine sets it, it overrides the SDK's ca_cert.
            yield srv
    else:
        with Node(4) as srv:
            yield srv


@pytest.fixture(scope="session")
def credentials(server):
    """The arguments that a Client or a Wire needs for the server."""
    return getattr(server, "credentials", {})


@pytest.fixture(scope="session")
def endpoint(server):
    return server.url if server else EXTERNAL.rstrip("/")


@pytest.fixture(scope="session")
def wire(endpoint, credentials):
    return Wire(endpoint, **credentials)


# Fails at once instead of trying again.
NO_RETRY = RetryConfig(
    http_retry=Retry(total=0, raise_on_status=False),
    network_retry=Retrying(stop=stop_after_attempt(1), retry=retry_if_exception_type(()), reraise=True),
)


def sdk_client(url, **more):
    """An SDK client that does not retry."""
    return Client(url, retry_config=NO_RETRY, timeout=(3, 20), **more)


@pytest.fixture(scope="session")
def client(endpoint, credentials):
    return sdk_client(endpoint, **credentials)


def random_name(prefix="bb"):
    return f"{prefix}-" + "".join(random.choices(string.ascii_lowercase + string.digits, k=10))


@pytest.fixture
def new_name():
    """Makes bucket names; what exists under them at the end is removed by `cleanup`."""
    return random_name


@pytest.fixture
def cleanup(wire):
    """A list of bucket names to destroy after the test."""
    names = []
    yield names
    for name in names:
        wire.bucket("DELETE", name, "destroy-bck")


@pytest.fixture
def make_bucket(wire, cleanup):
    """Makes a bucket, with properties if given, and returns its name."""

    def make(props=None):
        name = random_name()
        cleanup.append(name)
        r = wire.bucket("POST", name, "create-bck", props)
        assert r.status_code == 200, r.text
        return name

    return make


@pytest.fixture
def bck(make_bucket):
    """The name of a fresh bucket."""
    return make_bucket()


@pytest.fixture
def bucket(client, bck):
    """The same bucket, as the SDK's object."""
    return client.bucket(bck)


@pytest.fixture(scope="module")
def shared(wire):
    """One bucket for a whole module; tests in it use names of their own or only read."""
    name = random_name("shared")
    r = wire.bucket("POST", name, "create-bck")
    assert r.status_code == 200, r.text
    yield name
    wire.bucket("DELETE", name, "destroy-bck")


def attributes(obj, props):
    """HEAD with selected properties, in the spelling of either SDK."""
    return obj.head_v2(props) if SDK_MAJOR < 2 else obj.head(props)


def wait_job(client, job_id, timeout=30):
    result = client.job(job_id).wait(timeout=timeout)
    assert result.success, result.error
    return result
