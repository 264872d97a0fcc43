# The installation never starts or restarts the service. service.yml does that.
- name: Hosts other than Debian require the archive
  ansible.builtin.assert:
    that: orlop_use_archive | bool or ansible_facts.pkg_mgr == 'apt'
    fail_msg: This host cannot install .deb files. Set orlop_archives to the folder of Orlop's archives.
    quiet: true

- name: Debian packages
  when: not orlop_use_archive | bool
  ansible.builtin.include_tasks: debs.yml

- name: Portable archive
  when: orlop_use_archive | bool
  ansible.builtin.include_tasks: archive.yml
