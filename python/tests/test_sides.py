"""No sample changes its side of a split unless the user is told. These tests do not import PyTorch."""

import ast
import itertools
import os
import random
import re

import in_a_folder
import pytest
from corpora import SEED, frozen, jsonl, keep_versions, parquet, rows, tar

import orlop
from orlop._changes import _succession
from orlop._changes._differences import Comparison
from orlop._sets import _renames, _versions
from orlop.corpus import load

folder = in_a_folder.bucket  # `bucket` is on the standalone node


@pytest.fixture
def versioned(site, folder):
    keep_versions(site, folder)
    return folder


def as_csv(table):
    return "\n".join(", ".join(map(str, row)) + "," for row in [table[0], *map(dict.values, table)]).encode()


def as_text(table):
    return "\n".join(" ".join(map(str, row.values())) for row in table).encode()


TABLES = {"jsonl": ("lines", jsonl), "parquet": ("rows", parquet), "csv": ("rows", as_csv), "txt": ("text", as_text)}
KINDS = [*TABLES, "objects", "members", "samples", "manifest.csv", "manifest.parquet", "unpinned.jsonl"]


class Project:
    """Samples with a folder and a revision. Each has its number in its data, so that it is recognized after any change."""

    def __init__(self, bucket, kind):
        self.bucket, self.kind, self.rng = bucket, kind, random.Random(f"{SEED} {kind}")
        self.numbers, self.samples, self.stored, self.extra = itertools.count(), {}, {}, {}
        self.unit, self.write = TABLES.get(kind.rpartition(".")[2], (kind, None))
        self.objects = {"image": "px/{file}"} if "." in kind else None
        self.add(40)

    def some(self):
        return self.rng.sample(list(self.samples.values()), 6)

    def add(self, count=8):
        for n in itertools.islice(self.numbers, count):
            self.samples[n] = {"id": n, "place": (self.rng.randrange(3), n), "revision": 0}

    def delete(self):
        for sample in self.some():
            del self.samples[sample["id"]]

    def edit(self, samples=None):
        for sample in samples or self.some():
            sample["revision"] += 1

    def move(self, samples=None):
        for sample in samples or self.some():
            sample["place"] = (sample["place"][0] + 1) % 3, sample["place"][1]

    def renumber(self):
        for a, b in itertools.pairwise(self.some()):
            a["place"], b["place"] = b["place"], a["place"]

    def move_and_edit(self):
        self.move(samples := self.some())
        self.edit(samples)

    def edit_all(self):
        self.edit(self.samples.values())

    def add_column(self):
        self.extra[f"score{len(self.extra)}"] = 1

    def files(self):
        for folder in range(3):
            own = {"{}/{}".format(*s["place"]): s for s in self.samples.values() if s["place"][0] == folder}
            data = {name: "{id} {revision}".format_map(s).encode() for name, s in own.items()}
            if self.kind == "objects" or self.objects:
                yield from ((f"{'px' if self.objects else 'f'}/{name}", value) for name, value in data.items())
            if self.write:
                table = [{**({"file": name} if self.objects else {}), "id": s["id"], "revision": s["revision"], **self.extra} for name, s in own.items()]
                yield f"f/{folder}.{self.kind}", self.write(table)
            elif self.kind != "objects":
                extensions = ["jpg", "cls"] if self.kind == "samples" else ["jpg"]
                yield f"f/{folder}.tar", tar({f"{name}.{e}": data[name] if e == "jpg" else b"%d" % folder for name in data for e in extensions})

    def freeze(self, previous):
        files = dict(self.files())
        for name in self.stored.keys() - files.keys():
            self.bucket.delete(name)
        for name, data in files.items() - self.stored.items():
            self.bucket.put(name, data)
        self.stored, uri = files, self.bucket.uri
        how = {"unit": self.unit, "objects": self.objects if "manifest" in self.kind else None, **self.bucket._options}
        return orlop.freeze(f"{uri}/f", f"{uri}/v{next(self.numbers)}.frozen", previous=previous, **how)

    def sides(self, version, **how):
        def number(sample):
            if self.write:
                return int(sample["text"].split()[0]) if self.unit == "text" else sample["id"]
            return int(bytes(sample["jpg"] if self.unit == "samples" else sample).split()[0])

        found = {number(sample): side for side, part in enumerate(load(version, objects=self.objects).split([1, 1], **how)) for sample in part}
        assert found.keys() == self.samples.keys()
        return found


