- name: The cluster can spare this node
  orlop_cluster:
    action: may_stop
    script: "{{ orlop_may_stop_script }}"
    seconds: 75 # the script gives a silent node a minute
  register: orlop_spare

- name: Why this node may not stop yet
  when: not orlop_spare.may_stop | default(true)
  ansible.builtin.debug:
    msg: "{{ orlop_spare.report }}"

- name: Wait up to an hour until the cluster can spare this node
  when: not orlop_spare.may_stop | default(true)
  orlop_cluster:
    action: may_stop
    script: "{{ orlop_may_stop_script }}"
    seconds: 3600
  register: orlop_spare_later
  failed_when: not orlop_spare_later.may_stop | default(false)
