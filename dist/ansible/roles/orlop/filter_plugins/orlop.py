"""The role's decisions, as pure functions."""

from __future__ import annotations

import difflib
from typing import Any

Facts = dict  # the result of the module orlop_facts for one host


class Refusal(Exception):
    """The run would do harm. The text tells the operator what to do."""


def by_value(values: dict[str, str]) -> list[str]:
    """The names of the hosts that share each value, such as ["a, b", "c"]."""
    return [", ".join(host for host in values if values[host] == value) for value in dict.fromkeys(values.values())]


def check_membership(hosts: dict[str, Facts], silent: list[str], playing: list[str]) -> None:
    if set(silent) & set(playing):
        raise Refusal(f"The state of {', '.join(host for host in silent if host in playing)} cannot be read. "
                      "The role requires root, systemd and Python 3 there.")
    clusters = {host: facts["cluster"] for host, facts in hosts.items() if facts["cluster"]}
    if len(by_value(clusters)) > 1:
        raise Refusal(f"These hosts belong to different clusters, or have buckets of their own: ({'), ('.join(by_value(clusters))}). "
                      "Keep one cluster in the inventory. To let another host join it, copy its objects away, "
                      "stop its service, and empty /var/lib/orlop and its disks.")
    missing = silent + [host for host in hosts if host not in playing]
    if missing and not clusters:
        raise Refusal(f"No reachable node belongs to a cluster, and a new cluster requires all its hosts in one run. "
                      f"These are unreachable or outside --limit: {', '.join(missing)}.")


def choose_key(name: str, hosts: dict[str, Facts], wanted: str, replace: bool) -> str:
    """An empty result means that the key has to be created."""
    members = {host: facts for host, facts in hosts.items() if facts["cluster"]}
    present = {host: facts["secrets"][name] for host, facts in members.items() if facts["secrets"][name]}
    if replace and wanted or not present:
        return wanted
    advice = f"To replace it on all nodes by secrets/{name} or the inventory's value, pass -e orlop_replace_keys=true."
    if len(by_value(present)) > 1:
        raise Refusal(f"/etc/orlop/{name} differs between ({') and ('.join(by_value(present))}). {advice}")
    current = next(iter(present.values()))
    if wanted and wanted != current:
        raise Refusal(f"The cluster has another {name} than this machine. To keep the cluster's, "
                      f"move secrets/{name} away and remove the key from the inventory. {advice}")
    return current


def orlop_plan(survey: list[Facts], playing: list[str], wanted: dict[str, str], replace: bool) -> dict[str, Any]:
    """The keys that all nodes get, or the reason why the run must stop."""
    hosts = {result["item"]: result for result in survey if "cluster" in result}
    silent = [result["item"] for result in survey if "cluster" not in result]
    wanted = {name: str(key).strip() for name, key in wanted.items()}
    try:
        check_membership(hosts, silent, playing)
        if replace and (silent or set(hosts) - set(playing)):
            raise Refusal("orlop_replace_keys requires all nodes in one run, without --limit.")
        if replace and not any(wanted.values()):
            raise Refusal("orlop_replace_keys requires a new key in secrets/token.key or secrets/join.secret.")
        return {"refusal": "", "secrets": {name: choose_key(name, hosts, key, replace) for name, key in wanted.items()}}
    except Refusal as refusal:
        return {"refusal": str(refusal), "secrets": {}}


def orlop_variables(options: dict[str, Any]) -> dict[str, str]:
    """Options as the environment of orlopd."""
    return {f"ORLOP_{name.upper().replace('-', '_')}": str(value).lower() if isinstance(value, bool) else str(value)
            for name, value in options.items() if value is not None and value != ""}


def orlop_typos(names: list[str], defaults: dict[str, Any]) -> dict[str, str]:
    """Maps unknown variables to the settings that they nearly spell, among those that are empty by default."""
    optional = [name for name, value in defaults.items() if not value]
    return {name: setting for name in names if name not in defaults
            for setting in difflib.get_close_matches(name, optional, n=1, cutoff=0.92)}


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"orlop_plan": orlop_plan, "orlop_typos": orlop_typos, "orlop_variables": orlop_variables}
