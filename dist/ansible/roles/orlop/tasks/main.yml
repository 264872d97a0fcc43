# No task depends on what an earlier one has changed in this run, so the next run completes an interrupted one.
- name: Check the inventory
  ansible.builtin.import_tasks: members.yml

- name: Check the cluster and its keys
  when: not orlop_is_gateway | bool
  ansible.builtin.include_tasks: survey.yml

- name: Check the cluster's feature level
  when: not orlop_is_gateway | bool
  ansible.builtin.include_tasks: level.yml
  vars:
    orlop_asked: "{{ groups.orlop }}"

- name: Check the certificate
  when: not orlop_is_gateway | bool and (orlop_tls_cert or orlop_tls_key) is truthy
  orlop_certificate:
    cert: "{{ orlop_pems['tls.pem'] | default('') }}"
    key: "{{ orlop_pems['tls.key'] | default('') }}"
    ca: "{{ orlop_pems['ca.pem'] | default('') }}"
    address: "{{ '' if 'public_url' in orlop_options else orlop_address }}"
    present_cas: >-
      {{ [] if orlop_replace_ca | bool else orlop_survey.results | selectattr('cluster', 'defined') | selectattr('cluster')
         | selectattr('tls') | map(attribute='ca') | select | unique | list }}

- name: Check the gateway's CA
  when: orlop_is_gateway | bool and not orlop_replace_ca | bool
  orlop_gateway_ca:
    ca: "{{ orlop_pems['ca.pem'] | default('') }}"
    endpoints: "{{ orlop_all_options.gateway_endpoint | default('') }}"

- name: Prepare the host
  ansible.builtin.import_tasks: host.yml

- name: Write the configuration
  ansible.builtin.import_tasks: configure.yml

- name: Install the programs
  ansible.builtin.import_tasks: packages.yml

- name: Run the service
  ansible.builtin.import_tasks: service.yml

- name: Wait until the cluster is complete
  ansible.builtin.import_tasks: settled.yml
