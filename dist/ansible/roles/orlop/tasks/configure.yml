- name: Folders of the keys and of the unit
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: root
    group: root
    mode: "0755"
  loop: [/etc/orlop, /etc/systemd/system/orlopd.service.d]

# A node loads a new certificate by itself.
- name: Keys and certificates
  ansible.builtin.copy:
    content: "{{ (orlop_pems | combine(orlop_keys | default({})))[item] }}\n"
    dest: "/etc/orlop/{{ item }}"
    owner: "{{ 'root' if item == 'ca.pem' else 'orlop' }}"
    group: "{{ 'root' if item == 'ca.pem' else 'orlop' }}"
    mode: "{{ '0644' if item == 'ca.pem' else '0600' }}"
    backup: true
  loop: "{{ orlop_pems | combine(orlop_keys | default({})) | list }}"
  diff: false
  no_log: "{{ ansible_verbosity > 0 }}"

- name: Settings of the unit
  ansible.builtin.template:
    src: disks.conf.j2
    dest: /etc/systemd/system/orlopd.service.d/disks.conf
    owner: root
    group: root
    mode: "0644"

- name: Ports of the gateway
  when: orlop_is_gateway | bool
  ansible.builtin.template:
    src: orlopd.socket.j2
    dest: /etc/systemd/system/orlopd.socket
    owner: root
    group: root
    mode: "0644"

- name: Environment of the service
  ansible.builtin.set_fact:
    orlop_environment: "{{ orlop_all_options | orlop_variables | combine({'ANSIBLE_DIGEST': orlop_digest}) }}"
  vars:
    orlop_digest: >-
      {{ [lookup('ansible.builtin.template', 'disks.conf.j2'),
          orlop_options | dictsort | selectattr(0, 'in', ['secret_key', 'join', 'join_secret_text']) | list,
          orlop_pems['ca.pem'] | default('') if orlop_is_gateway | bool else orlop_keys | dictsort]
         | to_json | hash('sha256') }}

# This file comes last, so a process that has its digest has started with all files above.
- name: Options
  ansible.builtin.template:
    src: orlopd.j2
    dest: /etc/default/orlopd
    validate: "{{ orlop_check_options }} %s"
    owner: root
    group: root
    mode: "0600"
