"""A second `orlop etl run` gives what a first run would."""

import io
import random
import tarfile

import pytest

from teams.objects import contents, fill


@pytest.fixture
def run(user, bucket, at_least):
    """Transforms raw/ into clean/, and returns the members of the report that are not 0."""

    def counts(*options, least=0, etl=at_least, source="raw/", to=f"{bucket}/clean/", by=user, status=0):
        report = by.json("etl", "run", etl, f"ais://{bucket}/{source}", f"ais://{to}", f"--args={least}", *options, status=status)
        return {what: n for what, n in report.items() if n and what != "job"}

    return counts


def test_each_run_with_delete_equals_a_run_into_an_empty_bucket(admin, user, bucket, run, seed):
    rng, sources, wire = random.Random(seed), {}, user.wire()

    def remove(stem):
        name, data = sources.pop(stem)
        wire.expect(wire.delete(bucket, f"raw/{name}"))
        return data

    def put(data):
        """A source that has the same stem is changed, or gives way to another extension."""
        stem = f"{rng.choice(['cat', 'dog', 'v1.0/é x'])}/{rng.randrange(9)}"
        name = f"{stem}.{rng.choice(['png', 'jpg'])}"
        if stem in sources and sources[stem][0] != name:
            remove(stem)
        sources[stem] = name, data
        fill(user, bucket, {f"raw/{name}": data})

    least, extension, deleted = 0, "jpg", 0
    for day in range(8):
        for _ in range(8 if day else 25):
            put(b"bad" if rng.random() < 0.15 else b"%d" % rng.randrange(100))
        for _ in range(2):
            remove(rng.choice(sorted(sources)))
            put(remove(rng.choice(sorted(sources))))
        least = rng.choice([least, rng.randrange(70)])
        extension = rng.choice([extension, extension, "jpg", "png", "small.webp"])
        options = "--delete", f"--ext=png={extension}"
        how = {"least": least, "status": 4 if any(data == b"bad" for _, data in sources.values()) else 0}

        before, planned = contents(user, bucket, "clean/"), run(*options, "--dry-run", **how)
        assert contents(user, bucket, "clean/") == before
        changes, done = planned.pop("changes", []), run(*options, **how)
        after = contents(user, bucket, "clean/")
        run(*options, to=f"{bucket}-day{day}", by=admin, **how)
        assert after == contents(admin, f"{bucket}-day{day}")
        assert after == {name.replace("png", extension): data for name, data in sources.values() if data != b"bad" and int(data) >= least}
        assert planned == done
        assert {c["to"].split("/clean/")[1] for c in changes if c["action"] == "remove"} == before.keys() - after.keys()
        deleted += done.get("deleted", 0)
    assert deleted > 0


def test_a_stricter_filter_needs_no_delete(user, bucket, run):
    fill(user, bucket, {f"raw/{i}": b"%d" % i for i in range(15)})
    run()
    assert run(least=14) == {"transformed": 1, "dropped": 14}
    assert contents(user, bucket, "clean/") == {"14": b"14"}


def test_delete_spares_what_this_etl_did_not_write(user, bucket, run, define):
    uri = f"ais://{bucket}"
    fill(user, bucket, {"raw/stays": b"1", "raw/gone": b"2", "raw/edited": b"3", "more/other-source": b"4", "clean/notes": b"mine"})
    run()
    run(source="more/")
    run("--include=gone", to=f"{bucket}/clean/nested/")
    fill(user, bucket, {"clean/edited": b"mine", "raw/other-etl": b"5"})
    run("--include=other-etl", etl=define("sh", "-c", "cat", "{}"))
    user.orlop("cp", f"{uri}/clean/gone", f"{uri}/clean/copy")
    user.orlop("rm", *(f"{uri}/{name}" for name in ("raw/gone", "raw/edited", "raw/other-etl", "more/other-source")))
    before = contents(user, bucket)

    assert run() == {"unchanged": 1, "stale": 1, "stale_other": 1}
    assert run("--delete", "--exclude=gone") == {"unchanged": 1, "stale_other": 1, "excluded": 1}
    assert contents(user, bucket) == before
    assert run("--delete") == {"unchanged": 1, "deleted": 1, "stale_other": 1}
    assert before.keys() - contents(user, bucket).keys() == {"clean/gone"}


def test_delete_reports_the_results_of_excluded_sources(user, bucket, run, at_least):
    fill(user, bucket, {"raw/a": b"1", "raw/duplicate": b"1"})
    run()
    assert run("--include=a") == {"unchanged": 1}
    done = user.orlop("etl", "run", at_least, f"ais://{bucket}/raw/", f"ais://{bucket}/clean/", "--args=0", "--delete", "--exclude=duplicate")
    assert "1 excluded but not deleted" in done.stdout + done.stderr and '"orlop rm" removes them' in done.stderr
    user.orlop("rm", f"ais://{bucket}/clean/duplicate")
    assert run("--delete", "--exclude=duplicate") == {"unchanged": 1}


def test_a_drop_spares_what_this_etl_did_not_write(user, bucket, run, define):
    fill(user, bucket, {"raw/other-etl": b"1", "raw/edited": b"2"})
    run(etl=define("sh", "-c", "cat", "{}"))
    fill(user, bucket, {"clean/edited": b"mine"})
    assert run(least=9, status=1) == {"failed": 2}
    assert run("--all", "--delete", least=9, status=4) == {"dropped": 1, "failed": 1}
    assert contents(user, bucket, "clean/") == {"other-etl": b"1", "edited": b"mine"}


