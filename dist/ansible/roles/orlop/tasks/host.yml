- name: User of the service
  ansible.builtin.user:
    name: orlop
    system: true
    home: /var/lib/orlop
    create_home: false
    shell: /usr/sbin/nologin

- name: Tools of XFS
  when: orlop_dirs | selectattr('device', 'defined') | list | length > 0 and not ansible_check_mode
  block:
    - name: Whether the host has mkfs.xfs
      ansible.builtin.shell:
        cmd: PATH=$PATH:/usr/sbin:/sbin command -v mkfs.xfs || true
      register: orlop_mkfs
      changed_when: false

    - name: Install xfsprogs with apt
      when: orlop_mkfs.stdout == '' and ansible_facts.pkg_mgr == 'apt'
      ansible.builtin.apt:
        name: xfsprogs
        update_cache: true
        cache_valid_time: 3600

    - name: Install xfsprogs
      when: orlop_mkfs.stdout == '' and ansible_facts.pkg_mgr != 'apt'
      ansible.builtin.package:
        name: xfsprogs

- name: Disks
  orlop_disks:
    disks: "{{ orlop_dirs }}"
  register: orlop_disk_state

- name: Formatted devices
  when: orlop_disk_state.formatted | length > 0
  ansible.builtin.debug:
    msg: "{{ 'would format' if ansible_check_mode else 'formatted' }} {{ orlop_disk_state.formatted | join(', ') }}"
