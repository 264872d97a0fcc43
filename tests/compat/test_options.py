"""Every option of orlopd, and every key of AIStore's two files, has an effect, is refused, or logs one warning."""

import functools
import json
import pathlib
import re
import subprocess

import pytest

from lib.node import BINARY, ROOT, Node, StartFailed

IN_CLUSTER = "--cluster-listen=127.0.0.1:9080"
# The first option of each line has no effect.
WARNED = ["--ntargets=3", "--skip-startup", "--expect=2", "--peers=127.0.0.1:9080", "--non-electable", "--trusted-network",
          "--openssl-alone", "--kernel-tls", "--s3-redirect=1MiB", "--all-addresses", "--ui-client=a --no-ui",
          f"--non-electable --role=target {IN_CLUSTER}", f"--provision=none --role=target {IN_CLUSTER}",
          f"--weight=1 --role=proxy {IN_CLUSTER}", f"--attach-empty-disks --role=proxy {IN_CLUSTER}",
          "--tls-client-ca=a --tls-client-auth=off --tls-cert=a --tls-key=a"]
REFUSED = ["-config_custom=a=b", "-transient", "-standby", "-loopback", "-start_with_lost_mountpath", "--cache=a", "--init",
           "--join=a", "--label=a", "--cluster-url=127.0.0.1:9080", "--discover=127.0.0.1:9080", "--audit-required", "--tls-cert=a",
           "--tls-key=a", "--s3-webhook-token-file=a=b", f"{IN_CLUSTER},127.0.0.2:9080"]
NET = {"hostname": "127.0.0.1", "port": "8080", "port_intra_control": "9080"}
LOCAL = [
    ({"log_directory": "a"}, [], "log_directory"),
    ({"log_dir": 1}, [], "log_dir"),
    ({"log_dir": "a"}, ["--log-dir=b"], "log_dir"),
    ({}, ["--state=b"], "confdir"),
    ({"fspaths": {"a": "ssd", "b": "ssd"}}, [], "label in fspaths"),
    ({"fspaths": ["a"]}, [], "fspaths"),
    ({"fspaths": {"a": ""}}, ["b"], "fspaths"),
    ({"fspaths": {"a": ""}, "host_net": NET}, ["-role=proxy"], "fspaths"),
    ({"fspaths": {"a": ""}, "test_fspaths": {"root": "b", "count": 1, "instance": 1}}, [], "test_fspaths"),
    ({"placement": {"weight": 5}}, [], "placement.weight"),
    ({"placement": {"zone": "a"}}, [], "placement.zone"),
    ({"host_net": NET}, ["--listen=127.0.0.1:8081"], "client address"),
    ({"host_net": NET}, [IN_CLUSTER], "_intra_"),
    ({"host_net": {"port_intra_data": "9081"}}, [], "port_intra_control is missing"),
    ({"host_net": NET | {"port_intra_data": "9081"}}, [], "port_intra_data"),
    ({"host_net": NET | {"hostname_intra_control": "127.0.0.2,127.0.0.3"}}, [], "only the first"),
    ({"host_net": NET | {"hostname_intra_control": "::1", "hostname_intra_data": "[::1]", "port_intra_data": "1"}}, [], "port_intra_data"),
    ({"host_net": NET | {"hostname_intra_control": "127.0.0.2", "hostname_intra_data": "127.0.0.3"}}, [], "hostname_intra_control"),
]
KEYS = [line.split() for line in pathlib.Path(__file__).with_name("keys.txt").read_text().splitlines() if not line.startswith("#")]


@pytest.fixture(autouse=True)
def in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def check(*options):
    return subprocess.run([BINARY, "--check", *options], capture_output=True, text=True, check=False)


def files(local, cluster=()):
    nested = {}
    for key, value in dict(cluster).items():
        *sections, last = key.split(".")
        functools.reduce(lambda parent, name: parent.setdefault(name, {}), sections, nested)[last] = value
    pathlib.Path("local.json").write_text(json.dumps({"confdir": "state", **local}))
    pathlib.Path("cluster.json").write_text(json.dumps(nested))
    return ["-local_config=local.json", "-config=cluster.json"]


