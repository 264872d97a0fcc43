- name: There is one archive for this processor
  ansible.builtin.set_fact:
    orlop_tars: "{{ query('ansible.builtin.fileglob', orlop_folder ~ '/orlop-*-linux-' ~ orlop_cpu ~ '.tar.gz') }}"
  vars:
    orlop_folder: "{{ (orlop_archives is match('/')) | ternary(orlop_archives, inventory_dir ~ '/' ~ orlop_archives) }}"
    orlop_cpu: "{{ ansible_facts.architecture | replace('x86_64', 'amd64') | replace('aarch64', 'arm64') }}"
  failed_when: orlop_tars | length != 1

- name: The archive that is installed
  ansible.builtin.stat:
    path: /var/cache/orlop-installed.tar.gz
  register: orlop_installed

- name: Copy of the archive
  ansible.builtin.copy:
    src: "{{ orlop_tars[0] }}"
    dest: /var/cache/orlop.tar.gz
    mode: "0644"
  register: orlop_copy

# The link comes last, so that the next run repeats an interrupted installation.
- name: Unpack it, and restart the service if it runs
  when: orlop_installed.stat.checksum | default('none') != orlop_copy.checksum | default('')
  throttle: 1
  ansible.builtin.shell:
    cmd: |
      set -e
      {{ orlop_await_stop }}
      tar -xzf /var/cache/orlop.tar.gz -C /usr/local --strip-components=1 --no-overwrite-dir
      {{ orlop_check_options }} /etc/default/orlopd
      systemctl daemon-reload
      systemctl try-restart orlopd
      ln -f /var/cache/orlop.tar.gz /var/cache/orlop-installed.tar.gz
  changed_when: true
