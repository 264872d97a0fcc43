#!/usr/bin/python
"""Checks a gateway's new CA against the nodes. The gateway restarts with it, so a wrong one cuts its clients off."""

import socket
import ssl
from pathlib import Path
from typing import List
from urllib.parse import urlsplit

from ansible.module_utils.basic import AnsibleModule

SECONDS = 5


def refusal(ca: str, present: str, endpoints: List[str]) -> str:
    """Why the CA must not replace the present one, or nothing. The first node that responds decides."""
    if not present.strip() or ca.strip() == present.strip():
        return ""
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        if ca:
            client.load_verify_locations(cadata=ca.encode("ascii", "ignore").decode())
        else:
            client.load_default_certs()
    except (ssl.SSLError, ValueError):
        return "orlop_tls_ca has no certificate in PEM"
    for url in map(urlsplit, endpoints):
        if url.scheme != "https":
            continue
        try:
            with socket.create_connection((url.hostname, url.port or 443), SECONDS) as connection:
                client.wrap_socket(connection, server_hostname=url.hostname).close()
            return ""
        except ssl.CertificateError as error:
            return f"with this orlop_tls_ca, the gateway would refuse the certificate of {url.netloc} ({error})"
        except OSError:
            continue  # The node is down.
    return ""


def main() -> None:
    module = AnsibleModule({"ca": {}, "endpoints": {}}, supports_check_mode=True)
    file = Path("/etc/orlop/ca.pem")
    present = file.read_text(errors="replace") if file.exists() else ""
    cause = refusal(module.params["ca"], present, module.params["endpoints"].split(","))
    if cause:
        module.fail_json(msg=f"{cause}. Put the nodes' present CA into that file too, or pass -e orlop_replace_ca=true.")
    module.exit_json()


if __name__ == "__main__":
    main()
