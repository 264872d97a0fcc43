#!/bin/sh
# The command of the chart's hook Job. The arguments are the data directories. MOUNTS lists the mounts whose source may not
# exist yet. For the nodes, RUNNING_AT is the address of their Service, and RUNNING_KEY the file of their token key.
case ${RUNNING_AT:+$(orlopd --version)} in
  '' | 'orlopd 0.8.'*) ;; # 0.8.0 is the step that a refused cluster has to take first
  *) ORLOP_TOKEN_KEY=$RUNNING_KEY orlop-may-stop --level "$RUNNING_AT" || exit ;;
esac
said=$(orlopd --check "$@" 2>&1)
status=$?
echo "$said"
for mount in $MOUNTS; do
  case $said in
    *"$mount"*"No such file"*)
      if [ -d "$mount" ] && [ -z "$(ls "$mount")" ]; then
        echo "not checked further: $mount is empty, and may be filled before the nodes start"
        exit 0
      fi
      ;;
  esac
done
exit "$status"
