- name: Restart this host's service
  any_errors_fatal: true
  block:
    - name: Wait until this node may stop
      when: not orlop_is_gateway | bool
      ansible.builtin.import_tasks: may_stop.yml

    - name: Restart the service
      orlop_service:
        action: restart
        program: "{{ orlop_program }}"

    - name: Wait for the restart
      ansible.builtin.include_tasks: started.yml
