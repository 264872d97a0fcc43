- name: The rebalance is complete
  when: not ansible_check_mode and not orlop_is_gateway | bool
  orlop_cluster:
    action: settle
    script: "{{ orlop_may_stop_script }}"
    ca: "{{ '/etc/orlop/ca.pem' if orlop_ca_source else '' }}"
  register: orlop_cluster
  until: orlop_cluster is failed or orlop_cluster.settled
  retries: 120 # of half a minute each
  delay: 1

- name: All nodes of this run are in one cluster
  when: not ansible_check_mode and not orlop_is_gateway | bool
  ansible.builtin.assert:
    that: >-
      ansible_play_batch | map('extract', hostvars, ['orlop_cluster', 'cluster']) | union(orlop_known) | length == 1
    fail_msg: The nodes have formed different clusters. Compare `orlop cluster nodes` at each of them.
    quiet: true
  vars:
    orlop_known: "{{ orlop_survey.results | default([]) | map(attribute='cluster', default='') | select | list }}"
  run_once: true # noqa: run-once[task]

- name: The gateway reaches the cluster
  when: not ansible_check_mode and orlop_is_gateway | bool
  orlop_cluster:
    action: reach
