- name: "{{ disk.path }}: no blanks in it"
  ansible.builtin.assert:
    that: disk.path is match('^/[^\s]+$')
    quiet: true

- name: "{{ disk.path }}: file system"
  when: disk.device is defined
  block:
    - name: "{{ disk.path }}: what is on {{ disk.device }}"
      ansible.builtin.command:
        argv: [blkid, -p, "{{ disk.device }}"]
      register: orlop_on_disk
      changed_when: false
      failed_when: orlop_on_disk.rc not in [0, 2]

    - name: "{{ disk.path }}: tools of XFS"
      when: ansible_facts.pkg_mgr == 'apt'
      ansible.builtin.apt:
        name: xfsprogs
        update_cache: true
        cache_valid_time: 3600

    - name: "{{ disk.path }}: tools of XFS, without apt"
      when: ansible_facts.pkg_mgr != 'apt'
      ansible.builtin.package:
        name: xfsprogs

    - name: "{{ disk.path }}: XFS on an empty device"
      ansible.builtin.command:
        argv: [mkfs.xfs, "{{ disk.device }}"]
      when: orlop_on_disk.rc == 2
      changed_when: true

    - name: "{{ disk.path }}: folder to mount on"
      ansible.builtin.command:
        argv: [mkdir, -p, "{{ disk.path }}"]
        creates: "{{ disk.path }}"

    - name: "{{ disk.path }}: mounted at each start, if the disk is there"
      ansible.builtin.lineinfile:
        path: /etc/fstab
        regexp: '^\S+\s+{{ disk.path | regex_escape }}\s'
        line: "{{ disk.device }} {{ disk.path }} xfs noatime,nofail 0 0"

    - name: "{{ disk.path }}: whether it is mounted"
      ansible.builtin.command:
        argv: [mountpoint, -q, "{{ disk.path }}"]
      register: orlop_mounted
      changed_when: false
      failed_when: false

    - name: "{{ disk.path }}: mount"
      ansible.builtin.command:
        argv: [mount, "{{ disk.path }}"]
      when: orlop_mounted.rc != 0
      changed_when: true

- name: "{{ disk.path }}: belongs to the service"
  ansible.builtin.file:
    path: "{{ disk.path }}"
    state: directory
    owner: orlop
    group: orlop
    mode: "0700"
