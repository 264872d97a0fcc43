"""The Ansible role's decision on membership and keys, and its reading of the log, which need no host."""

from __future__ import annotations

import pathlib
import runpy
import sys
import types
from typing import Any

import pytest

from lib.node import ROOT, Node, free_port, make_cert

plan = runpy.run_path(str(ROOT / "dist/ansible/roles/orlop/filter_plugins/orlop.py"))["orlop_plan"]
NEW, SILENT = ("", ""), None


def decide(hosts: list[tuple[str, str] | None], playing: str = "abc", wanted: str = "", replace: bool = False) -> dict[str, Any]:
    """Each host is (its cluster, its key)."""
    survey = [{"item": name, **({"cluster": host[0], "secrets": {"token.key": host[1]}} if host else {"unreachable": True})}
              for name, host in zip("abc", hosts)]
    return plan(survey, list(playing), {"token.key": wanted}, replace)


@pytest.mark.parametrize("hosts, options, key", [
    ([NEW, NEW], {}, ""),
    ([NEW, NEW], {"wanted": "mine\n"}, "mine"),
    ([("", "left by a failed run"), NEW], {"wanted": "mine"}, "mine"),
    ([("x", "k"), NEW], {}, "k"),
    ([("x", "k"), SILENT, NEW], {"playing": "c"}, "k"),
    ([("x", "k"), ("x", "k")], {"wanted": "k"}, "k"),
    ([("x", "half done"), ("x", "k")], {"wanted": "half done", "replace": True}, "half done"),
])
def test_the_key_of_a_run(hosts: list, options: dict[str, Any], key: str) -> None:
    assert decide(hosts, **options) == {"refusal": "", "secrets": {"token.key": key}}


@pytest.mark.parametrize("hosts, options, said", [
    ([SILENT, SILENT, NEW], {"playing": "c"}, "unreachable or outside --limit: a, b"),
    ([("x", "k"), SILENT], {}, "state of b cannot be read"),
    ([NEW, NEW], {"playing": "b"}, "unreachable or outside --limit: a"),
    ([("x", "k"), ("x", "k"), ("y", "k")], {}, "(a, b), (c)"),
    ([("x", "k"), NEW], {"wanted": "mine"}, "another token.key"),
    ([("x", "k"), ("x", "other")], {}, "differs between (a) and (b)"),
    ([("x", "k"), ("x", "k")], {"playing": "a", "wanted": "mine", "replace": True}, "without --limit"),
    ([("x", "k")], {"replace": True}, "requires a new key"),
])
def test_a_harmful_run_is_refused(hosts: list, options: dict[str, Any], said: str) -> None:
    assert said in decide(hosts, **options)["refusal"]


@pytest.mark.parametrize("log, cause", [
    ("INFO  memory\norlopd: address is in use\n", "orlopd: address is in use"),
    ("WARN  slow\norlopd: address is in use\nINFO  sandbox\nINFO  memory\n", "orlopd: address is in use"),
    ("INFO  sandbox\nINFO  stopping\n", "INFO  stopping"),
    ("", ""),
])
def test_the_next_start_does_not_hide_the_cause_of_a_failure(log: str, cause: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "ansible.module_utils.basic", types.SimpleNamespace(AnsibleModule=object))
    last_error = runpy.run_path(str(ROOT / "dist/ansible/roles/orlop/module_utils/orlop.py"))["last_error"]
    assert last_error(types.SimpleNamespace(run_command=lambda _: (0, log, ""))) == cause


def test_a_gateway_gets_no_ca_with_which_it_would_refuse_the_nodes(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "ansible.module_utils.basic", types.SimpleNamespace(AnsibleModule=object))
    refusal = runpy.run_path(str(ROOT / "dist/ansible/roles/orlop/library/orlop_gateway_ca.py"))["refusal"]
    (tmp_path / "other").mkdir()
    cert, key = make_cert(tmp_path, ["127.0.0.1"])
    present, other = cert.read_text(), make_cert(tmp_path / "other", ["127.0.0.1"])[0].read_text()
    with Node(args=["--tls-cert", cert, "--tls-key", key]) as node:
        endpoints = [f"https://127.0.0.1:{free_port()}", f"https://127.0.0.1:{node.port}"]
        assert f"would refuse the certificate of 127.0.0.1:{node.port}" in refusal(other, present, endpoints)
        assert "would refuse" in refusal("", present, endpoints)
        assert "no certificate" in refusal("a mistake", present, endpoints)
        assert refusal(present + other, present, endpoints) == refusal(present, other, endpoints) == ""