def test_a_new_definition_makes_the_results_outdated(admin, user, bucket, run):
    """A module that the program imports may have changed. A restart of the ETL changes nothing."""
    fill(user, bucket, {f"raw/{i}": b"1" for i in range(12)})
    for _ in range(2):
        admin.orlop("etl", "add", "again", "--", "sh", "-c", "cat", "{}")
        assert run(etl="again") == {"transformed": 12}
        admin.orlop("etl", "stop", "again")
        admin.orlop("etl", "start", "again")
        assert run(etl="again") == {"unchanged": 12}
        admin.orlop("etl", "rm", "again")


def test_the_same_command_or_name_does_not_make_the_same_etl(admin, bucket, run):
    alice, bob = (admin.add_user(f"--bucket={bucket}=rw", "--etl") for _ in range(2))
    command = "--", "sh", "-c", "cat", "{}"
    fill(alice, bucket, {"raw/stays": b"1", "raw/gone": b"2"})
    alice.orlop("etl", "add", "first", *command)
    run(etl="first", by=alice)
    alice.orlop("rm", f"ais://{bucket}/raw/gone")
    alice.orlop("etl", "rm", "first")
    for account, name in (alice, "second"), (bob, "first"):
        account.orlop("etl", "add", name, *command)
        assert run("--delete", etl=name, by=account, least=1, status=1) == {"failed": 1, "stale_other": 1}
    assert run(etl="first", by=bob, least=1, status=1) == run(status=1) == {"failed": 1, "stale_other": 1}
    assert contents(alice, bucket, "clean/") == {"stays": b"1", "gone": b"2"}
    assert run("--all") == {"transformed": 1, "stale_other": 1}


def test_a_dry_run_explains_overlapping_folders(user, bucket, at_least):
    words = "etl", "run", at_least, f"ais://{bucket}/raw/", f"ais://{bucket}/raw/clean/", "--delete", "--dry-run"
    assert "two separate prefixes" in user.orlop(*words, status=1).stderr


def test_results_of_earlier_releases_are_recognized(admin, user, bucket, run):
    """Their origins lack the ETL's name and the source's extension."""
    fill(user, bucket, {"raw/a.png": b"1", "raw/b.png": b"2"})
    run("--ext=png=jpg")
    for uri in f"ais://{bucket}/clean/a.jpg", f"ais://{bucket}/clean/b.jpg":
        origin = user.json("head", uri)["custom"]["orlop-etl"].rsplit("-", 2)[0]
        admin.orlop("put", "-", uri, f"--custom=orlop-etl={origin}", stdin="old")
    user.orlop("rm", f"ais://{bucket}/raw/a.png")
    assert run("--ext=png=jpg", "--delete") == {"unchanged": 1, "deleted": 1}
    assert run("--ext=png=jpg", least=9) == {"dropped": 1}
    assert not contents(user, bucket, "clean/")


def test_a_broken_transformer_deletes_nothing(user, bucket, run, define):
    etl = define("sh", "-c", "cat; exit $0", "{}")
    fill(user, bucket, {"raw/a": b"1"})
    run(etl=etl)
    assert run("--delete", etl=etl, least=1, status=1) == {"failed": 1}
    assert contents(user, bucket, "clean/") == {"a": b"1"}


def test_a_broken_transformer_keeps_the_results_with_the_old_extension(user, bucket, run, define):
    etl = define("sh", "-c", "cat; exit $0", "{}")
    fill(user, bucket, {f"raw/{i}.png": b"1" for i in range(6)})
    run("--ext=png=jpg", etl=etl)
    assert run("--ext=png=webp", "--delete", etl=etl, least=1, status=1) == {"failed": 6}
    assert run("--ext=png=webp", "--delete", etl=etl) == {"transformed": 6, "deleted": 6}


def test_delete_requires_the_permission_and_a_source(admin, user, bucket, run, at_least):
    fill(user, bucket, {"raw/a": b"1"})
    run()
    assert run("--dry-run", by=admin.add_user(f"--bucket={bucket}=ro"))["transformed"] == 1
    user.orlop("rm", f"ais://{bucket}/raw/a")
    words = "etl", "run", at_least, f"ais://{bucket}/raw/", f"ais://{bucket}/clean/", "--delete"
    assert "--force" in user.orlop(*words, status=1).stderr
    assert "DELETE" in admin.add_user(f"--bucket={bucket}=ro,PUT").orlop(*words, "--force", status=None).stderr
    assert f"remove ais://{bucket}/clean/a" in user.orlop(*words, "--dry-run").stdout
    assert run("--delete", "--force") == {"deleted": 1}


def test_filters_select_what_they_select_in_sync(user, bucket, run):
    fill(user, bucket, {f"raw/{name}": b"1" for name in ("a.jpg", "b.txt", "d/c.jpg", "d/tmp", "tmp/e.jpg")})
    for i, options in enumerate([["--include=*.jpg", "--exclude=tmp/"], ["--exclude=/tmp"], ["--include=d"]]):
        run(*options, to=f"{bucket}/etl{i}/")
        user.orlop("sync", f"ais://{bucket}/raw/", f"ais://{bucket}/sync{i}/", *options)
        assert contents(user, bucket, f"etl{i}/") == contents(user, bucket, f"sync{i}/") != {}


def test_a_batch_tolerates_any_number_of_dropped_samples(user, bucket, at_least):
    fill(user, bucket, {str(i): b"%d" % i for i in range(14)})
    words = "get-batch", "--etl", at_least, "--etl-args=12", f"ais://{bucket}", "-", *range(14)
    with tarfile.open(fileobj=io.BytesIO(user.orlop(*words, "--missing-ok", stdin=b"").stdout)) as tar:
        assert [tar.extractfile(member).read() for member in tar if not member.name.startswith("__404__/")] == [b"12", b"13"]
    assert "dropped" in user.orlop(*words, status=3).stderr
