# This runs before anything is installed, so that a refused node can still restart with its present programs.
- name: The feature level of the running nodes
  orlop_cluster:
    action: level
    script: "{{ orlop_may_stop_script }}"
  delegate_to: "{{ item }}"
  ignore_unreachable: true
  run_once: true # noqa: run-once[task]
  check_mode: false
  loop: "{{ orlop_asked }}"
  register: orlop_levels
  ignore_errors: true # without it, run_once ends the play at an unreachable host
  no_log: true

# One node's word suffices, so that the role can still repair another node's key.
- name: The cluster's feature level allows this release
  vars:
    orlop_refusals: >-
      {{ orlop_levels.results | selectattr('refusal', 'defined') | map(attribute='refusal') | select | list
         + orlop_levels.results | rejectattr('unreachable', 'defined') | select('failed') | map(attribute='msg') | list }}
  when:
    - orlop_refusals | length > 0
    - orlop_levels.results | selectattr('allows', 'defined') | selectattr('allows') | list | length == 0
  ansible.builtin.fail:
    msg: "{{ orlop_refusals | first }}"
  run_once: true # noqa: run-once[task]
