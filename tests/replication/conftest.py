import pytest

from archive import Archive
from sites import use_profiles


@pytest.fixture(scope="session", autouse=True)
def archive(tmp_path_factory):
    """It starts before the nodes, which get it as their default AWS profile."""
    with Archive() as service:
        use_profiles(tmp_path_factory.mktemp("home"), default=service.port, rotated=service.port)
        yield service
        service.shutdown()


@pytest.fixture
def cloud(archive):
    yield archive
    archive.recover()


@pytest.fixture
def replicate(admin, bucket):
    def start(*options):
        admin.orlop("replication", "set", f"ais://{bucket}", f"s3://{bucket}", *options)
        admin.orlop("replication", "wait", f"ais://{bucket}")
    return start
