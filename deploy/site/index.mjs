// Writes the download page and the update manifest. build.sh runs it.
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const [version, release, directory] = process.argv.slice(2);
const { URL: site, DOWNLOAD_URL: downloads } = process.env;
const readSource = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
const escapeHTML = (text) => text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);

const bundles = {};
const items = [];
for (const line of readFileSync(join(release, "SHA256SUMS"), "utf8").trim().split("\n")) {
  const [sha256, name] = line.split("  ");
  const { size } = statSync(join(release, name));
  const url = `${downloads}/${name}`;
  if (name.endsWith(`-${version}.raucb`)) {
    const board = name.split("-")[1];
    bundles[board] = { url, size, sha256 };
  }
  const note = size < 1e6 ? "" : ` (${Math.round(size / 1e6)} MB)`;
  items.push(`<li><a href="${escapeHTML(url)}">${escapeHTML(name)}</a>${note}</li>`);
}

const sections = readSource("../../CHANGELOG.md").split(/^## /m);
const section = sections.find((text) => text.startsWith(`${version}\n`)) ?? "";
const changelog = section.slice(version.length).trim();
writeFileSync(join(directory, "update.json"), JSON.stringify({ version, changelog, bundles }, null, 2));

const values = { version, site, downloads };
const page = readSource("index.html")
  .replace(/{{(\w+)}}/g, (_, name) => escapeHTML(values[name]))
  .replace("<!-- files -->", () => items.join("\n"));
writeFileSync(join(directory, "index.html"), page);
