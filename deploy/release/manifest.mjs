// Prints the update manifest, which internal/admin/updatecheck reads. manifest.sh runs it.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const [version, directory, changelogFile] = process.argv.slice(2);
/** In characters. Servers refuse a manifest of more than 256 KiB. */
const maxChangelogLength = 40_000;

const bundles = {};
for (const name of readdirSync(directory).filter((file) => file.endsWith(`-${version}.raucb`))) {
  const board = name.split("-")[1];
  const content = readFileSync(join(directory, name));
  bundles[board] = { sha256: createHash("sha256").update(content).digest("hex") };
}

const sections = readFileSync(changelogFile, "utf8").split(/^## /m);
const start = sections.findIndex((text) => text.startsWith(`${version}\n`));
// Someone who skips a release needs its warnings too. Each server hides the releases that it has.
const sinceFirstRelease = start < 0 ? "" : sections.slice(start).join("Version ");
// Servers show plain text, so remove the Markdown of links, headings, bold text and code.
const changelog = sinceFirstRelease
  .slice(version.length)
  .replace(/\[([^\]]*)\]\([^)]*\)/g, "$1")
  .replace(/^#+ |\*\*|`/gm, "")
  .trim()
  .slice(0, maxChangelogLength);
console.log(JSON.stringify({ version, changelog, bundles }, null, 2));
