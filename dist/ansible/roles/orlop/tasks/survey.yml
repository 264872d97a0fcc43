# All nodes of the inventory are asked, also those outside --limit. Nothing on them is changed here.
- name: What the nodes have now
  orlop_facts:
    keys: true
  delegate_to: "{{ item }}"
  ignore_unreachable: true
  run_once: true # noqa: run-once[task]
  loop: "{{ groups.orlop }}"
  register: orlop_survey
  ignore_errors: true # without it, run_once ends the play at an unreachable host; the plan judges failures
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

- name: The node loses neither a disk nor TLS
  when: orlop_own.cluster | length > 0
  vars:
    orlop_own: "{{ orlop_survey.results | selectattr('item', 'eq', inventory_hostname) | first }}"
    orlop_dropped: "{{ orlop_own.disks | difference(orlop_all_options.dirs.split() | map('regex_replace', '/+$', '') | list) }}"
  ansible.builtin.assert:
    that:
      - orlop_dropped | length == 0
      - not orlop_own.tls or orlop_tls_cert | length > 0 or 'tls_cert' in orlop_options
    fail_msg: >-
      {{ 'orlop_disks lacks ' ~ orlop_dropped | join(', ') ~ ', which this node uses. To remove a disk, first run `orlop mountpath detach`.'
         if orlop_dropped else 'This node has TLS, but orlop_tls_cert is not set. To turn TLS off, put tls_cert: "" into orlop_options.' }}
    quiet: true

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
