"""The Helm chart, rendered: lint has nothing to say, each example becomes objects that belong together, a node starts with the
options that its pod has, and values that can not work are refused. Needs helm on PATH; tests/k8s/chart brings it."""

from __future__ import annotations

import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from typing import Any

import yaml

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib.orlop import BINARY, ROOT, Node, free_port, make_cert, until

CHART = ROOT / "dist/helm/orlop"
EXAMPLES = sorted((ROOT / "dist/helm/examples").glob("*.yaml"))
MONITORING = ["--api-versions", "monitoring.coreos.com/v1"]

REFUSED = {
    "replicas=2": "replicas", "replicas=0": "replicas", "zones={a,b}": "zones", "disks.size=10GB": "disks/size",
    "disks.count=0": "disks/count", "options.listen=0.0.0.0:1": "listen", "nothing=1": "nothing", "image.tag=": "image/tag",
    "scaleDown.waitSeconds=1": "waitSeconds", "runAsUser=0": "runAsUser", "env[0].name=ORLOP_LISTEN": "env", "zones={a,b,c/d}": "zones",
    "image.digest=latest": "digest", "existingSecret=": "existingSecret is required", "options.tls-cert=/a": "tls-cert",
    "masterKeys.secretName=a,options.s3_seal_keys=/a": "cannot be combined",
    "gateway.enabled=true,tls.secretName=tls": "set gateway.trusted",
    "gateway.enabled=true,gateway.cache.size=1Ti": "requires gateway.cache.hostPath", "gateway.cache.hostPath=nvme": "hostPath",
    "gateway.enabled=true,gateway.cache.hostPath=/a,runAsUser=auto": "requires a number", "gateway.options.role=both": "role",
}
REFUSED_BY_DRIVER = {
    "endpoint=": "endpoint is required", "endpoint=store:8080": "endpoint", "caSecret=ca": "requires an https://",
    "scratch.hostPath=/a": "hostPath", "scratch.path=/a": "path", "scratch.emptyDir.sizeLimit=1Gi": "sizeLimit",
    "mounterResources.memory=1Gi": "memory", "image.pullSecrets={a}": "pullSecrets", "nodeSelector.gpu=true": "nodeSelector",
    "scratchLimit=63Mi": "scratchLimit", "scratchReserve=20": "scratchReserve", "image.digest=latest": "digest",
    r"caSecret=ca,endpoint=https://a\,http://b": "requires an https://",
}
REFUSED_BY_HOOK = {
    "options.log_levl=debug": 'unknown option "log_levl"', "options.log_level=degub": "--log-level", "options.sandbox=false": "sandbox",
    "options.memory=1GiBB": "--memory", "options.s3_domain={a,b}": "s3_domain", "options.trusted_proxies=10.0.0/8": "--trusted-proxies",
    "options.audit=/audit.txt": "--audit", "options.s3_webhook=hook": "--s3-webhook", "options.tls_client_auth=required": "--tls-client-ca",
    "options.cloud_identity=google": "--cloud-identity", "options.s3_keys=/etc/orlop/options/none": "No such file",
    "config.redundancy.copys=2": "copys", "config.redundancy.copies=9": "copies", "config.space.highwm=99": "highwm",
    "config.log.level=loud": "log.level", "config.tracing.enabled=true": "endpoint", "config.checksum.type=md6": "md6",
    "config.redundancy.repair_delay=10min": "repair_delay", "provision.buckets[0].name=a/b": "--provision",
    "tls.secretName=later,config.space.highwm=99": "highwm",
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
        for service in (d for d in of_kind(docs, "Service") if d["metadata"]["name"] != "store-orlop-gateway"):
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


def run_hook(docs: list[dict[str, Any]], secrets: tuple[str, ...] = ("secret",), job: str = "store-orlop-check",
             running: str = "") -> tuple[int, str]:
    """Runs the hook Job's command, with its volumes below a folder. Only the Secrets of these volumes exist.

    `running` is the address that stands in for the nodes' Service. By default nothing listens there."""
    (pod,) = (d["spec"]["template"] for d in of_kind(docs, "Job") if d["metadata"]["name"].startswith(job))
    (container,) = pod["spec"]["containers"]
    with tempfile.TemporaryDirectory() as top:
        def moved(text: str) -> str:
            return re.sub("/etc/orlop|/var/lib/orlop|/var/cache/orlop", top + r"\g<0>", text)
        volumes = {v["name"]: v for v in pod["spec"]["volumes"]}
        for mount in container["volumeMounts"]:
            folder, volume = pathlib.Path(top + mount["mountPath"]), volumes[mount["name"]]
            folder.mkdir(parents=True)
            files = {i["path"]: moved(pod["metadata"]["annotations"][i["fieldRef"]["fieldPath"].split("'")[1]])
                     for i in volume.get("downwardAPI", {}).get("items", [])}
            assert files or "emptyDir" in volume or volume["secret"]["optional"], "the hook would wait for a volume"
            if "secret" in volume and volume["name"] in secrets:
                files = {i["path"]: 4 * "0123456789abcdef" for i in volume["secret"]["items"]}
            for name, text in files.items():
                (folder / name).write_text(text)
                (folder / name).chmod(0o400)
        env = {e["name"]: moved(e["value"]).replace("$(POD_NAME)", "check") for e in container["env"] if "value" in e}
        env["PATH"] = f"{pathlib.Path(BINARY).parent}:{ROOT}/dist/ansible/roles/orlop/files:{os.environ['PATH']}"
        if "RUNNING_AT" in env:
            assert env["RUNNING_AT"] == "store-orlop.data.svc:8080"
            env["RUNNING_AT"] = running or f"127.0.0.1:{free_port()}"
        done = subprocess.run([*container["command"], *map(moved, container["args"])], env=env, capture_output=True, text=True, timeout=60)
        return done.returncode, done.stdout + done.stderr


def check_hook() -> None:
    for value, reason in REFUSED_BY_HOOK.items():
        status, said = run_hook(render("--set", value))
        assert status != 0 and reason in said, f"{value}: {said}"
    docs = render("--set", "tls.secretName=later,podLabels.team=a")
    for secrets in ((), ("secret",)):
        status, said = run_hook(docs, secrets)
        assert status == 0 and "not checked further" in said, said
    job, budget = of_kind(docs, "Job")[0], of_kind(docs, "PodDisruptionBudget")[0]
    assert not budget["spec"]["selector"]["matchLabels"].items() <= job["spec"]["template"]["metadata"]["labels"].items()
    assert job["metadata"]["name"] != of_kind(render(), "Job")[0]["metadata"]["name"], "kubectl apply cannot change a Job"
    assert not of_kind(render("--set", "checkOptions=false"), "Job")


def check_level() -> None:
    """The hook signs in to the running cluster, also where it has placeholders for the chart's own Secret."""
    with tempfile.NamedTemporaryFile("w") as key:
        key.write(4 * "0123456789abcdef")
        key.flush()
        with Node(args=["--token-key", key.name]) as node:
            docs, address = render(), f"127.0.0.1:{node.port}"
            status, said = run_hook(docs, ("secret", "running"), running=address)
            assert status == 0 and "not checked" not in said, said
            status, said = run_hook(docs, running=address)
            assert status != 0 and "feature level" in said and "cannot be read" in said, said


def check_starts(docs: list[dict[str, Any]], logged: str = "") -> None:
    """The hook and a node take the options of the pod; addresses, other nodes and certificates are this machine's."""
    status, said = run_hook(docs, ("secret", "master-keys"))
    assert status == 0 and ("are valid" in said or "/tls is empty" in said), said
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


def check_gateways() -> None:
    """Only their own objects select gateways, and they get the nodes' keys and the options that apply to them."""
    assert "gateway" not in str([d for d in render(*MONITORING) if "dashboard" not in d["metadata"]["name"] and d["kind"] != "PrometheusRule"])
    examples = [word for name in ("public", "gateways") for word in ("--values", CHART.parent / f"examples/{name}.yaml")]
    values = ["--set", "masterKeys.secretName=master,config.redundancy.copies=1,options.s3-redirect=1Mi,options.weight=equal,options.memory=1Gi,options.s3-no-v2=true"]
    docs = render(*examples, *values, *MONITORING, "--set", "gateway.enabled=true,gateway.trusted=true,gateway.options.log-format=text")
    assert of_kind(docs, "StatefulSet") == of_kind(render(*examples, *values, "--set", "gateway.enabled=false"), "StatefulSet")
    own = {d["kind"]: d for d in docs if d["metadata"]["name"] == "store-orlop-gateway"}
    nodes = {d["kind"]: d for d in docs if d["metadata"]["name"] == "store-orlop"}
    template = own["DaemonSet"]["spec"]["template"]

    def selects(selector: dict[str, Any], target: dict[str, Any] = template) -> bool:
        return bool(selector.get("matchLabels", selector).items() <= target["metadata"]["labels"].items())
    for d in docs:
        if selector := d.get("spec", {}).get("selector") or d.get("spec", {}).get("podSelector"):
            assert selects(selector, own["Service"] if d["kind"] == "ServiceMonitor" else template) == (d in own.values()), d
    assert own["Service"]["spec"]["internalTrafficPolicy"] == "Local"
    (scrape,) = own["ServiceMonitor"]["spec"]["endpoints"]
    assert (scrape["port"], scrape["scheme"], scrape["relabelings"][0]["replacement"]) == ("api", "https", "orlop-gateway")
    assert re.fullmatch(scrape["metricRelabelings"][0]["regex"], "orlop_cluster_members"), "the dashboard finds nodes by this metric"
    (cluster_port,) = (rule for rule in nodes["NetworkPolicy"]["spec"]["ingress"] if rule["ports"] == [{"port": "nodes"}])
    assert any(selects(source["podSelector"]) for source in cluster_port["from"])
    assert all(rule["from"] for rule in own["NetworkPolicy"]["spec"]["ingress"])
    assert yaml.safe_load(own["ConfigMap"]["data"]["options.json"]) == {"log_format": "text", "s3_no_v2": True}
    pod = template["spec"]
    assert pod["nodeSelector"] == {"nvidia.com/gpu.present": "true"} and pod["tolerations"]
    assert {m["name"] for m in pod["containers"][0]["volumeMounts"]} == {v["name"] for v in pod["volumes"]}
    assert not any("nodeSelector" in job["spec"]["template"]["spec"] for job in of_kind(docs, "Job")), "the check would wait for a GPU host"
    check_gateway_serves(docs)

    for value, passes, text in (("options.s3_redirect=1Mi", True, "are valid"), ("gateway.options.weight=equal", False, "--weight")):
        status, said = run_hook(render("--set", f"gateway.enabled=true,gateway.trusted=true,gateway.cache.hostPath=/a,{value}"), job="store-orlop-gateway-check")
        assert (status == 0) == passes and text in said, said
    refused = re.findall(r'"([\w-]+)"', (ROOT / "src/daemon/settings.c").read_text().split("for_nodes[] = {")[1].split("}")[0])
    known = (CHART / "templates/gateways.yaml").read_text() + (CHART / "values.schema.json").read_text().replace("[_-]", "_")
    assert refused and all(re.search(f'["|]{name.replace("-", "_")}["|]', known) for name in refused), "gateways would inherit an option that they refuse"


def check_gateways_without_secrets() -> None:
    """The example's gateways get no Secret and no token, and reach only the client port. That is the default too."""
    examples = [word for name in ("public", "gateways") for word in ("--values", CHART.parent / f"examples/{name}.yaml")]
    values = "masterKeys.secretName=master,config.redundancy.copies=1,options.s3-no-v2=true,monitoring.tokenSecret=scraper,gateway.caConfigMap=ca"
    docs = render(*examples, *MONITORING, "--set", values)
    assert not re.search("secret|scraper|HTTPS", str([d for d in docs if d["metadata"]["name"].startswith("store-orlop-gateway")]))
    (policy,) = (d for d in of_kind(docs, "NetworkPolicy") if d["metadata"]["name"] == "store-orlop")
    assert [rule["ports"][0]["port"] for rule in policy["spec"]["ingress"] if "orlop-gateway" in str(rule)] == ["api"]
    check_gateway_serves(docs, "http")
    status, said = run_hook(render("--set", "gateway.enabled=true,gateway.trusted=false"), job="store-orlop-gateway-check")
    assert status == 0 and "are valid" in said, said
    for values in ("gateway.enabled=true", "gateway.enabled=true,gateway.trusted=null"):
        assert not re.search("secret", str(of_kind(render("--set", values), "DaemonSet")), re.I)


def check_gateway_serves(docs: list[dict[str, Any]], scheme: str = "https") -> None:
    """With the options of their pods, a gateway joins a node, and stores an encrypted object with the release's S3 key."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as running:
        top, key, first = pathlib.Path(folder), 4 * "0123456789abcdef", free_port(6)
        cert, cert_key = make_cert(top)

        def url_of(port: int) -> str:
            return f"{scheme if port >= first + 3 else 'https'}://127.0.0.1:{port}"
        for name in ("join", "token-key", "keys"):
            (top / name).write_text(key)
            (top / name).chmod(0o600)
        for kind, port in (("StatefulSet", first), ("DaemonSet", first + 3)):
            (owner,) = of_kind(docs, kind)
            (container,) = owner["spec"]["template"]["spec"]["containers"]
            (files,) = (d["data"] for d in of_kind(docs, "ConfigMap") if d["metadata"]["name"] == owner["metadata"]["name"])
            for name, text in files.items():
                (top / name).write_text(text)
            local = {"LISTEN": f"127.0.0.1:{port}", "S3_LISTEN": f"127.0.0.1:{port + 2}", "PUBLIC_URL": url_of(port), "EXPECT": "1",
                     "GATEWAY_ENDPOINT": url_of(first), "GATEWAY_CA_FILE": cert,
                     "TLS_CERT": cert, "TLS_KEY": cert_key, **dict.fromkeys(("CLUSTER_LISTEN", "CLUSTER_URL", "DISCOVER"), f"127.0.0.1:{first + 1}")}
            env = {e["name"]: str(local.get(e["name"].removeprefix("ORLOP_")) or re.sub("^/etc/orlop/[^/]+", folder, e.get("value", key[:20])))
                   for e in container["env"]}
            daemon = running.enter_context(subprocess.Popen([BINARY, *(a.replace("/var", folder) for a in container["args"]), "--log-level=error"], env=env))
            running.callback(daemon.terminate)
            curl = ["curl", "--silent", "--fail", "--noproxy", "*", "--cacert", str(cert)]

            def is_ready(daemon: subprocess.Popen[bytes] = daemon, port: int = port, curl: list[str] = curl) -> bool:
                assert daemon.poll() is None, "it has exited"
                return subprocess.run([*curl, f"{url_of(port)}/v1/health?readiness=true"], capture_output=True).returncode == 0
            until(f"the {kind}'s pod to be ready", is_ready)

        def s3(port: int, path: str, *more: str) -> str:
            signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{key[:20]}:{key[:20]}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
            return subprocess.check_output([*curl, *signed, *more, f"{url_of(port)}/{path}"], text=True)
        s3(first + 2, "data", "-X", "PUT")
        s3(first + 5, "data/a", "-X", "PUT", "--data", "secret", "-H", "x-amz-server-side-encryption: AES256")
        assert s3(first + 2, "data/a") == s3(first + 5, "data/a") == "secret"
        assert subprocess.run([*curl, f"{url_of(first + 3)}/v1/objects/data/a"]).returncode == 22, "served without credentials"


def check_alerts() -> None:
    """A release's rules select only its own nodes, and Prometheus accepts them."""
    spec = of_kind(render(*MONITORING), "PrometheusRule")[0]["spec"]
    for rule in spec["groups"][0]["rules"]:
        metrics = re.findall(r"\b(?:up|(?:orlop|ais)_\w+)\b({[^}]*})?", rule["expr"])
        assert metrics and all(m.startswith('{namespace="data",service="store-orlop-nodes",') for m in metrics), rule
    tools = pathlib.Path(subprocess.check_output([ROOT / "tests/observe/programs"], text=True).strip())
    subprocess.run([tools / "promtool", "check", "rules", "/dev/stdin"], input=yaml.safe_dump(spec), text=True, check=True, stdout=subprocess.DEVNULL)


def check_priority() -> None:
    """The hook's Jobs run before the release's PriorityClass exists."""
    own = "orlop.data.store-orlop"
    assert not of_kind(render(), "PriorityClass"), "the defaults need rights only in the namespace"
    for values, nodes, gateways, jobs in (("replicas=3", own, own, None), ("createPriorityClass=false", None, None, None),
                                          ("priorityClassName=a", "a", own, "a"), ("priorityClassName=a,gateway.priorityClassName=b", "a", "b", "a")):
        docs = render("--set", f"gateway.enabled=true,createPriorityClass=true,{values}")
        for kind, expected in ("StatefulSet", nodes), ("DaemonSet", gateways), ("Job", jobs):
            assert {d["spec"]["template"]["spec"].get("priorityClassName") for d in of_kind(docs, kind)} == {expected}, (values, kind)
        assert {d["metadata"]["name"] for d in of_kind(docs, "PriorityClass")} == {own} & {nodes, gateways}, values


def check_driver() -> None:
    def template(values: str) -> subprocess.CompletedProcess[str]:
        return helm("template", "csi", ROOT / "csi/chart", "--set", "endpoint=http://store:8080", "--set", values)

    def pods(values: str) -> list[Any]:
        done = template(values)
        assert done.returncode == 0, done.stderr
        return [d["spec"]["template"]["spec"] for d in of_kind(list(yaml.safe_load_all(done.stdout)), "DaemonSet")]

    _, mounter = pods("endpoint=https://store:8080,caSecret=ca,scratch.hostPath.path=/a,mounterResources.limits.memory=256Mi")
    assert {"name": "scratch", "hostPath": {"path": "/a"}} in mounter["volumes"]
    assert mounter["containers"][0]["resources"] == {"limits": {"memory": "256Mi"}}, "a default request would exceed the limit"
    digest = "sha256:" + 64 * "a"
    for pod in pods(rf"image.digest={digest},caSecret=ca,endpoint=http://gateway:8080\,https://store:8080"):
        (container,) = pod["containers"]
        assert container["image"].endswith(f"@{digest}") and container["readinessProbe"] and container["resources"]["requests"]
        assert ("livenessProbe" in container) == (container["name"] == "driver"), "a restart of the mounter ends all mounts"
    old, new = (pods(f"mounterImage=csi:1,image.tag={tag}") for tag in ("one", "two"))
    assert old[0] != new[0] and old[1] == new[1]
    for value, reason in REFUSED_BY_DRIVER.items():
        done = template(value)
        assert done.returncode != 0 and reason in done.stderr, f"{value}: {done.stderr or 'taken'}"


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
    check_hook()
    check_level()
    check_extras()
    check_gateways()
    check_gateways_without_secrets()
    check_priority()
    check_driver()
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
    print(f"chart: {len(EXAMPLES)} examples and the defaults rendered, {len(REFUSED) + len(REFUSED_BY_HOOK)} values refused")


main()
