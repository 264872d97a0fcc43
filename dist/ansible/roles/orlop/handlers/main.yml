# For the operator's own tasks. The role does not notify it, because an interrupted run would lose the notification.
- name: Restart Orlop
  when: not ansible_check_mode
  ansible.builtin.include_tasks: "{{ role_path }}/tasks/turn.yml"
  loop: "{{ ansible_play_batch }}"
  loop_control:
    loop_var: orlop_turn
