- name: The cluster can spare this node
  orlop_cluster:
    action: may_stop
    script: "{{ orlop_may_stop_script }}"
