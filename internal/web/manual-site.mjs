// Writes the manual as a static site, which works at any path of any web host.
//
//   node manual-site.mjs DIRECTORY
import { readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { fillManual, renderManual } from "./manual.mjs";

if (process.argv.length !== 3) {
  console.error("usage: node manual-site.mjs DIRECTORY");
  process.exit(2);
}
const directory = resolve(process.argv[2]);
const ui = fileURLToPath(new URL("ui", import.meta.url));
const read = (file) => readFile(join(ui, file), "utf8");

await build({
  absWorkingDir: ui,
  entryPoints: ["manual/reader.ts", "style/style.css", "style/manual.css", "style/icon.svg"],
  entryNames: "[name]",
  loader: { ".svg": "copy" },
  outdir: join(directory, "assets"),
  bundle: true,
  minify: true,
});

const manual = renderManual((name) => `${name}.html`, "");
for (const { path, content } of manual.assets) await writeFile(join(directory, path), content);

const words = JSON.parse(await read("locales/en/manual.json"));
const main = fillManual(await read("html/manual.html"), manual, "").replace(
  / data-t="([^"]+)">/g,
  (_, key) => `>${words[key]}`,
);
for (const { title, url, html } of Object.values(manual.pages)) {
  const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · Shoal</title>
<link rel="icon" href="assets/icon.svg">
<link rel="stylesheet" href="assets/style.css">
<link rel="stylesheet" href="assets/manual.css">
<script defer src="assets/reader.js"></script>
<header class="top"><a class="brand" href="../">Shoal</a></header>
${main.replace("<!-- article -->", () => html)}`;
  await writeFile(join(directory, url), page);
}
