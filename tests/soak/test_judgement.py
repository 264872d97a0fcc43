"""The soak test notices wrong results and growth."""

import pytest

from lib.node import WrongResult
from soak.clients import Model
from soak.gauges import GAUGES, grows


def test_only_lasting_growth_counts():
    documents = GAUGES["cluster documents"]
    assert grows([40 + i for i in range(12)], documents)
    assert grows([i + 100 * (i % 10) for i in range(100)], documents)
    assert not grows([100 * (i % 10) for i in range(100)], documents)
    assert not grows([min(i, 40) for i in range(100)], documents)


def test_the_model_refuses_stale_missing_and_deleted_objects():
    model = Model()
    for path, data in ("b/x", b"old"), ("b/x", b"new"), ("b/y", b"old"), ("b/y", None):
        model.attempt(path, data)
        model.acknowledge(path)
    model.attempt("b/x", b"unsure")
    model.check_read("b/x", b"new")
    model.check_read("b/x", b"unsure")
    model.check_listing("b/", {"b/x"})
    for path, data in ("b/x", b"old"), ("b/x", None), ("b/y", b"old"):
        with pytest.raises(WrongResult):
            model.check_read(path, data)
    for listed in set(), {"b/x", "b/y"}:
        with pytest.raises(WrongResult):
            model.check_listing("b/", listed)


def test_a_failed_write_can_overtake_the_next_only_for_a_while(monkeypatch):
    model = Model()
    model.attempt("b/x", b"failed")
    model.attempt("b/x", b"next")
    model.acknowledge("b/x")
    model.check_read("b/x", b"failed")
    monkeypatch.setattr("soak.clients.LATE_SECONDS", 0)
    model.attempt("b/x", b"later")
    model.acknowledge("b/x")
    with pytest.raises(WrongResult):
        model.check_read("b/x", b"failed")
