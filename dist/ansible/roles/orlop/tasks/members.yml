- name: A host is either a node or a gateway
  ansible.builtin.assert:
    that:
      - groups.orlop | default([]) | length > 0
      - (inventory_hostname in groups.orlop) != orlop_is_gateway | bool
    fail_msg: Put the nodes into the group orlop, and other hosts into orlop_gateways. No host can be in both.
    quiet: true

# Other variables that begin with orlop_ may be the operator's own.
- name: No setting is mistyped
  when: lookup('ansible.builtin.vars', item.value) is falsy
  ansible.builtin.fail:
    msg: "{{ item.key }} is not a setting of this role: did you mean {{ item.value }}?"
  loop: >-
    {{ query('ansible.builtin.varnames', '^orlop_')
       | orlop_typos(lookup('ansible.builtin.file', role_path ~ '/defaults/main.yml') | from_yaml) | dict2items }}

- name: The certificate's files exist
  when: item.value | length > 0 and ([inventory_dir, item.value | expanduser] | path_join) is not file
  ansible.builtin.fail:
    msg: "{{ [inventory_dir, item.value | expanduser] | path_join }} does not exist on this machine"
  loop: "{{ orlop_pem_sources | dict2items }}"

# With --limit, Ansible has no facts about the other nodes.
- name: Addresses of the nodes outside this run
  when:
    - not (orlop_is_gateway | bool and orlop_gateway_endpoint is truthy)
    - "'orlop_address' not in hostvars[item]"
    - hostvars[item].ansible_facts.default_ipv4 is undefined
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", network]
  delegate_to: "{{ item }}"
  delegate_facts: true
  ignore_unreachable: true
  ignore_errors: true # noqa: ignore-errors
  run_once: true # noqa: run-once[task]
  loop: "{{ groups.orlop }}"

- name: Each node has an address
  when: not (orlop_is_gateway | bool and orlop_gateway_endpoint is truthy)
  ansible.builtin.assert:
    that: "'orlop_address' in hostvars[item] or hostvars[item].ansible_facts.default_ipv4.address is defined"
    fail_msg: "{{ item }} is unreachable or has no default route: set its orlop_address in the inventory"
    quiet: true
  run_once: true # noqa: run-once[task]
  loop: "{{ groups.orlop }}"
