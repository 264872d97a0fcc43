# A new service has started with these options. The others restart one after the other, each when the cluster can spare it.
- name: Restart Orlop
  when: orlop_program.stat.exists
  throttle: 1
  ansible.builtin.shell:
    cmd: |
      set -e
      {{ orlop_check_options }} /etc/default/orlopd
      {{ orlop_await_stop }}
      systemctl daemon-reload
      systemctl restart orlopd
  changed_when: true
