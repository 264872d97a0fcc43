#!/usr/bin/python
"""Checks a certificate by a handshake in memory. Running nodes load a new one at once, so a wrong one locks all clients out."""

import contextlib
import ssl
import tempfile

from ansible.module_utils.basic import AnsibleModule


def shake_hands(cert: str, key: str, ca: str, address: str) -> None:
    server, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    with tempfile.NamedTemporaryFile("w") as file:
        print(cert, key, sep="\n", file=file, flush=True)
        server.load_cert_chain(file.name, password=lambda: "")
    if ca:
        client.load_verify_locations(cadata=ca.encode("ascii", "ignore").decode())
    else:
        client.load_default_certs()
    client.check_hostname = bool(address)
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = client.wrap_bio(down, up, server_hostname=address or None), server.wrap_bio(up, down, server_side=True)
    for end in ends * 4:
        with contextlib.suppress(ssl.SSLWantReadError):
            end.do_handshake()


def main() -> None:
    module = AnsibleModule({"cert": {}, "key": {"no_log": True}, "ca": {}, "address": {}, "present_cas": {"type": "list", "elements": "str"}},
                           supports_check_mode=True)
    p = module.params
    if not p["cert"] or not p["key"]:
        module.fail_json(msg="TLS requires both orlop_tls_cert and orlop_tls_key")
    try:
        shake_hands(p["cert"], p["key"], p["ca"], p["address"].strip("[]"))
    except (ssl.SSLError, ssl.CertificateError) as error:
        module.fail_json(msg=f"clients could not use orlop_tls_cert: {error}. It must be valid now, match orlop_tls_key, "
                             "contain this node's address, and be signed by orlop_tls_ca or by a CA that this host trusts.")
    try:
        for ca in p["present_cas"]:
            shake_hands(p["cert"], p["key"], ca, "")
    except ssl.SSLError:
        module.fail_json(msg="orlop_tls_cert is not from the CA that the nodes have in /etc/orlop/ca.pem, so their clients would refuse it. "
                             "Use that CA. To change the CA, let the clients trust the new one first, and pass -e orlop_replace_ca=true.")
    module.exit_json()


if __name__ == "__main__":
    main()
