- name: Check the options with the installed program # noqa: command-instead-of-shell
  ansible.builtin.shell:
    cmd: "{{ orlop_check_options }} /etc/default/orlopd"
  changed_when: false

# Nodes that are down start together, because they may need each other.
- name: Start the service if it does not run
  orlop_service:
    action: start
    program: "{{ orlop_program }}"
    variables: "{{ orlop_environment | default(omit) }}"
  register: orlop_state

- name: Wait for the start
  when: orlop_state is changed and not ansible_check_mode
  ansible.builtin.include_tasks: started.yml

- name: Nodes that would restart
  when: ansible_check_mode and orlop_state.outdated | length > 0
  ansible.builtin.debug:
    msg: "would restart because of {{ orlop_state.outdated | join(', ') }}"
  changed_when: true

# With `throttle`, the other nodes would still take their turns after a failure.
- name: Restart the nodes that are outdated, one at a time
  when: not ansible_check_mode and not orlop_is_gateway | bool
  ansible.builtin.include_tasks: turn.yml
  loop: >-
    {{ ansible_play_batch | map('extract', hostvars) | selectattr('orlop_state.outdated')
       | map(attribute='inventory_hostname') | list }}
  loop_control:
    loop_var: orlop_turn

- name: Restart the gateways that are outdated
  when: not ansible_check_mode and orlop_is_gateway | bool and orlop_state.outdated | length > 0
  ansible.builtin.include_tasks: restart.yml
