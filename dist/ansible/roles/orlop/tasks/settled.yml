- name: The rebalance is complete
  ansible.builtin.shell:
    cmd: |
      set -e
      PATH=$PATH:/usr/local/bin
      ORLOP_TOKEN=$(sh -c "$MAY_STOP" orlop-may-stop --token "$URL" --user ansible --admin --expires 10m)
      export ORLOP_TOKEN
      orlop --endpoint "$URL" --json cluster show
  environment:
    URL: "{{ orlop_url }}"
    MAY_STOP: "{{ lookup('ansible.builtin.file', 'orlop-may-stop') }}"
    ORLOP_TOKEN_KEY: /etc/orlop/token.key
  vars:
    orlop_url: "{{ 'https' if 'tls_cert' in orlop_options else 'http' }}://{{ orlop_address }}:{{ orlop_port }}"
  register: orlop_cluster
  until: orlop_cluster.rc == 0 and (orlop_cluster.stdout | from_json).settled
  retries: 720
  delay: 5
  changed_when: false
  when: not ansible_check_mode
