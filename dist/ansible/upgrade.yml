# The newest packages, one host after the other; the next one when all objects are where they belong:
#   ansible-playbook -i inventory.yml upgrade.yml
- name: Upgrade Orlop
  hosts: orlop
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Wait for the rebalance before upgrading this host
      ansible.builtin.include_role:
        name: orlop
        tasks_from: settled

    - name: Wait until this host may stop
      ansible.builtin.include_role:
        name: orlop
        tasks_from: may_stop

    - name: Packages
      ansible.builtin.include_role:
        name: orlop
        tasks_from: packages
      vars:
        orlop_packages_state: latest

    - name: Restart
      ansible.builtin.meta: flush_handlers

    - name: Wait for the rebalance after the upgrade
      ansible.builtin.include_role:
        name: orlop
        tasks_from: settled
