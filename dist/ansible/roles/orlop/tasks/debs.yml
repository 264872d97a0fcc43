# The handler restarts the node instead of the package, after it has checked the options and waited for its turn.
- name: Packages of the hosts' apt sources
  when: not orlop_packages
  ansible.builtin.apt:
    name: [orlopd, orlop]
    state: "{{ orlop_packages_state }}"
    update_cache: true
    policy_rc_d: "{{ 101 if orlop_program.stat.exists else omit }}"
  notify: Restart Orlop

- name: Packages of this machine
  when: orlop_packages | length > 0
  block:
    - name: Processor
      ansible.builtin.command:
        argv: [dpkg, --print-architecture]
      register: orlop_arch
      changed_when: false
      check_mode: false

    - name: There is one of each
      ansible.builtin.set_fact:
        orlop_debs: "{{ query('ansible.builtin.fileglob', orlop_folder ~ '/orlopd_*_' ~ orlop_arch.stdout ~ '.deb')
          + query('ansible.builtin.fileglob', orlop_folder ~ '/orlop_*_' ~ orlop_arch.stdout ~ '.deb') }}"
      vars:
        orlop_folder: "{{ (orlop_packages is match('/')) | ternary(orlop_packages, inventory_dir ~ '/' ~ orlop_packages) }}"
      failed_when: orlop_debs | length != 2

    - name: Copies
      ansible.builtin.copy:
        src: "{{ item }}"
        dest: "/var/cache/{{ item | basename }}"
        mode: "0644"
      loop: "{{ orlop_debs }}"

    - name: Installed
      ansible.builtin.apt:
        deb: "/var/cache/{{ item | basename }}"
        update_cache: true
        cache_valid_time: 3600
        policy_rc_d: "{{ 101 if orlop_program.stat.exists else omit }}"
      loop: "{{ orlop_debs }}"
      notify: Restart Orlop
