# The hosts of the group `orlop` are the cluster's nodes. Those of the group `orlop_gateways` get a gateway.
# Relative paths on this machine start at the inventory's folder.

# A folder on this machine with .deb files (`./dev package`); if empty, the hosts' apt sources are used.
orlop_packages: ""
orlop_packages_state: present

# A folder on this machine with the portable archives (build/package/out/portable). They are installed in
# /usr/local, except on Debian hosts if orlop_packages is set.
orlop_archives: ""
orlop_use_archive: >-
  {{ orlop_archives | length > 0 and (orlop_packages | length == 0 or ansible_facts.distribution != 'Debian') }}

# A list of {path, device}. An empty device is formatted with XFS. It is mounted at the path, by its UUID.
# Without a device, the path is a folder for Orlop alone. If the list is empty, objects are stored in /var/lib/orlop.
orlop_disks: []

# The host's address for clients and for the other nodes, and the ports there. A gateway listens on 127.0.0.1.
# Set the address in the inventory: otherwise each run has to reach this host, also with --limit.
orlop_address: "{{ ansible_facts.default_ipv4.address }}"
orlop_port: 8080
orlop_s3_port: 9000
orlop_cluster_port: 9080

# The failure domain of this host, such as zone=a.
orlop_label: ""

# Files on this machine, in PEM: the nodes' certificate chain, its key, and the CA unless the hosts trust it.
# The certificate must contain each node's address.
orlop_tls_cert: ""
orlop_tls_key: ""
orlop_tls_ca: ""
# Lets one run install a certificate from another CA than the present one.
orlop_replace_ca: false

# Any other option of the nodes: {log_format: json}.
orlop_options: {}

# Anyone who has the first secret can join the cluster. The second signs the tokens of clients.
# If empty, they come from secrets/join.secret and secrets/token.key next to the inventory, or else from the nodes.
# The first run creates those files.
orlop_join_secret: ""
orlop_token_key: ""
# Lets one run replace the nodes' keys by those above. All tokens that the old key has signed become invalid.
orlop_replace_keys: false

# The cache disks of a gateway, as in orlop_disks. If the list is empty, it caches nothing on disk.
orlop_gateway_cache: []
# The URLs to which a gateway forwards, separated by commas. If empty, those of all nodes are used.
orlop_gateway_endpoint: ""
# Any other option of a gateway: {cache_size: 2TiB}.
orlop_gateway_options: {}