@pytest.mark.parametrize("has_versions", [True, False])
@pytest.mark.parametrize("kind", KINDS)
def test_every_sample_keeps_its_side_or_the_user_is_told(node, bucket, caplog, kind, has_versions):
    """Warnings are inherited, and would excuse all later changes. So each warning or refusal begins a new series."""
    if has_versions:
        keep_versions(node, bucket)
    project, version = Project(bucket, kind), None
    changes = ["add", "delete", "edit", "move", "renumber", "move_and_edit", "edit_all", "add_column"]
    days = [[change] for change in [*changes, "move"]] + [project.rng.sample(changes, 2) for _ in range(3)]
    project.rng.shuffle(days)
    harmless = {"add", "delete"} | ({"move", "renumber"} if "unpinned" not in kind else set())
    if not project.write or "manifest" in kind:
        harmless |= {"edit", "edit_all", "add_column"}
    if kind in ("jsonl", "csv"):
        harmless |= {"edit", "edit_all", "move_and_edit"}
    for day in days:
        if version is None:
            before = project.sides(version := project.freeze(None))
            revisions = {n: sample["revision"] for n, sample in project.samples.items()}
        for change in day:
            getattr(project, change)()
        version = project.freeze(version)
        caplog.clear()
        try:
            after, told = project.sides(version), caplog.text
        except orlop.Invalid as refusal:
            told = str(refusal)
            keeping, _, redrawing = told.partition("For a new model only")
            is_edit = (kind == "parquet" and "rows were edited" in told) or (not has_versions and "could not compare" in told)
            assert ("pass by=" in keeping) == (is_edit or ("add_column" in day and kind != "txt")), told
            for columns in re.findall(r"by=(\[.*?\])", keeping):
                after = project.sides(version, by=ast.literal_eval(columns))
                assert all(after[n] == before[n] for n in after if project.samples[n]["revision"] == revisions.get(n)), day
            caplog.clear()
            project.sides(version, by=re.search(r'by="(\w+)"', redrawing)[1])
            assert all("draws all sides again, so earlier models" in text for text in [redrawing, *([] if is_edit else [caplog.text])])
        if told:
            assert "sides" in told and not (has_versions and len(day) == 1 and day[0] in harmless), (day, told)
            version = None
        else:
            assert all(before.setdefault(n, side) == side for n, side in after.items()), day


def pictures(bucket):
    return frozen(bucket, "objects", {f"cat/{n}": b"%d" % n for n in range(20)})


def held_out(version, **how):
    return set(map(bytes, load(version).split([1, 1], **how)[1]))


def move_all(bucket, old, new):
    for n in range(20):
        bucket.rename(f"f/{old}/{n}", f"f/{new}/{n}")


def test_a_move_by_a_copy_and_a_later_delete(folder):
    expected = held_out(pictures(folder))
    assert held_out(frozen(folder, "objects", {f"dog/{n}": b"%d" % n for n in range(20)})) == expected
    for n in range(20):
        folder.delete(f"f/cat/{n}")
    last = frozen(folder, "objects", {})
    assert held_out(last) == expected and frozen(folder, "objects", {}).digest == last.digest


def test_a_function_that_a_move_affects_gives_a_warning(folder, caplog):
    expected = held_out(pictures(folder), by=os.path.basename)
    move_all(folder, "cat", "dog")
    moved = frozen(folder, "objects", {})
    assert held_out(moved, by=os.path.basename) == expected and "sides" not in caplog.text
    held_out(moved, by=str)
    assert "'team/f/cat/0' has become 'team/f/dog/0'" in caplog.text


