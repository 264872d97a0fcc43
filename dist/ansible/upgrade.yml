# Installs the newest packages on one node after the other, and then on the gateways:
#   ansible-playbook -i inventory.yml upgrade.yml
- name: Upgrade Orlop
  hosts: orlop
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Upgrade this node
      ansible.builtin.include_role:
        name: orlop
        tasks_from: upgrade

- name: Upgrade Orlop's gateways
  hosts: "{{ groups.orlop_gateways | default([]) }}"
  become: true
  serial: [1, 25%]
  any_errors_fatal: true
  tasks:
    - name: Upgrade this gateway
      ansible.builtin.include_role:
        name: orlop
        tasks_from: upgrade
