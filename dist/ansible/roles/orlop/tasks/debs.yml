- name: What dpkg has installed
  ansible.builtin.shell:
    cmd: |
      dpkg --print-architecture
      [ ! -e /usr/bin/orlop-mount ] || echo orlop-mount
      [ -z "$(ls /var/lib/dpkg/updates)" ] || echo interrupted
      [ ! -e /usr/bin/orlopd ] || echo orlopd
  register: orlop_dpkg
  changed_when: false
  check_mode: false

- name: Install the packages
  vars:
    # orlop-mount requires the same version of orlop, so they are upgraded together.
    orlop_names: >-
      {{ ['orlopd', 'orlop'] + (['orlop-mount'] if orlop_is_gateway | bool or 'orlop-mount' in orlop_dpkg.stdout_lines else []) }}
  environment:
    DEBIAN_FRONTEND: noninteractive
    LC_ALL: C
    SYSTEMD_OFFLINE: "1" # the packages' scripts cannot restart the service
  block:
    - name: Complete an interrupted installation
      when: "'interrupted' in orlop_dpkg.stdout_lines"
      ansible.builtin.command:
        argv: [dpkg, --configure, --pending]
      changed_when: true

    - name: Packages of the hosts' apt sources
      when: orlop_packages | length == 0 and ('orlopd' in orlop_dpkg.stdout_lines or not ansible_check_mode)
      ansible.builtin.apt:
        name: "{{ orlop_names }}"
        state: "{{ orlop_packages_state }}"
        update_cache: true

    - name: Packages of this machine
      when: orlop_packages | length > 0
      vars:
        orlop_folder: "{{ [inventory_dir, orlop_packages] | path_join }}"
        orlop_patterns: "{{ orlop_names | map('regex_replace', '$', '_*_' ~ orlop_dpkg.stdout_lines[0] ~ '.deb') | list }}"
        orlop_debs: "{{ query('ansible.builtin.fileglob', *([orlop_folder] | product(orlop_patterns) | map('path_join') | list)) }}"
      block:
        - name: There is one file of each package
          ansible.builtin.assert:
            that: orlop_debs | length == orlop_names | length
            fail_msg: "{{ orlop_folder }} must have exactly one file for each of {{ orlop_patterns | join(', ') }}"
            quiet: true

        - name: Copy the packages
          ansible.builtin.copy:
            src: "{{ item }}"
            dest: "/var/cache/{{ item | basename }}"
            mode: "0644"
          loop: "{{ orlop_debs }}"
          loop_control:
            label: "{{ item | basename }}"
          register: orlop_copies

        - name: Update the lists for their dependencies
          when: not ansible_check_mode and (orlop_copies is changed or 'orlopd' not in orlop_dpkg.stdout_lines)
          ansible.builtin.apt:
            update_cache: true
            cache_valid_time: 3600

        # The module apt installs files one by one.
        - name: Install the files # noqa: command-instead-of-module
          ansible.builtin.command:
            argv: >-
              {{ ['apt-get', 'install', '--yes', '--no-remove', '-o', 'DPkg::Lock::Timeout=120']
                 + orlop_debs | map('basename') | map('regex_replace', '^', '/var/cache/') | list }}
          register: orlop_apt
          changed_when: "'Setting up ' in orlop_apt.stdout"