def test_the_advice_for_a_rename_that_release_040_has_recorded(folder, monkeypatch, caplog):
    expected = held_out(first := pictures(folder))
    move_all(folder, "cat", "dog")
    with monkeypatch.context() as patch:
        patch.setattr(_succession, "since", lambda *_: ({"identity": "'f/cat/0' was renamed to 'f/dog/0'"}, {}))
        second = frozen(folder, "objects", {})
    with pytest.raises(orlop.Invalid, match="`previous` set to a data set from before the rename"):
        held_out(second)
    assert held_out(second, by=os.path.basename) and "draws all sides again" in caplog.text
    assert held_out(frozen(folder, "objects", {}, previous=first)) == expected


def test_the_advice_to_undo_a_change(folder):
    first = frozen(folder, "lines", {"a": jsonl(rows(0, 40))})
    expected = list(load(first).split([1, 1])[1])
    with pytest.raises(orlop.Invalid, match="undo that change"):
        load(frozen(folder, "lines", {"a": jsonl({"n": n} for n in range(40))})).split([1, 1])
    assert list(load(frozen(folder, "lines", {"a": jsonl(rows(0, 40))}, previous=first)).split([1, 1])[1]) == expected


def labelled(ids, corrected=()):
    return [{"id": n, "text": f"t{n}", "label": 9 if n in corrected else n % 3} for n in ids]


def held_out_ids(version, **how):
    return set(load(version).split([1, 1], **how)[1].column("id"))


@pytest.mark.parametrize("kind", ["jsonl", "csv"])
def test_corrected_rows_keep_their_sides_on_all_later_days(versioned, caplog, kind):
    unit, write = TABLES[kind]
    first = frozen(versioned, unit, {f"a.{kind}": write(labelled(range(-50, 0))), f"b.{kind}": write(labelled(range(200)))})
    expected, wrong = held_out_ids(first), range(0, 200, 5)
    days = [
        {"b": labelled(range(200), wrong)},
        {"c": labelled(range(300, 320))},
        {"b": labelled(range(220), wrong)},
        {"b": labelled(range(100), range(0, 100, 2)), "d": labelled(range(100, 220), wrong)[::-1]},
    ]
    versions = [frozen(versioned, unit, {f"{name}.{kind}": write(table) for name, table in day.items()}) for day in days]
    assert all({n for n in held_out_ids(version) if n < 200} == expected for version in versions) and "sides" not in caplog.text
    assert sum(change[:2] == ("added", "row") for change in Comparison(first, versions[0]).changes()) == len(wrong)


def test_corrected_rows_of_parquet_are_refused_unlike_deleted_and_added_ones(versioned):
    expected = held_out_ids(frozen(versioned, "rows", {"a": parquet(labelled(range(100)))}))
    assert held_out_ids(frozen(versioned, "rows", {"a": parquet(labelled(range(10, 110)))})) & set(range(100)) == expected - set(range(10))
    frozen(versioned, "rows", {"a": parquet(labelled(range(10, 110), [50]))})
    later = frozen(versioned, "rows", {"b": parquet(labelled([200]))})
    with pytest.raises(orlop.Invalid, match=r"1 rows were edited.*by=\['id', 'label', 'text'\]"):
        held_out_ids(later)
    assert held_out_ids(later, by=["id", "label", "text"]) & set(range(100)) | {50} == expected - set(range(10)) | {50}


def sides_of_texts(version, **how):
    return [set(part.column("text")) for part in load(version).split([1, 1], **how)]


def reviews(numbers, corrected=(), text="review {}"):
    return [{"text": text.format(n), "label": 9 if n in corrected else n % 2} for n in numbers]


LONG_TEXT = "a review that no other customer has written: {}"


@pytest.mark.parametrize("kind", ["jsonl", "csv"])
def test_duplicate_rows_do_not_keep_edits_from_being_followed(bucket, with_versions, caplog, kind):
    unit, write = TABLES[kind]
    numbers = [*range(200), 0, 1]
    before, after = (frozen(bucket, unit, {f"a.{kind}": write(reviews(numbers, wrong))}) for wrong in ((), range(1, 200, 5)))
    assert sides_of_texts(before) == sides_of_texts(after) and "sides" not in caplog.text


