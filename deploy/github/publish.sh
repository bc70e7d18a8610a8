#!/usr/bin/env bash
# Publishes build/release as the GitHub release of the current tag, and its container at ghcr.io.
set -euo pipefail
version=${GITHUB_REF_NAME#v}
skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
for tag in "$version" latest; do
	skopeo copy --all oci-archive:build/release/shoal-container.tar "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$tag"
done
# This comes last because it cannot be repeated.
gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --title "Shoal $version" \
	--notes "Installation and manual: $URL" build/release/*
