#!/usr/bin/env bash
# The life cycle of the package. run.sh starts this inside a disposable Debian system.
set -euo pipefail
cd /srv
source deploy/test/lib.sh
trap '[ $? -eq 0 ] || journalctl --no-pager -u "shoal*" -n 40' EXIT
config=/etc/shoal/shoal.yaml

running() {
	ready
	[ "$(readlink "/proc/$(systemctl show -P MainPID shoal)/exe")" = "$1" ] || fail "the service does not run $1"
	systemctl is-enabled --quiet shoal || fail "the service is not enabled"
}

step "install"
dpkg --install shoal.deb
running /usr/bin/shoal
[ "$(stat -c '%a %G' $config)" = "640 shoal" ] || fail "wrong permissions on $config"
password=$(journalctl -u shoal -o cat | awk '$1 == "password" { print $2 }')
log_in
broadcast
upload
! journalctl -u shoal -o cat | grep -E '(WARN|ERROR).*sandbox' || fail "the unit weakens the sandbox"
shoal doctor

step "hold a floating IP without privileges"
held() { grep -qw 10.98.0.50 /proc/net/fib_trie; }
released() { ! held && [ -z "$(systemctl list-units --no-legend 'shoal-address@*')" ]; }
released || fail "the helper runs without a floating IP"
api shoal/settings/floating -X PUT --json '{"address": "10.98.0.50"}' >/dev/null
patience=60 eventually held
curl -fsS http://10.98.0.50:8080/healthz >/dev/null
patience=10 eventually shoal doctor # the kernel has the address just before the node reports it
shoal doctor | grep '^ok  *floating IP'
grep -qx 'CapEff:.0*400' "/proc/$(systemctl show -P MainPID shoal)/status" || fail "the node has more than CAP_NET_BIND_SERVICE"
kill -KILL "$(systemctl show -P MainPID shoal)"
patience=60 eventually released
ready
patience=60 eventually held
api shoal/settings/floating -X DELETE
patience=60 eventually released

step "the watchdog restarts a frozen server"
frozen=$(systemctl show -P MainPID shoal)
kill -STOP "$frozen"
eventually test ! -e "/proc/$frozen"
running /usr/bin/shoal

step "upgrade"
echo "# edited" >>$config
dpkg --install shoal_9999.0_*.deb
running /usr/bin/shoal
grep -qx "# edited" $config || fail "the configuration was replaced"
plays "$replay" || fail "the replay was lost"

step "remove and reinstall"
dpkg --remove shoal
! systemctl is-active --quiet shoal || fail "the service still runs"
dpkg --install shoal.deb
running /usr/bin/shoal

step "upgrade a disabled service"
systemctl disable --now shoal
dpkg --install shoal_9999.0_*.deb
! systemctl is-active --quiet shoal || fail "a disabled service was started"

step "purge"
cp /usr/bin/shoal .
dpkg --purge shoal
[ ! -e /etc/shoal ] || fail "the configuration remains"

step "take over from make install"
internal/tools/install.sh shoal
echo "# only defaults" >$config
systemctl enable --now shoal
running /usr/local/bin/shoal
dpkg --install shoal.deb
running /usr/bin/shoal
[ "$(cat $config)" = "# only defaults" ] || fail "the configuration was replaced"
plays "$replay" || fail "the replay was lost"