@pytest.mark.parametrize("kind", ["jsonl", "parquet"])
def test_the_warning_of_replaced_rows_does_not_recommend_a_label(bucket, with_versions, caplog, kind):
    unit, write = TABLES[kind]
    frozen(bucket, unit, {"a": write([{"label": n % 2, "text": f"review {n}"} for n in range(100)])})
    sides_of_texts(frozen(bucket, unit, {"a": write([{"label": n % 2, "text": f"review {n}"} for n in range(5, 105)])}))
    assert 'by="text"' in caplog.text


@pytest.mark.parametrize("kind", ["jsonl", "parquet"])
@pytest.mark.parametrize("edit", ["one of two copies", "a text with two labels", "a unique text"])
def test_edits_that_cannot_be_followed_are_refused_with_a_by_that_works(bucket, with_versions, kind, edit):
    unit, write = TABLES[kind]
    table = reviews(range(100), text=LONG_TEXT)
    table += {"one of two copies": table[:1], "a text with two labels": [table[0] | {"label": 5}], "a unique text": []}[edit]
    before = frozen(bucket, unit, {"a": write(table)})
    after = frozen(bucket, unit, {"a": write([table[0] | {"label": 9}, *table[1:]])})
    if (kind, edit) == ("jsonl", "a unique text"):
        assert sides_of_texts(before) == sides_of_texts(after)
        return
    with pytest.raises(orlop.Invalid, match="edited") as refusal:
        sides_of_texts(frozen(bucket, unit, {}))
    by = re.search(r'by="(\w+)"', str(refusal.value))[1]
    assert sides_of_texts(before, by=by) == sides_of_texts(after, by=by)


@pytest.mark.parametrize("kind", ["jsonl", "parquet"])
def test_deleted_and_added_rows_may_share_boilerplate_and_short_values(bucket, with_versions, kind):
    def table(numbers):
        return write([row | {"system": "You are a helpful assistant.", "words": n % 150} for n, row in zip(numbers, reviews(numbers, text=LONG_TEXT))])

    unit, write = TABLES[kind]
    frozen(bucket, unit, {"a": table(range(200))})
    assert sides_of_texts(frozen(bucket, unit, {"a": table(range(60, 260))})) == sides_of_texts(frozen(bucket, unit, {"a": table(range(60, 260))}, "new"))


def test_a_column_that_numbers_the_rows_does_not_identify_them(bucket, with_versions):
    texts = [f"t{n}" for n in range(100)] + ["twice"] * 2
    for first in 0, 1:
        version = frozen(bucket, "lines", {"a": jsonl({"id": n, "text": text} for n, text in enumerate(texts[first:]))})
    with pytest.raises(orlop.Invalid, match="most rows"):
        held_out_ids(version)


@pytest.mark.parametrize("name", ["a", "a2"])
@pytest.mark.parametrize("kind", ["jsonl", "csv", "parquet"])
def test_one_corrected_label_without_the_earlier_file_is_refused_also_on_later_days(bucket, caplog, kind, name):
    """The file keeps its size, and the label is outside the ranges of its fingerprint."""
    unit, write = TABLES[kind]
    expected = held_out_ids(frozen(bucket, unit, {f"a.{kind}": write(labelled(range(2000)))}))
    bucket.delete(f"f/a.{kind}")
    frozen(bucket, unit, {f"{name}.{kind}": write(labelled(range(2000), [500]))})
    later = frozen(bucket, unit, {f"b.{kind}": write(labelled([-1]))})
    with pytest.raises(orlop.Invalid, match="was replaced.*turn on versioning") as refusal:
        held_out_ids(later)
    advised = ast.literal_eval(re.search(r"by=(\[.*?\])", str(refusal.value))[1])
    assert held_out_ids(later, by=advised) | {-1, 500} == expected | {-1, 500}
    assert "`by` uses, which freeze() could not compare" in caplog.text


@pytest.mark.parametrize("kind", ["jsonl", "parquet"])
def test_dropping_the_oldest_file_and_adding_one_is_not_refused(folder, kind):
    unit, write = TABLES[kind]
    expected = held_out_ids(frozen(folder, unit, {"a": write(labelled(range(50))), "b": write(labelled(range(50, 100)))}))
    folder.delete("f/a")
    assert held_out_ids(frozen(folder, unit, {"c": write(labelled(range(100, 150)))})) & set(range(100)) == expected - set(range(50))


