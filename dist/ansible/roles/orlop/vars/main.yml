# A shell command that returns when this host's node may stop, and fails after an hour. It shares a task with the restart,
# because `throttle` orders the hosts only within one task.
orlop_await_stop: >-
  if systemctl --quiet is-active orlopd; then
  PATH=$PATH:/usr/local/bin ORLOP_TOKEN_KEY=/etc/orlop/token.key
  timeout 3600 sh -c {{ lookup('ansible.builtin.file', 'orlop-may-stop') | quote }} orlop-may-stop
  {{ (orlop_address ~ ':' ~ orlop_port) | quote }} {{ ('//' ~ orlop_address ~ ':' ~ orlop_port ~ ' ') | quote }};
  fi

# A command that fails if the running node would not start again with the options in the file that follows it.
orlop_check_options: sh -c {{ lookup('ansible.builtin.file', 'orlop-check-options') | quote }} orlop-check-options
