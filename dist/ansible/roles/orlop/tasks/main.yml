- name: User of the service
  ansible.builtin.user:
    name: orlop
    system: true
    home: /var/lib/orlop
    create_home: false
    shell: /usr/sbin/nologin

- name: Disks
  ansible.builtin.include_tasks: disk.yml
  loop: "{{ orlop_disks }}"
  loop_control:
    loop_var: disk
    label: "{{ disk.path }}"

- name: Folder of its secrets
  ansible.builtin.file:
    path: /etc/orlop
    state: directory
    owner: root
    group: orlop
    mode: "0750"

- name: Secrets
  ansible.builtin.copy:
    content: "{{ item.secret }}\n"
    dest: "/etc/orlop/{{ item.file }}"
    owner: orlop
    group: orlop
    mode: "0600"
  loop:
    - {file: join.secret, secret: "{{ orlop_join_secret }}"}
    - {file: token.key, secret: "{{ orlop_token_key }}"}
  loop_control:
    label: "{{ item.file }}"
  no_log: true
  notify: Restart Orlop

- name: Options
  ansible.builtin.template:
    src: orlopd.j2
    dest: /etc/default/orlopd
    validate: "{{ orlop_check_options }} %s"
    owner: root
    group: root
    mode: "0644"
  notify: Restart Orlop

- name: Drop-in directory of the unit
  ansible.builtin.file:
    path: /etc/systemd/system/orlopd.service.d
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Disks of the unit
  ansible.builtin.template:
    src: disks.conf.j2
    dest: /etc/systemd/system/orlopd.service.d/disks.conf
    owner: root
    group: root
    mode: "0644"
  notify: Restart Orlop

- name: Packages
  ansible.builtin.import_tasks: packages.yml

- name: Service
  ansible.builtin.systemd_service:
    name: orlopd
    enabled: true
    state: started
    daemon_reload: true

- name: Restarts
  ansible.builtin.meta: flush_handlers

- name: Wait for the rebalance
  ansible.builtin.import_tasks: settled.yml
