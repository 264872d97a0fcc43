# All nodes of the inventory are asked, also those outside --limit. Nothing on them is changed here.
- name: What the nodes have now
  orlop_facts:
    keys: true
  delegate_to: "{{ item }}"
  ignore_unreachable: true
  run_once: true # noqa: run-once[task]
  loop: "{{ groups.orlop }}"
  register: orlop_survey
  failed_when: false # no_log would hide the error, so the plan names the host
  no_log: true

- name: Decide on the keys
  ansible.builtin.set_fact:
    orlop_plan: >-
      {{ orlop_survey.results | orlop_plan(ansible_play_hosts_all, orlop_wanted_keys, orlop_replace_keys | bool) }}
  vars:
    orlop_wanted_keys:
      join.secret: "{{ orlop_join_secret or lookup('ansible.builtin.file', inventory_dir ~ '/secrets/join.secret')
        if orlop_join_secret or (inventory_dir ~ '/secrets/join.secret') is exists else '' }}"
      token.key: "{{ orlop_token_key or lookup('ansible.builtin.file', inventory_dir ~ '/secrets/token.key')
        if orlop_token_key or (inventory_dir ~ '/secrets/token.key') is exists else '' }}"
  run_once: true # noqa: run-once[task]
  no_log: true

- name: The run neither splits the cluster nor changes its keys
  when: orlop_plan.refusal | length > 0
  ansible.builtin.fail:
    msg: "{{ orlop_plan.refusal }}"
  run_once: true # noqa: run-once[task]

- name: Create the keys that do not exist yet
  ansible.builtin.set_fact:
    orlop_keys: >-
      {%- set keys = {} -%}
      {%- for name, key in orlop_plan.secrets.items() -%}
      {%-   set file = '/dev/null' if ansible_check_mode else inventory_dir ~ '/secrets/' ~ name -%}
      {%-   set _ = keys.update({name: key or lookup('ansible.builtin.password', file, chars=['hexdigits'], length=64)}) -%}
      {%- endfor -%}
      {{ keys }}
  run_once: true # noqa: run-once[task]
  no_log: true
