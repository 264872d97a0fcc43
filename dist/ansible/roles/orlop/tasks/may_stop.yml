- name: The cluster can spare this node
  ansible.builtin.shell:
    cmd: "{{ orlop_await_stop }}"
  changed_when: false
