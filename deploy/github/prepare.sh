#!/usr/bin/env bash
# Prepares a GitHub repository for releases: keys, secrets and Pages. It is safe to run again.
set -euo pipefail
fail() {
	printf 'prepare: %s\n' "$*" >&2
	exit 1
}
[[ ${1:-} =~ ^[[:alnum:]-]+/[[:alnum:]._-]+$ ]] || fail "usage: prepare.sh OWNER/REPOSITORY [KEY_DIRECTORY]"
repository=$1 keys=${2:-$HOME/.config/shoal}
declare -A files=([UPDATE_KEY]=update.key [UPDATE_CERT]=update.crt [APT_KEY]=apt.key)

# Installed servers trust the existing keys, so those are never replaced.
secrets=$(gh secret list --repo "$repository")
for name in "${!files[@]}"; do
	if grep -qw "^$name" <<<"$secrets"; then
		[ -e "$keys/${files[$name]}" ] || fail "$repository already has $name; restore $keys from your backup"
		unset "files[$name]"
	fi
done
"$(dirname "${BASH_SOURCE[0]}")/../release/keys.sh" "$keys"
for name in "${!files[@]}"; do
	gh secret set "$name" --repo "$repository" <"$keys/${files[$name]}"
done

pages=repos/$repository/pages
method=PUT
gh api --silent "$pages" 2>/dev/null || method=POST
gh api --silent -X $method "$pages" -f build_type=workflow

# By default, only the default branch may deploy to Pages.
environment=repos/$repository/environments/github-pages
gh api --silent -X PUT "$environment" \
	-F 'deployment_branch_policy[protected_branches]=false' -F 'deployment_branch_policy[custom_branch_policies]=true'
policies=$(gh api "$environment/deployment-branch-policies" --jq '.branch_policies[].name')
grep -qxF 'v*' <<<"$policies" || gh api --silent "$environment/deployment-branch-policies" -f 'name=v*' -f type=tag

url=$(gh api "$pages" --jq .html_url)
# A custom domain is reported with http until HTTPS is enforced, but the site delivers APT's key.
url=${url/#http:/https:}
gh variable set SITE_URL --repo "$repository" --body "${url%/}"
echo "A tag now publishes to $url. Back up $keys: updates need these keys."
