"""The Helm chart, rendered: lint has nothing to say, each example becomes objects that belong together, a node starts with the
options that its pod has, and values that can not work are refused. Needs helm on PATH; tests/k8s/chart brings it."""

from __future__ import annotations

import pathlib
import re
import subprocess
import sys
import tempfile
from typing import Any

import yaml

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib.orlop import ROOT, Node, free_port, until

CHART = ROOT / "dist/helm/orlop"
EXAMPLES = sorted((ROOT / "dist/helm/examples").glob("*.yaml"))
MONITORING = ["--api-versions", "monitoring.coreos.com/v1"]

REFUSED = {
    "replicas=2": "replicas", "replicas=0": "replicas", "zones={a,b}": "zones", "disks.size=10GB": "disks/size",
    "disks.count=0": "disks/count", "options.listen=0.0.0.0:1": "listen", "nothing=1": "nothing", "image.tag=": "image/tag",
    "scaleDown.waitSeconds=1": "waitSeconds", "runAsUser=0": "runAsUser", "env[0].name=ORLOP_LISTEN": "env", "zones={a,b,c/d}": "zones",
    "options.log_levl=debug": "options.log_levl is not", "options.log_level=degub": 'cannot be "degub"', "options.log_format=yaml": "text|json",
    "options.sandbox=false": "in quotes", "config.redundancy.copys=2": "config.redundancy.copys is not",
    "config.checksum.type=md6": 'cannot be "md6"', r"config.lru\.enabled=false": "a level of its own", "image.digest=latest": "digest", "existingSecret=": "existingSecret is required",
    "options.memory=1GiBB": "a size", "options.log_format=JSON": "text|json", "options.weight=equall": "size, equal", "options.tls-cert=/a": "tls-cert",
    "options.s3_domain={a,b}": "text in quotes", "config.log.requests=false": "off|errors|all", "config.redundancy.repair_delay=600": "a duration",
    "config.redundancy.repair_delay=10min": "a duration", "config.lru.enabled=no": "true or false", "config.checksum.type=SHA256": "sha256",
    "config.auth.required_claims.aud=store": "a list",
}


def helm(*args: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["helm", *map(str, args)], capture_output=True, text=True)


def render(*args: object) -> list[dict[str, Any]]:
    done = helm("template", "store", CHART, "--namespace", "data", "--set", "existingSecret=store-keys", *args)
    assert done.returncode == 0, done.stderr
    return [d for d in yaml.safe_load_all(done.stdout) if d]


def of_kind(docs: list[dict[str, Any]], kind: str) -> list[dict[str, Any]]:
    return [d for d in docs if d["kind"] == kind]


def check_whole(docs: list[dict[str, Any]], values: dict[str, Any]) -> None:
    """What is named is there, and selectors find the pods."""
    have = {(d["kind"], d["metadata"]["name"]) for d in docs}
    assert len(have) == len(docs), "two objects of one name"
    sets = of_kind(docs, "StatefulSet")
    assert len(sets) == max(1, len(values.get("zones", [])))
    for s in sets:
        pod, labels = s["spec"]["template"]["spec"], s["spec"]["template"]["metadata"]["labels"]
        assert s["spec"]["selector"]["matchLabels"].items() <= labels.items()
        assert ("Service", s["spec"]["serviceName"]) in have
        assert ("ServiceAccount", pod["serviceAccountName"]) in have
        claims = {c["metadata"]["name"] for c in s["spec"]["volumeClaimTemplates"]}
        for v in pod["volumes"]:
            if "configMap" in v:
                assert ("ConfigMap", v["configMap"]["name"]) in have
            elif v["secret"]["secretName"] not in ("store-keys", values.get("tls", {}).get("secretName"),
                                                   values.get("cloud", {}).get("filesSecret"), values.get("provision", {}).get("filesSecret")):
                assert ("Secret", v["secret"]["secretName"]) in have
        mounted = {m["name"] for m in pod["containers"][0]["volumeMounts"]}
        assert mounted == claims | {v["name"] for v in pod["volumes"]}
        for service in of_kind(docs, "Service"):
            assert service["spec"]["selector"].items() <= labels.items()
            ports = {p["name"] for p in pod["containers"][0]["ports"]}
            assert {p["targetPort"] for p in service["spec"]["ports"]} <= ports
    alerts = of_kind(docs, "PrometheusRule")[0]["spec"]["groups"]
    assert any(r["alert"] == "OrlopNodeDown" for g in alerts for r in g["rules"])


