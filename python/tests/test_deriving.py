"""The recipe for a subset, and the usual mistakes in deriving a data set. on_clusters.py runs the recipe for Ray Data."""

import runpy

import in_a_folder
import pandas
import pytest
from corpora import frozen, jsonl, parquet, rows

import orlop
from lib.orlop import ROOT
from orlop.corpus import load
from orlop.fs import OrlopFileSystem

bucket, bare_bucket = in_a_folder.bucket, in_a_folder.bare_bucket


def test_a_manifest_keeps_a_subset(node, monkeypatch, capsys):
    """The example creates its own bucket."""
    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)
    runpy.run_path(ROOT / "examples/training/keep_a_subset.py", run_name="__main__")
    assert capsys.readouterr().out == "90 photos of 90\n"


def test_freezing_a_subset_points_to_the_recipe(bucket):
    table = frozen(bucket, "lines", {"a.jsonl": jsonl(rows(0, 9))})
    for source in load(table).subset(range(3)), table, ["f/a.jsonl"]:
        with pytest.raises(orlop.Invalid, match="Derive a data set"):
            orlop.freeze(source, f"{bucket.uri}/subset.frozen", **bucket._options)


@pytest.mark.parametrize("unit", ["rows", "lines", "text", "tokens", "samples"])
def test_the_files_of_save_to_disk_are_named(bare_bucket, tmp_path, unit):
    import datasets

    datasets.Dataset.from_list(rows(0, 9)).save_to_disk(tmp_path)
    with pytest.raises(orlop.Invalid, match=r"\.arrow.* save_to_disk\(\).*to_parquet\(\)"):
        frozen(bare_bucket, unit, {path.name: path.read_bytes() for path in tmp_path.iterdir()})


def test_an_empty_object_does_not_hide_a_folder(site, bucket):
    bucket.put("table/lang=en/a.parquet", parquet(rows(0, 2)))
    for name in "table", "table/lang=en", "empty":
        bucket.put(name, b"")
    for path in f"{bucket.uri}/table", f"{bucket.uri}/table/":
        assert list(pandas.read_parquet(path, storage_options={"endpoint": site.url})["n"]) == [0, 1]
    fs = OrlopFileSystem(endpoint=site.url)
    assert sorted(entry["type"] for entry in fs.ls(bucket.uri)) == ["directory", "file"] and fs.isfile(f"{bucket.uri}/empty")
    fs.rm(f"{bucket.uri}/table", recursive=True)
    assert bucket.names() == ["empty"]
