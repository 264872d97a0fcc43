"""Hosts with several networks, configured as in AIStore's networking guide. These tests need root."""

import random
import socket
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import pytest

from lib.hosts import PORT, FileNode, Hosts
from lib.node import Node, StartFailed, until
from lib.wire import Wire

SIZE, COUNT = 100_000, 60
TOTAL = SIZE * COUNT
DATA = random.Random(1).randbytes(SIZE)


def host_net(hosts, i, *public):
    return {"hostname": ", ".join(hosts.address(i, net) for net in public),
            "hostname_intra_control": hosts.address(i, "control"), "hostname_intra_data": hosts.address(i, "data")}


def write(hosts, copies=3):
    hosts.orlop("bucket", "create", "ais://data", "--ignore-existing", "-p", f"redundancy={copies}")
    with hosts.sent() as sent, hosts.wire("public") as w:
        for k in range(COUNT):
            w.expect(w.put("data", str(k), DATA))
    return sent


def read(hosts, wire):
    with hosts.sent() as sent, wire as w:
        for k in range(COUNT):
            assert w.get("data", str(k))[2] == DATA
    return sent


def await_addresses(hosts):
    until("all addresses in the map", lambda: all("pub_extra" in t for t in hosts.targets()))


def redirected_to(address, headers=None):
    with Wire(PORT, 60, address) as w:
        replies = [w.request("GET", f"/v1/objects/data/none{k}", None, headers) for k in range(150)]
    return {urlsplit(head["Location"]).hostname for status, head, _ in replies if status == 301}


@pytest.mark.parametrize("ipv6", [False, True])
def test_three_networks_with_one_port(ipv6):
    with Hosts(3, ["public", "control", "data"], ipv6) as hosts:
        hosts.start([hosts.files(i, host_net(hosts, i, "public")) for i in range(3)])
        written, served = write(hosts), read(hosts, hosts.wire("public"))
        print(f"bytes sent for writes: {written}, for reads: {served}")
        assert sum(written["data"]) >= 2 * TOTAL and sum(written["public"]) < TOTAL / 10
        assert sum(served["public"]) >= TOTAL and sum(served["data"]) < TOTAL / 10
        assert sum(written["control"] + served["control"]) < 10_000
        for i, node in enumerate(hosts.nodes):
            assert hosts.listening(i) == {("[{}]:{}" if ipv6 else "{}:{}").format(hosts.address(i, net), PORT) for net in ("public", "data")}
            assert node.log().count("hostname_intra_control has no effect") == 1


def test_a_cluster_on_the_control_network_starts_and_can_move():
    ports = {"port_intra_control": str(PORT + 1), "port_intra_data": str(PORT + 2)}
    with Hosts(3, ["public", "control", "data"]) as hosts:
        control = [["--cluster-listen", f"{hosts.address(i, 'control')}:{PORT + 1}"] for i in range(3)]  # as 0.3.0 chose
        hosts.start([control[i] + hosts.files(i, host_net(hosts, i, "public") | ports) for i in range(3)])
        write(hosts)
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(Node.stop, hosts.nodes))
            for node in hosts.nodes:
                del node.args[1:3]
            list(pool.map(Node.start, hosts.nodes))
        for i, node in enumerate(hosts.nodes):
            until("all targets", lambda: len(hosts.targets()) == 3)
            new = f"{hosts.address(i, 'data')}:{PORT + 2}"
            assert f"--cluster-listen {new}" in node.log()
            node.stop()
            node.args += ["--cluster-listen", new]
            node.start()
            until("the new address", lambda new=new: new in str(hosts.targets()))
            hosts.orlop("cluster", "rebalance", "status", "--wait")
        node.stop()
        del node.args[-2:]
        node.start()
        assert hosts.listening(2) == {new, f"{hosts.address(2, 'public')}:{PORT}", f"127.0.0.1:{PORT}"}
        until("the objects", lambda: read(hosts, hosts.wire("public")))


@pytest.mark.parametrize("everywhere", [False, True])
def test_redirects_and_gateways_use_the_cards_that_the_client_reaches(everywhere):
    with Hosts(2, ["public", "second", "control", "data"]) as hosts:
        hosts.start([hosts.files(i, host_net(hosts, i, "public", "second")) + ["--all-addresses"] * everywhere for i in range(2)])
        await_addresses(hosts)
        assert all(("--all-addresses" in node.log()) != everywhere for node in hosts.nodes)
        write(hosts, 1)
        for used, other in ("public", "second"), ("second", "public"):
            sent = read(hosts, hosts.wire(used))
            assert sent[used][1] > SIZE and (sent[other][1] > SIZE) == everywhere, sent
        with Node([], args=["--role", "gateway", "--endpoint", f"http://{hosts.address(0, 'second')}:{PORT}"]) as gateway:
            sent = read(hosts, gateway.wire(60))
            assert min(sent["second"]) > SIZE and [n > SIZE for n in sent["public"]] == [everywhere] * 2, sent
            hosts.ip(1, "link set public down")
            assert read(hosts, gateway.wire(60))["second"][1] > 5 * SIZE


def test_addresses_in_one_network_take_turns():
    with Hosts(2, ["public", "second"]) as hosts:
        options = []
        for i in range(2):
            hosts.ip(i, f"address add 10.77.1.1{i}/24 dev public")
            own = ["127.0.0.1", hosts.address(i, "public"), f"10.77.1.1{i}", hosts.address(i, "second")]
            options.append(["--listen", ",".join(f"{a}:{PORT}" for a in own), "--s3-listen", ",".join(f"{a}:9000" for a in own),
                            "--cluster-listen", f"{own[1]}:9080", hosts.root / str(i)])
        hosts.start(options)
        await_addresses(hosts)
        hosts.orlop("bucket", "create", "ais://data", "-p", "redundancy=1")
        assert redirected_to("10.77.1.1") == {"10.77.1.2", "10.77.1.11"}
        assert redirected_to("10.77.2.1", {"Host": "store.example"}) == {"10.77.2.2"}
        with Wire(9000, 60, "10.77.2.2") as w:
            assert b"<Name>data</Name>" in w.request("GET", "/")[2]


def test_a_pod_and_a_foreign_address_listen_everywhere():
    with Hosts(1, ["public"]) as hosts:
        for name, kubernetes in (hosts.address(98, "public"), "10.77.1.200"), ("10.77.1.50", ""):
            names = dict.fromkeys(["hostname", "hostname_intra_control", "hostname_intra_data"], name)
            options = hosts.files(len(kubernetes), names | {"port_intra_control": "21082", "port_intra_data": "21083"})
            with FileNode([], PORT, {"KUBERNETES_SERVICE_HOST": kubernetes}, ["--insecure", "--init", *options]) as node:
                assert node.url == f"http://{name}:{PORT}"
                assert ("is not an address of this machine" in node.log()) == (not kubernetes)
                for port in PORT, 21082:
                    socket.create_connection(("127.0.0.2", port)).close()


def test_every_address_needs_credentials():
    with Hosts(1, ["public"]) as hosts, pytest.raises(StartFailed, match="without credentials"):
        FileNode([hosts.root], args=["--listen", f"127.0.0.1:{PORT},{hosts.address(98, 'public')}:{PORT}"]).start()