def check_founders(sets: list[dict[str, Any]]) -> None:
    """All nodes name the same first ones, and these are there."""
    env = [{e["name"]: e.get("value") for e in s["spec"]["template"]["spec"]["containers"][0]["env"]} for s in sets]
    names = {e["ORLOP_DISCOVER"] for e in env}
    assert len(names) == 1
    first = [re.fullmatch(r"(.+)-(\d+)\.(.+)\.data\.svc:9080", n) for n in names.pop().split(",")]
    replicas = {s["metadata"]["name"]: s["spec"]["replicas"] for s in sets}
    assert all(m and int(m[2]) < replicas[m[1]] for m in first)
    assert int(env[0]["ORLOP_EXPECT"]) == len(first) == min(3, sum(replicas.values()))


def check_starts(docs: list[dict[str, Any]], logged: str = "") -> None:
    """A node takes the options of the pod; addresses, other nodes and certificates are this machine's."""
    with tempfile.TemporaryDirectory() as folder:
        top = pathlib.Path(folder)
        options = next(d["data"] for d in of_kind(docs, "ConfigMap") if "options.json" in d["data"])
        files = dict.fromkeys(("join", "token-key", "keys"), 4 * "0123456789abcdef")
        for name, text in {**files, **options}.items(): # as kubelet does
            (top / f"..{name}").write_text(text)
            (top / f"..{name}").chmod(0o600)
            (top / name).symlink_to(f"..{name}")
        port, env = free_port(3), {}
        for e in of_kind(docs, "StatefulSet")[0]["spec"]["template"]["spec"]["containers"][0]["env"]:
            value = str(e.get("value", "0123456789abcdef"))
            env[e["name"]] = re.sub(r"^/etc/orlop/(options|secret|master-keys)", folder, value.replace("$(POD_NAME)", "store-0"))
        env |= {"ORLOP_CLUSTER_LISTEN": f"127.0.0.1:{port + 1}", "ORLOP_S3_LISTEN": f"127.0.0.1:{port + 2}", "ORLOP_EXPECT": "1",
                "ORLOP_CLUSTER_URL": f"127.0.0.1:{port + 1}", "ORLOP_DISCOVER": f"127.0.0.1:{port + 1}",
                "ORLOP_TLS_CERT": "", "ORLOP_TLS_KEY": ""}
        with Node([top / "disk"], port=port, env=env) as n, n.wire() as w:
            until("ready", lambda: w.request("GET", "/v1/health?readiness=true")[0] == 200)
            assert w.request("GET", "/v1/buckets")[0] == 401, "everybody may come"
            until(f"{logged} in the log", lambda: logged in n.log())


def check_etl() -> None:
    """Only who asks for it gives nodes the right to make pods."""
    def resources(docs: list[dict[str, Any]]) -> set[str]:
        return {name for rule in of_kind(docs, "Role")[0]["rules"] for name in rule["resources"]}
    docs = render("--set", "etl.pods=true")
    assert resources(docs) - resources(render()) == {"pods", "pods/log"}
    check_starts(docs)


def check_provision() -> None:
    docs = render("--set", "provision.buckets[0].name=data,provision.buckets[0].versioning=true,provision.filesSecret=keys")
    check_whole(render("--set", "provision.filesSecret=keys", *MONITORING), {"provision": {"filesSecret": "keys"}})
    check_starts(docs, "bucket data was created")
    assert "provision" not in str(render()), "an upgrade would restart the pods"


def check_platforms() -> None:
    """Credentials for clouds, user IDs, IPv6, the zone names that clouds have, and Prometheus."""
    def pod(*values: str) -> Any:
        return of_kind(render("--set", ",".join(values)), "StatefulSet")[0]["spec"]["template"]["spec"]
    assert pod("runAsUser=1000680000")["securityContext"]["fsGroup"] == 1000680000
    assert not {"runAsUser", "runAsGroup", "fsGroup"} & set(pod("runAsUser=auto")["securityContext"])
    container = pod("ipv6=true", "cloud.envSecret=keys", "env[0].name=A", "env[0].value=b")["containers"][0]
    env = {e["name"]: e.get("value") for e in container["env"]}
    assert env["A"] == "b" and env["ORLOP_LISTEN"] == "[::]:8080" and container["envFrom"] == [{"secretRef": {"name": "keys"}}]
    assert of_kind(render("--values", CHART.parent / "examples/clouds.yaml"), "ServiceAccount")[0]["metadata"]["annotations"]
    zones = ["a", "1", "northamerica-northeast1-a", "US-ASHBURN-AD-1", "x" * 50 + "-a", "x" * 50 + "-b"]
    sets = of_kind(render("--set", "zones={" + ",".join(zones) + "}"), "StatefulSet")
    names = [s["metadata"]["name"] for s in sets]
    assert names[0] == "store-orlop-a" and len(set(names)) == len(zones) and all(re.fullmatch("[a-z0-9-]{1,52}", n) for n in names), names
    assert [s["spec"]["template"]["spec"]["nodeSelector"]["topology.kubernetes.io/zone"] for s in sets] == zones
    check_founders(sets)
    rules = of_kind(render("--values", CHART.parent / "examples/public.yaml"), "NetworkPolicy")[0]["spec"]["ingress"]
    assert [r["ports"] for r in rules if "monitoring" in str(r["from"])] == [[{"port": "api"}]]


