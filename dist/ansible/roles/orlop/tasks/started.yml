# A node that waits for another one would hide that one's failure until the task ends, so each task is short.
- name: The service is running
  any_errors_fatal: true
  orlop_service:
    action: wait
    program: "{{ orlop_program }}"
  register: orlop_start

- name: Wait longer for the start
  when: not orlop_start.running
  ansible.builtin.include_tasks: started.yml
