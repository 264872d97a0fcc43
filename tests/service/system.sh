# What tests of the service share: a Debian in a container, sourced by them.
# Each runs itself again in there with --inside, once per boot, and writes what it finds to /result.

# ---- inside the booted system ----

say() { echo "$*" >>/result; }
die() {
  say "FAIL $*"
  { systemctl status orlopd --no-pager; journalctl -u orlopd --no-pager -n 30; } >>/result 2>&1
  systemctl --no-block poweroff
  exit 1
}

apt() {
  command apt-get -y "$@" >>/apt.log 2>&1 </dev/null && return 0
  tail -n 20 /apt.log >>/result
  die "apt $1"
}

# ---- outside ----

usage() { # the comment that the script begins with
  sed -n '2,/^set /{/^#/s/^# //p}' "$0"
}
skip() { echo "skipped: $*"; exit 77; }

# Unpacks a Debian that has systemd, curl and iproute2 into $root, which goes at the end, or stays
# for $keep.
make_root() { # SUITE
  local tar=build/service-root-$1.tar tool
  [[ $EUID -eq 0 ]] || skip "booting a system needs root"
  for tool in systemd-nspawn mmdebstrap; do
    command -v $tool >/dev/null || skip "$tool is not installed (./dev setup test)"
  done
  if [[ ! -s $tar ]]; then
    mkdir -p build
    mmdebstrap -q --format=tar --variant=minbase --include=systemd,systemd-sysv,curl,iproute2 \
      "$1" "$tar.new" >"$tar.log" 2>&1 ||
      { tail -n 3 "$tar.log"; skip "no root file system could be made"; }
    mv "$tar.new" "$tar"
  fi
  root=$(mktemp -d /var/tmp/orlop-service.XXXXXX)
  trap '[[ -n $keep ]] && echo "kept $root" || rm -rf --one-file-system "$root"' EXIT
  tar -C "$root" -xf "$tar" --exclude './dev/*'
  boot true || { tail -n 3 "$root/console"; skip "this machine runs no containers"; }
}

# A container's own filter would forbid what a machine allows.
boot() { # [-b | COMMAND...]
  timeout -k 10 600 systemd-nspawn -q --register=no --keep-unit --private-network \
    --console=pipe -D "$root" \
    --system-call-filter="cachestat landlock_create_ruleset landlock_add_rule landlock_restrict_self" \
    "$@" </dev/null >"$root/console" 2>&1
}

# Boots, and again if that is asked for; the script runs at each boot, and switches the machine
# off at the end.
run_inside() { # SCRIPT
  install -m 755 "$1" "$root/usr/local/bin/service-test"
  install -m 644 tests/service/system.sh "$root/usr/local/bin/"
  cat >"$root/etc/systemd/system/service-test.service" <<'U'
[Unit]
After=multi-user.target
[Service]
Type=exec
ExecStart=/usr/local/bin/service-test --inside
[Install]
WantedBy=default.target
U
  ln -sf ../service-test.service "$root/etc/systemd/system/multi-user.target.wants/"
  boot -b
  [[ $? -eq 133 ]] && boot -b # it asked for a reboot
  cat "$root/result" 2>/dev/null || tail -n 20 "$root/console"
  grep -qx done "$root/result"
}

# Has $root download what an installation of those packages needs: a booted system has no network.
fetch_for() { # DIR FILE...: files below DIR, which is /repo in there
  local repo=$1
  shift
  cp -n /etc/apt/apt.conf.d/* "$root/etc/apt/apt.conf.d/" 2>/dev/null
  cp -L /etc/resolv.conf /etc/hosts "$root/etc/"
  mkdir -p "$root/repo" "$root/etc/ssl/certs"
  cp -L /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/" 2>/dev/null
  unshare --mount sh -euc '
    mount -t proc proc "$1/proc"
    mount --rbind /dev "$1/dev"
    mount --bind "$2" "$1/repo"
    root=$1
    shift 2
    inside() { chroot "$root" env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"; }
    inside apt-get -qq -o APT::Sandbox::User=root update
    inside apt-get -qq -o APT::Sandbox::User=root install -y --download-only "$@"' \
    sh "$root" "$repo" "${@/#//repo/}" >"$root/fetch.log" 2>&1 ||
    { tail -n 20 "$root/fetch.log"; return 1; }
}
