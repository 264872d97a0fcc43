- name: Restart the node {{ orlop_turn }}
  when: inventory_hostname == orlop_turn
  ansible.builtin.include_tasks: restart.yml
