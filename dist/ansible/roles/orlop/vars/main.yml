orlop_is_gateway: "{{ inventory_hostname in groups.orlop_gateways | default([]) }}"
orlop_program: "{{ '/usr/local' if orlop_use_archive | bool else '/usr' }}/bin/orlopd"
orlop_dirs: "{{ orlop_gateway_cache if orlop_is_gateway | bool else orlop_disks }}"

# ---- the nodes, as the inventory names them ----

orlop_peers: >-
  {%- set peers = [] -%}
  {%- for node in groups.orlop | map('extract', hostvars) -%}
  {%-   set address = node.orlop_address if 'orlop_address' in node else node.ansible_facts.default_ipv4.address -%}
  {%-   set tls = node.orlop_tls_cert | default(orlop_tls_cert) or (node.orlop_options | default(orlop_options)).tls_cert | default('') -%}
  {%-   set own_url = ('https://' if tls else 'http://') ~ address ~ ':' ~ node.orlop_port | default(orlop_port) -%}
  {%-   set _ = peers.append({
          'cluster': address ~ ':' ~ node.orlop_cluster_port | default(orlop_cluster_port),
          'url': (node.orlop_options | default({})).public_url | default(own_url)}) -%}
  {%- endfor -%}
  {{ peers }}

# ---- TLS ----

orlop_ca_source: "{{ orlop_tls_ca or hostvars[groups.orlop[0]].orlop_tls_ca | default('') }}"
orlop_pem_sources:
  ca.pem: "{{ orlop_ca_source }}"
  tls.key: "{{ '' if orlop_is_gateway | bool else orlop_tls_key }}"
  tls.pem: "{{ '' if orlop_is_gateway | bool else orlop_tls_cert }}"
orlop_pems: >-
  {%- set pems = {} -%}
  {%- for name, source in orlop_pem_sources.items() if source -%}
  {%-   set _ = pems.update({name: lookup('ansible.builtin.file', [inventory_dir, source | expanduser] | path_join)}) -%}
  {%- endfor -%}
  {{ pems }}

# ---- the options of this host ----

orlop_node_options:
  listen: "{{ orlop_address }}:{{ orlop_port }}"
  s3_listen: "{{ orlop_address }}:{{ orlop_s3_port }}"
  cluster_listen: "{{ orlop_address }}:{{ orlop_cluster_port }}"
  join_secret: /etc/orlop/join.secret
  token_key: /etc/orlop/token.key
  tls_cert: "{{ '/etc/orlop/tls.pem' if orlop_tls_cert else '' }}"
  tls_key: "{{ '/etc/orlop/tls.key' if orlop_tls_cert else '' }}"
  discover: "{{ orlop_peers | map(attribute='cluster') | join(',') }}"
  expect: "{{ groups.orlop | length // 2 + 1 }}"
  label: "{{ orlop_label }}"
  dirs: "{{ orlop_disks | map(attribute='path') | join(' ') }}"
orlop_gateway_defaults:
  role: gateway
  listen: "127.0.0.1:{{ orlop_port }}"
  s3_listen: "127.0.0.1:{{ orlop_s3_port }}"
  gateway_endpoint: "{{ orlop_gateway_endpoint or orlop_peers | map(attribute='url') | unique | join(',') }}"
  gateway_ca_file: "{{ '/etc/orlop/ca.pem' if orlop_ca_source else '' }}"
  gateway_cache: "{{ orlop_gateway_cache | map(attribute='path') | join(',') }}"
  label: "{{ orlop_label }}"
orlop_all_options: >-
  {{ orlop_gateway_defaults | combine(orlop_gateway_options) if orlop_is_gateway | bool
     else orlop_node_options | combine(orlop_options) }}

# ---- commands ----

orlop_may_stop_script: "{{ lookup('ansible.builtin.file', 'orlop-may-stop') }}"

# A command that fails if orlopd would not start with the options in the file that follows it.
orlop_check_options: sh -c {{ lookup('ansible.builtin.file', 'orlop-check-options') | quote }} orlop-check-options
