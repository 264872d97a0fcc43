# Three nodes with two disks each, and two GPU hosts. ansible-playbook -i inventory.yml orlop.yml
# Relative paths start at this file. roles/orlop/defaults/main.yml describes all settings.
all:
  vars:
    orlop_packages: ../../build/package/out/bookworm # empty: the hosts' apt sources have them

orlop:
  hosts:
    a.example: {orlop_address: 10.0.0.1, orlop_label: rack=1}
    b.example: {orlop_address: 10.0.0.2, orlop_label: rack=2}
    c.example: {orlop_address: 10.0.0.3, orlop_label: rack=3}
  vars:
    orlop_disks:
      - {path: /srv/orlop/1, device: /dev/disk/by-id/ata-EXAMPLE-1}
      - {path: /srv/orlop/2, device: /dev/disk/by-id/ata-EXAMPLE-2}
    orlop_tls_cert: secrets/tls.pem
    orlop_tls_key: secrets/tls.key
    orlop_tls_ca: secrets/ca.pem # omit it if the hosts already trust the CA
    orlop_options: # any option of `orlopd --help`
      s3_require_user: true

orlop_gateways: # optional
  hosts:
    gpu1.example:
    gpu2.example:
  vars:
    orlop_gateway_cache:
      - {path: /nvme/orlop}
