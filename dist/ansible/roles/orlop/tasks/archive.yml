- name: Install the archive
  vars:
    orlop_cpu: "{{ ansible_facts.architecture | replace('x86_64', 'amd64') | replace('aarch64', 'arm64') }}"
    orlop_pattern: "{{ [inventory_dir, orlop_archives, 'orlop-*-linux-' ~ orlop_cpu ~ '.tar.gz'] | path_join }}"
    orlop_tars: "{{ query('ansible.builtin.fileglob', orlop_pattern) }}"
  block:
    - name: There is one archive for this processor
      ansible.builtin.assert:
        that: orlop_tars | length == 1
        fail_msg: Exactly one file must match {{ orlop_pattern }}
        quiet: true

    - name: The archive that is installed
      ansible.builtin.stat:
        path: /var/cache/orlop-installed.tar.gz
      register: orlop_installed

    - name: Copy the archive
      ansible.builtin.copy:
        src: "{{ orlop_tars[0] }}"
        dest: /var/cache/orlop.tar.gz
        mode: "0644"
      register: orlop_copy

    # The link comes last, so that the next run repeats an interrupted installation.
    - name: Unpack the archive
      when: orlop_installed.stat.checksum | default('none') != orlop_copy.checksum | default('')
      ansible.builtin.shell:
        cmd: |
          set -e
          tar -xzf /var/cache/orlop.tar.gz -C /usr/local --strip-components=1 --no-overwrite-dir
          ln -f /var/cache/orlop.tar.gz /var/cache/orlop-installed.tar.gz
      changed_when: true
