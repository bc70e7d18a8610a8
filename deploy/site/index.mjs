// Writes the download page. build.sh runs it.
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const [version, release, directory] = process.argv.slice(2);
const { URL: site, DOWNLOAD_URL: downloads, GITHUB_REPOSITORY: repository } = process.env;
const escapeHTML = (text) => text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);

const items = [];
for (const line of readFileSync(join(release, "SHA256SUMS"), "utf8").trim().split("\n")) {
  const [, name] = line.split("  ");
  const { size } = statSync(join(release, name));
  const url = `${downloads}/${name}`;
  const note = size < 1e6 ? "" : ` (${Math.round(size / 1e6)} MB)`;
  items.push(`<li><a href="${escapeHTML(url)}">${escapeHTML(name)}</a>${note}</li>`);
}

// Only a release on GitHub puts the container in a registry; see deploy/github/publish.sh.
const container = repository
  ? `podman pull ghcr.io/${repository.toLowerCase()}:${version}`
  : `curl -fsSLO ${downloads}/shoal-container.tar\npodman load --input shoal-container.tar`;

const values = { version, site, downloads, container };
const page = readFileSync(new URL("index.html", import.meta.url), "utf8")
  .replace(/{{(\w+)}}/g, (_, name) => escapeHTML(values[name]))
  .replace("<!-- files -->", () => items.join("\n"));
writeFileSync(join(directory, "index.html"), page);