def check_extras() -> None:
    """The values that other charts have, options in each spelling, and the same result twice."""
    digest = "sha256:" + 64 * "a"
    values = ["--set", f"image.digest={digest},hostNetwork=true,masterKeys.secretName=master,sidecars[0].name=log,sidecars[0].image=log",
              "--set", "extraVolumes[0].name=more,extraVolumes[0].emptyDir.medium=Memory,extraVolumeMounts[0].name=more,extraVolumeMounts[0].mountPath=/more",
              "--set-json", 'options={"loops": 1, "cache_size": 67108864, "log-level": "info,store=debug", "no_ui": true}',
              "--set", "options.memory=1Gi,options.weight=4Ti,options.audit=null,options.log_dir=,config.log.max_size=8Mi,config.redundancy.repair_delay=1m30s",
              "--set-json", 'config={"space": {"highwm": 91}, "lru": {"enabled": false}, "checksum": {"type": "md5"}, "backend": {"aws": {}}}']
    docs = render(*values)
    assert docs == render(*values), "a second rendering differs"
    pod = of_kind(docs, "StatefulSet")[0]["spec"]["template"]["spec"]
    node, sidecar = pod["containers"]
    assert node["image"] == f"localhost/orlop:latest@{digest}" and sidecar == {"name": "log", "image": "log"}
    assert pod["hostNetwork"] and pod["dnsPolicy"] == "ClusterFirstWithHostNet"
    assert {"more", "master-keys"} <= {v["name"] for v in pod["volumes"]} & {m["name"] for m in node["volumeMounts"]}
    check_starts(docs)


def check_alerts() -> None:
    """A release's rules select only its own nodes, and Prometheus accepts them."""
    spec = of_kind(render(*MONITORING), "PrometheusRule")[0]["spec"]
    for rule in spec["groups"][0]["rules"]:
        metrics = re.findall(r"\b(?:up|(?:orlop|ais)_\w+)\b({[^}]*})?", rule["expr"])
        assert metrics and all(m.startswith('{namespace="data",service="store-orlop-nodes",') for m in metrics), rule
    tools = pathlib.Path(subprocess.check_output([ROOT / "tests/observe/programs"], text=True).strip())
    subprocess.run([tools / "promtool", "check", "rules", "/dev/stdin"], input=yaml.safe_dump(spec), text=True, check=True, stdout=subprocess.DEVNULL)


def main() -> None:
    version = re.search(r"^project\(orlop VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text(), re.M)
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert version and chart["version"] == chart["appVersion"] == version[1], "Chart.yaml: another version than the product"
    for e in [CHART / "values.yaml", *EXAMPLES]:
        lint = helm("lint", "--strict", "--quiet", CHART, "--values", e)
        assert lint.returncode == 0, f"{e.name}: {lint.stdout}{lint.stderr}"
        docs = render("--values", e, *MONITORING)
        check_whole(docs, yaml.safe_load(e.read_text()))
        check_founders(of_kind(docs, "StatefulSet"))
        check_starts(docs)
    check_extras()
    check_alerts()
    check_etl()
    check_provision()
    check_platforms()
    assert not of_kind(render(), "ServiceMonitor"), "made without its operator"
    (scrape,) = of_kind(render("--set", "monitoring.tokenSecret=scraper", *MONITORING), "ServiceMonitor")[0]["spec"]["endpoints"]
    assert scrape["authorization"] == {"type": "Bearer", "credentials": {"name": "scraper", "key": "token"}}
    for value, reason in REFUSED.items():
        done = helm("template", "store", CHART, "--set", f"existingSecret=store-keys,{value}")
        assert done.returncode != 0 and reason in done.stderr, f"{value}: {done.stderr or 'taken'}"
    print(f"chart: {len(EXAMPLES)} examples and the defaults rendered, {len(REFUSED)} values refused")


main()
