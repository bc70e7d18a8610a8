# shellcheck shell=bash disable=SC2154
# An update from the release's site, which nginx serves in the tests' network namespace.

test_site() (
	local site=$work/site check=shoal/update-check server
	local files=$site/www/download
	bundle 2.0
	rm -rf "$site"
	mkdir -p "$files"
	ln "$work/arm64-2.0.raucb" "$files/shoal-arm64-2.0.raucb"
	ln "$work/arm64-2.0.raucb" "$files/shoal-arm64.raucb"
	printf '%s\n' '## 2.0' '- A **new** feature' >"$site/CHANGELOG.md"
	deploy/release/manifest.sh 2.0 "$files" "$site/CHANGELOG.md"
	echo 'daemon off; user root; pid pid; events {} http { access_log access.log; server { listen 127.0.0.1:8000; root www; } }' >"$site/nginx.conf"
	nginx -e stderr -p "$site" -c nginx.conf &
	server=$!
	trap '[ $? -eq 0 ] || diagnose; power_off; kill $server' EXIT

	provisioned
	# Without QEMU's restriction, the guest reaches this namespace's loopback interface at 10.0.2.2.
	root_append "$(slot_a)" /usr/lib/systemd/system/shoal.service '[Service]' \
		'Environment=SHOAL_APPLIANCE_UPDATE_URL=http://10.0.2.2:8000/download/shoal-{board}.raucb'
	NETDEV=user,hostfwd=tcp:127.0.0.1:8080-:80,hostfwd=tcp:127.0.0.1:2222-:22 power_on
	helper_ready

	step "requests nothing without consent"
	equal "state" "$(api $check -X POST | jq -r .state)" off
	equal "requests" "$(cat "$site/access.log")" ""

	step "finds and installs the update from the site"
	api shoal/settings/updates -X PUT --json '{"mode": "notify", "timeZone": "UTC"}' >/dev/null
	equal "release" "$(api $check -X POST | jq -r '.release | "\(.version) \(.changelog)"')" "2.0 - A new feature"
	api $updates/download -X POST
	after_update node_has '.bundle.version == "2.0"'
	api $updates/rollout --json "$(jq '{sha256: .bundles.arm64.sha256}' "$files/update.json")" >/dev/null
	outcome committed
	expect_node '.slot == "B" and .version == "2.0"'
	check_data
)
