- name: Hosts other than Debian require the archive
  ansible.builtin.assert:
    that: orlop_use_archive | bool or ansible_facts.pkg_mgr == 'apt'
    fail_msg: This host cannot install .deb files. Set orlop_archives to the folder of Orlop's archives.
    quiet: true

- name: Whether the service is new here
  ansible.builtin.stat:
    path: "{{ '/usr/local' if orlop_use_archive | bool else '/usr' }}/bin/orlopd"
  register: orlop_program

- name: Debian packages
  when: not orlop_use_archive | bool
  ansible.builtin.import_tasks: debs.yml

- name: Portable archive
  when: orlop_use_archive | bool
  ansible.builtin.import_tasks: archive.yml
