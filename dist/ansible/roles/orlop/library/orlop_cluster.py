#!/usr/bin/python
"""Waits for the cluster, through the service on this host and at the address with which that has started."""

import http.client
import json
import os
import ssl
import time
from typing import Dict, Tuple

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.orlop import (
    cluster_id,
    environment,
    is_running,
    last_error,
    last_lines,
    unit,
)

ROUND_S = 30
SILENCE_S = 60  # longer than an election


def address_of(variables: Dict[str, str]) -> str:
    return variables.get("ORLOP_LISTEN", "127.0.0.1:8080").split(",")[0].replace("0.0.0.0:", "127.0.0.1:")


def orlop(module: AnsibleModule, *words: str, **variables: str) -> Tuple[int, str, str]:
    return module.run_command(["orlop", "--timeout", "20s", *words], environ_update=variables)


def url_of(variables: Dict[str, str]) -> str:
    return ("https://" if "ORLOP_TLS_CERT" in variables else "http://") + address_of(variables)


def token_for(module: AnsibleModule, url: str) -> str:
    return module.run_command(["sh", "-c", module.params["script"], "orlop-may-stop", "--token", url,
                               "--user", "ansible", "--admin", "--expires", "10m"], check_rc=True)[1].strip()


def may_stop(module: AnsibleModule, variables: Dict[str, str]) -> None:
    if "ORLOP_CLUSTER_LISTEN" not in variables:  # it is stopped, or standalone
        module.exit_json(may_stop=True)
    address, url = address_of(variables), url_of(variables)
    text = variables.get("ORLOP_PUBLIC_URL", "//" + address).split(",")[0] + " "
    status, _, said = module.run_command(["timeout", module.params["seconds"], "sh", "-c", module.params["script"], "orlop-may-stop", address, text])
    if status == 0:
        module.exit_json(may_stop=True)
    _, out, more = orlop(module, "--endpoint", url, "--insecure", "health", ORLOP_TOKEN=token_for(module, url))
    advice = "`orlop health --without NODE` has the details. To restart the node anyway, run `systemctl restart orlopd` there."
    module.exit_json(may_stop=False, report=[*filter(None, (said + out + more).splitlines()), advice])


def level(module: AnsibleModule, variables: Dict[str, str]) -> None:
    if "ORLOP_CLUSTER_LISTEN" not in variables:  # the node is stopped, or standalone
        module.exit_json(refusal="", allows=False)
    status, unchecked, said = module.run_command(["sh", "-c", module.params["script"], "orlop-may-stop", "--level", address_of(variables)])
    module.exit_json(refusal=said.strip() if status else "", allows=status == 0 and not unchecked)


def settle(module: AnsibleModule, variables: Dict[str, str]) -> None:
    url = url_of(variables)
    # With a public URL, the certificate need not contain this address.
    trust = ["--insecure"] if "ORLOP_PUBLIC_URL" in variables else ["--ca-file", module.params["ca"]] if module.params["ca"] else []
    began = responded = time.monotonic()
    while True:
        token = token_for(module, url)
        status, out, said = orlop(module, "--endpoint", url, *trust, "--json", "cluster", "show", ORLOP_TOKEN=token)
        now = time.monotonic()
        if status == 0 and json.loads(out)["settled"]:
            module.exit_json(settled=True, cluster=cluster_id())
        if status == 0 and now - began > ROUND_S:
            progress = orlop(module, "--endpoint", url, *trust, "cluster", "rebalance", "status", ORLOP_TOKEN=token)[1]
            blockers = [line for line in progress.splitlines() if line.startswith("blocked:") and "needs no action" not in line]
            if blockers:
                module.fail_json(msg=f"the rebalance cannot complete. {' '.join(blockers)}")
            module.exit_json(settled=False, msg=progress.strip())
        if status == 0:
            responded = now
        elif "certificate" in said:
            module.fail_json(msg=f"{said.strip()}. Set orlop_tls_ca to the CA's file, and put the node's address into the certificate.")
        elif now - responded > SILENCE_S or not is_running(unit(module)):
            module.fail_json(msg=f"{url} does not respond: {said.strip()}. Its last log line is: {last_lines(module, 1)}")
        time.sleep(1)


def reach(module: AnsibleModule, variables: Dict[str, str]) -> None:
    deadline = time.monotonic() + SILENCE_S
    while True:
        link = (http.client.HTTPSConnection(address_of(variables), timeout=20, context=ssl._create_unverified_context())
                if "ORLOP_TLS_CERT" in variables else http.client.HTTPConnection(address_of(variables), timeout=20))
        try:
            link.request("GET", "/v1/health?readiness=true")
            response = link.getresponse()
            if response.status == 200:
                module.exit_json()
            said = response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            said = str(error)
        finally:
            link.close()
        if time.monotonic() > deadline:
            module.fail_json(msg=f"the gateway is not ready: {said.strip()}. Its last log line is: {last_lines(module, 1)}")
        time.sleep(1)


def main() -> None:
    actions = {"may_stop": may_stop, "level": level, "settle": settle, "reach": reach}
    module = AnsibleModule({"action": {"choices": list(actions), "required": True}, "script": {},
                            "ca": {"default": ""}, "seconds": {}}, no_log=True)
    os.environ.update(PATH=os.environ["PATH"] + ":/usr/local/bin", ORLOP_TOKEN_KEY="/etc/orlop/token.key")
    service = unit(module)
    if module.params["action"] not in ("may_stop", "level") and not is_running(service):
        module.fail_json(msg=f"orlopd does not run: {last_error(module)}")
    actions[module.params["action"]](module, environment(service) if is_running(service) else {})


if __name__ == "__main__":
    main()
