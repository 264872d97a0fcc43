- name: What this host has now
  orlop_facts:
  register: orlop_before

- name: This host is installed
  ansible.builtin.assert:
    that: orlop_before.configured
    fail_msg: Orlop is not installed on this host. Run orlop.yml first.
    quiet: true

- name: Check the cluster's feature level
  when: not orlop_is_gateway | bool
  ansible.builtin.include_tasks: level.yml
  vars:
    orlop_asked: "{{ [inventory_hostname] if orlop_before.running else groups.orlop }}"

# A node that an earlier run has left stopped must be repaired first.
- name: Wait for the rebalance before the upgrade
  when: orlop_before.running and not orlop_is_gateway | bool
  ansible.builtin.include_tasks: settled.yml

- name: Install the newest programs
  ansible.builtin.include_tasks: packages.yml
  vars:
    orlop_packages_state: latest

- name: Run the new programs
  ansible.builtin.import_tasks: service.yml

- name: Wait until this host serves again
  ansible.builtin.import_tasks: settled.yml
