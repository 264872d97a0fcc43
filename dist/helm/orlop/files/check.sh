#!/bin/sh
# The command of the chart's hook Job. It is not in the image, because the image may be an earlier release.
# The arguments are the data directories. MOUNTS lists the mounts whose source may not exist yet.
said=$(orlopd --check "$@" 2>&1)
status=$?
echo "$said"
case $said in
  *"unknown option --check"*) echo "not checked: this image is an earlier release" && exit 0 ;;
esac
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
