"""Preparation on a real local Ray and a real Dask cluster, and the recipes for Ray Data and Grain.

python/tests/engines runs this file in its own environment.
"""

import runpy

import pytest
from preparing import check_engine

import orlop
from lib.orlop import ROOT
from orlop.corpus import load

pytestmark = pytest.mark.usefixtures("small_tasks")


def check(engine, node, bucket, tmp_path, monkeypatch):
    """The workers have started without ORLOP_ENDPOINT, as on another machine."""
    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)
    check_engine(orlop.Bucket(bucket.uri), engine, tmp_path / "log")


@pytest.fixture
def recipe(node, monkeypatch, capsys):
    def run(name, expected="90 pictures"):
        monkeypatch.setenv("ORLOP_ENDPOINT", node.url)
        monkeypatch.syspath_prepend(ROOT / "examples/training")
        runpy.run_path(ROOT / f"examples/training/{name}.py", run_name="__main__")
        assert expected in capsys.readouterr().out

    return run


def test_grain(recipe):
    recipe("with_grain")


def test_dask(node, bucket, tmp_path, monkeypatch):
    from distributed import Client, LocalCluster

    options = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0", "local_directory": tmp_path}
    with LocalCluster(n_workers=2, threads_per_worker=2, **options) as cluster, Client(cluster) as client:
        check(client, node, bucket, tmp_path, monkeypatch)


def test_ray(node, bucket, tmp_path, monkeypatch, recipe):
    import ray

    # Ray's dashboard process contacts the metadata addresses of clouds, even if it and the usage statistics are off.
    monkeypatch.setattr("ray._private.node.Node.start_api_server", lambda *args, **options: None)
    ray.init("local", num_cpus=2, num_gpus=0, include_dashboard=False, object_store_memory=80 << 20)
    try:
        check("ray", node, bucket, tmp_path, monkeypatch)
        recipe("with_ray_data")
        recipe("derive_with_ray_data", "50 documents")
        derived = {row["id"]: row["embedding"] for row in load("ais://documents/v2.frozen")}
        assert sorted(derived) == [i for i in range(100) if i % 10 >= 5] and derived[15] == [18, 1]
    finally:
        ray.shutdown()