@pytest.mark.parametrize("line", WARNED)
def test_an_option_without_effect(line):
    assert check(*line.split(), "disk").stderr.count(re.split("[= ]", line)[0] + " has no effect") == 1


@pytest.mark.parametrize("option", REFUSED)
def test_a_refused_option(option):
    done = check(option, "disk")
    assert done.returncode != 0 and option.split("=")[0] in done.stderr


def test_the_daemon_reads_all_other_options():
    source = {f.name: f.read_text() for f in (ROOT / "src/daemon").glob("*.c") if not f.stem.endswith("_test")}
    rows = re.findall(r'(?:TEXT|SWITCH)\("([\w-]+)",\s+\S+,\s+(\w+),', source.pop("settings.c"))
    del source["ignored.c"]
    assert {name for name, member in rows if not re.search(rf"(->|\.){member}\b", "".join(source.values()))} == {"ntargets", "skip-startup"}


def test_an_option_that_is_given_twice():
    said = check("--s3-domain=a", "--s3_domain=b", "-s3-domain=c", "--no-ui", "--no-ui=false", "--loops=1", "--loops=1", "disk")
    assert said.returncode == 0 and re.findall(r"(\S+) is given more than once", said.stderr) == ["--s3-domain", "--no-ui"]
    assert said.stderr.count("commas") == 1
    pathlib.Path("own.json").write_text('{"s3-domain": "a", "s3_domain": "b"}')
    assert "more than once" in check("--config=own.json", "disk").stderr


@pytest.mark.parametrize(("local", "options", "named"), LOCAL)
def test_a_local_key_without_effect(local, options, named):
    done = check(*files(local), *options)
    (warning,) = done.stderr.splitlines()
    assert done.returncode == 0 and named in warning


def test_a_plain_file_gets_no_warning():
    assert check(*files({"host_net": NET, "log_dir": "log", "fspaths": {"a": ""}}, {"uuid": "", "net.l4.proto": "tcp"})).stderr == ""


def test_one_address_for_clients_and_nodes_is_refused():
    assert "cannot both use" in check(*files({"host_net": NET | {"port": "9080"}})).stderr


def test_the_keys_of_the_cluster_file():
    printed = subprocess.check_output([pathlib.Path(BINARY).with_name("orlop"), "--json", "config", "keys", "--all"])
    used = {row["key"] for row in map(json.loads, printed.splitlines()) if not row["no_effect"]}
    assert {key for key, fate, *_ in KEYS if fate == "used"} <= used
    values = {wanted: {key: json.loads(value[0]) for key, fate, *value in KEYS if fate == wanted} for wanted in ("warned", "refused")}
    for key, value in values["refused"].items():
        assert check(*files({}, {key: value})).returncode != 0
    with Node(args=files({}, values["warned"])) as node:
        words = re.findall(r"[\w.]+", "\n".join(line for line in node.log().splitlines() if "no effect" in line))
    assert {key: words.count(key) for key in values["warned"] if words.count(key) != 1} == {}


def test_a_new_key_of_aistore():
    with Node(args=files({}, {"transport.rx_timeout": "0s", "memsys.new": {"size": 1}})) as node:
        assert re.search(r"no effect: .*transport\.rx_timeout, memsys\.new\.size", node.log())
    for mistake in "versioning.enabeld", "transprot.quiescent", "timeout.max_host_bussy":
        with pytest.raises(StartFailed, match=mistake.split(".")[0]):
            Node(args=files({"confdir": mistake}, {mistake: True})).start()


def test_a_file_that_was_edited_after_the_first_start():
    with Node(args=files({}, {"space.highwm": 91, "space.lowwm": 70})) as node:
        assert "other values" not in node.log()
        node.stop()
        files({}, {"space.highwm": 90, "space.lowwm": 70})
        assert "other values for space.highwm:" in node.start().log()
