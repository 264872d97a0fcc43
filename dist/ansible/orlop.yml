# Makes one Orlop cluster of all hosts of the group `orlop`, or brings new ones into it, and installs gateways:
#   ansible-playbook -i inventory.yml orlop.yml
- name: Orlop
  hosts: orlop
  become: true
  any_errors_fatal: true
  roles:
    - orlop

- name: Orlop's gateways
  hosts: "{{ groups.orlop_gateways | default([]) }}"
  become: true
  roles:
    - orlop
