# A folder on this machine with .deb files (`./dev package`); if empty, the hosts' apt sources are used.
orlop_packages: ""
orlop_packages_state: present

# A folder on this machine with the portable archives (build/package/out/portable). They are installed in
# /usr/local, except on Debian hosts if orlop_packages is set.
orlop_archives: ""
orlop_use_archive: "{{ orlop_archives | length > 0 and (orlop_packages | length == 0 or ansible_facts.distribution != 'Debian') }}"

# A list of {path, device}. A device without a file system is formatted with XFS, and is mounted at the path.
# Without a device, the path is used as it is. If the list is empty, objects are stored in /var/lib/orlop.
orlop_disks: []

# The host's address for clients and for the other nodes, and the ports there.
orlop_address: "{{ ansible_facts.default_ipv4.address }}"
orlop_port: 8080
orlop_s3_port: 9000
orlop_cluster_port: 9080

# The failure domain of this host, such as zone=a.
orlop_label: ""

# Any other option: {tls_cert: /etc/orlop/tls.pem}.
orlop_options: {}

# Anyone who has the first secret can join the cluster. The second signs the tokens of clients.
# The first run creates both in secrets/ next to the inventory. Keep that directory.
orlop_join_secret: "{{ lookup('ansible.builtin.password', inventory_dir ~ '/secrets/join.secret', chars=['hexdigits'], length=64) }}"
orlop_token_key: "{{ lookup('ansible.builtin.password', inventory_dir ~ '/secrets/token.key', chars=['hexdigits'], length=64) }}"