@pytest.mark.parametrize("kind", ["jsonl", "parquet", "csv"])
@pytest.mark.parametrize("edit", [
    {},
    {3: {"id": 99}},
    {3: {"text": "corrected"}},
    {3: {"speaker": "s4"}},
    {3: {"speaker": "s3 "}},
    {3: {"speaker": "s4", "text": "corrected"}},
    {3: {"id": 99, "text": "corrected"}},
])
def test_by_warns_only_of_edits_in_its_own_columns(bucket, with_versions, caplog, kind, edit):
    unit, write = TABLES[kind]
    table = [{"id": n, "speaker": f"s{n % 20}", "text": f"t{n}"} for n in range(60)]
    frozen(bucket, unit, {f"a.{kind}": write(table[:40])})
    table = [row | edit.get(row["id"], {}) for row in table]
    edited = {column for values in edit.values() for column in values}
    for day in table, table[::-1]:
        corpus = load(version := frozen(bucket, unit, {f"a.{kind}": write(day)}))
        for by, used in [*((c, {c}) for c in table[0]), (["id", "text"], {"id", "text"}), (str, edited)]:
            caplog.clear()
            corpus.split([1, 1], by=by)
            assert ("may have changed sides" in caplog.text) == bool(used & edited), by
    assert frozen(bucket, unit, {}).digest == version.digest


def test_renumbered_ids_are_reported_until_the_advice_is_followed(versioned, caplog):
    def version(ids, **how):
        return frozen(versioned, "lines", {"a": jsonl({"id": i, "text": f"t{n // 2}"} for n, i in enumerate(ids))}, **how)

    first = version(range(40))
    assert load(version(reversed(range(40)))).split([1, 1], by="id") and "uses the columns ['id']" in caplog.text
    caplog.clear()
    assert load(version(range(40), previous=first)).split([1, 1], by="id") and not caplog.text


def test_a_new_file_that_changes_the_type_of_by_is_reported(bucket, caplog):
    frozen(bucket, "rows", {"a.csv": b"id,x\n" + b"".join(b"%d,%d.50\n" % (n, n) for n in range(40))})
    corpus = load(frozen(bucket, "rows", {"b.csv": b"id,x\n40,?\n"}))
    assert corpus.split([1, 1], by="id") and "sides" not in caplog.text
    assert corpus.split([1, 1], by="x") and "uses the columns ['x']" in caplog.text


@pytest.mark.parametrize("line", [[1], {"a": "\ud800"}, {"a": float("inf")}])
def test_unusual_lines_do_not_stop_the_comparison(bucket, with_versions, caplog, line):
    for first in 0, 1:
        version = frozen(bucket, "lines", {"a": jsonl([*rows(first, first + 40), line])})
    assert load(version).split([1, 1], by=repr) and "may have changed sides" in caplog.text


def test_a_replacement_within_the_same_second_is_not_taken_for_the_frozen_file(folder, monkeypatch):
    old, new = (jsonl({"n": n, "label": label * (n == 500)} for n in range(2000)) for label in (0, 1))
    version, listed = frozen(folder, "lines", {"a": old}), _versions._listed
    written = next(listed(folder.whole, "team/f/a")).modified
    folder.put("f/a", new)
    monkeypatch.setattr(_versions, "_listed", lambda *where: (each._replace(modified=written) for each in listed(*where)))
    with pytest.raises(orlop.Changed):
        list(load(version))


@pytest.mark.parametrize("before,now", [
    ("a1 b1", "a1 c1"),  # The data is not unique.
    ("a1", "b1 c1"),
    ("a1 a2 b3 b4", "a1 a4 b3 b2"),  # Two samples exchange a member.
    ("a1 b2", "a3 b1"),  # a3 may be the edited b2.
])
def test_an_ambiguous_move_is_reported(before, now):
    def listing(text):
        return lambda: [(name, int(checksum)) for name, checksum in text.split()]

    assert _renames.find(listing(before), listing(now)).doubt
