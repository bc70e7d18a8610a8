// Builds the pages: ui (TypeScript, CSS, HTML, words) becomes dist/bundle.bin, which the binary embeds.
//
//   node build.mjs           writes the bundle
//   node build.mjs --check   builds in memory and fails if the bundle is not the same
//
// The same source and the same package-lock.json give the same content, on any machine.
import { build } from "esbuild";
import { createHash } from "node:crypto";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { adminNavigation, adminPages } from "./admin.mjs";
import { placeholder, readArchive, writeArchive } from "./archive.mjs";
import { commonCore } from "./common.mjs";
import { fillManual, renderManual } from "./manual.mjs";
import { playerCore } from "./player.mjs";
import { buildPlugins } from "./plugins.mjs";
import { readLanguages, textsOf, translationScript, writeKeyType } from "./translations.mjs";

const here = dirname(fileURLToPath(import.meta.url));
const dist = join(here, "dist");
const browsers = JSON.parse(await readFile(join(here, "browsers.json"), "utf8"));
const languages = await readLanguages(join(here, "ui/locales"));
const english = textsOf(languages[0]);
const manual = renderManual((name) => `/help/${name}`, "/");
const pages = [
  ...["home", "watch", "embed", "channel", "search", "about", "notfound", "login", "setup", "welcome"],
  ...["studio", "live", "videos", "eventreport", "video", "upload", "library", "account"],
  ...["crew", "invitation", "monitor", "publishing"],
  ...["register", "notifications", "subscriptions", "playlists", "playlist", "mutes", "myreports", "reports", "blocks", "registrations", "log"],
  "station",
  ...["captions", "captioner"],
  "searchindex",
  "poster",
  "archive",
  "program",
  "demo",
  "relay",
  ...["hall", "interpret", "present", "phonetest"],
  "recovery",
  "removed",
  "help",
  "hallcheck",
  "timeline",
  ...adminPages,
];

/** What is bundled, and so has to be named, with the texts of its licence: packages mostly refer to them only. */
const texts = {
  "@moq/qmux": ["licences/apache-2.0.txt"],
  "@moq/web-socket-stream": ["licences/apache-2.0.txt"],
  "@noble/hashes": ["node_modules/@noble/hashes/LICENSE"],
  "hls.js": ["node_modules/hls.js/LICENSE", "licences/in-hls.js.txt", "licences/apache-2.0.txt"],
  "p2p-media-loader-core": ["node_modules/p2p-media-loader-core/LICENSE", "licences/in-p2p-media-loader.txt"],
  "p2p-media-loader-hlsjs": ["node_modules/p2p-media-loader-hlsjs/LICENSE"],
  "qrcode-generator": ["licences/qrcode-generator.txt"],
};

const target = ["es2022", ...["chrome", "firefox", "safari"].map((name) => name + browsers[name])];
const entryOf = (page) => `ui/pages/${page}.ts`;

const boot = await build({ absWorkingDir: here, entryPoints: ["ui/boot.ts"], bundle: true, minify: true, target, write: false });

// The icon is smaller than the headers of a request for it.
const icon = `data:image/svg+xml;base64,${await readFile(join(here, "ui/style/icon.svg"), "base64")}`;

async function bundle() {
  const result = await build({
    absWorkingDir: here,
    entryPoints: [...pages.map(entryOf), "ui/style/style.css", "ui/style/event.css", "ui/style/poster.css", "ui/style/station-pages.css", "ui/style/calendar.css", "ui/style/tour.css", "ui/style/system.css", "ui/style/afterwards.css", "ui/style/editor.css", "ui/style/review.css", "ui/style/timeline.css", "ui/style/manual.css", "ui/style/hallcheck.css"],
    plugins: [
      await playerCore(here, entryOf("watch"), { whole: true }),
      await playerCore(here, entryOf("embed"), { whole: false }),
      await commonCore(here, pages.map(entryOf), entryOf("common")),
    ],
    outdir: "dist/assets",
    entryNames: "[name]-[hash]",
    chunkNames: "shared-[hash]",
    loader: { ".svg": "copy", ".mp4": "file" },
    bundle: true,
    // p2p-media-loader's browser build includes bittorrent-tracker. package.json therefore replaces
    // that package, which would compile native code when installed.
    conditions: ["module", "p2pml:core-as-bundle"],
    splitting: true,
    format: "esm",
    minify: true,
    target,
    charset: "utf8",
    legalComments: "none", // third-party.txt has them, in full
    metafile: true,
    write: false,
    logLevel: "warning",
  });
  return result;
}

/** Fails for a package that was bundled without being named. */
async function thirdParty(inputs) {
  const found = Object.keys(inputs).flatMap((i) => i.match(/node_modules\/((?:@[^/]+\/)?[^/]+)\//)?.[1] ?? []);
  for (const name of new Set(found)) {
    if (!texts[name]) throw new Error(`${name} is bundled: put its licence into licences and name it in build.mjs`);
  }
  const parts = [];
  for (const [name, files] of Object.entries(texts)) {
    const { version, license } = JSON.parse(await readFile(join(here, "node_modules", name, "package.json"), "utf8"));
    const licences = await Promise.all(files.map((f) => readFile(join(here, f), "utf8")));
    parts.push(`${name} ${version}\nLicence: ${license}\n\n${licences.map((l) => l.trimEnd()).join("\n\n")}\n`);
  }
  return "Shoal's web UI includes the following third-party software.\n\n" + parts.join(`\n${"-".repeat(78)}\n\n`);
}

/** Returns a text file for the bundle. Its name has a checksum, so that browsers may cache it. */
function textAsset(name, id, text) {
  const checksum = createHash("sha256").update(text).digest("hex").slice(0, 8).toUpperCase();
  return { path: `assets/${name}-${checksum}.txt`, content: Buffer.from(text), id, gzip: true };
}

/** A page's HTML with its partial files in it. */
async function markup(name) {
  const read = (file) => readFile(join(here, "ui/html", `${file}.html`), "utf8");
  let html = (await read(name)).replace("<!-- include admintabs -->\n", () => adminNavigation(name));
  for (const [tag, part] of html.matchAll(/<!-- include (\w+) -->\n/g)) html = html.replace(tag, await read(part));
  return fillManual(html, manual, "/");
}

/** Returns the source files that a page imports, lazily or not. */
function importsOf(page, inputs) {
  const reached = new Set([`ui/pages/${page}.ts`]);
  for (const path of reached) for (const i of inputs[path]?.imports ?? []) reached.add(i.path);
  return [...reached].map((path) => path.split("?")[0]); // see player.mjs
}

/**
 * Adds the translation scripts to files, and returns their paths by language and how many a page needs. Each language has two, so that
 * viewers do not load the texts of the studio and Admin.
 */
function addTranslations(files, inputs) {
  const areasOf = (page) => importsOf(page, inputs).flatMap((path) => path.match(/^ui\/locales\/en\/(.+)/)?.[1] ?? []);
  const viewer = new Set(["home", "watch", "embed", "channel"].flatMap(areasOf));
  const all = Object.keys(languages[0].areas);
  const groups = [all.filter((a) => viewer.has(a)), all.filter((a) => !viewer.has(a))];
  const paths = { en: [] };
  for (const language of languages.slice(1)) {
    const scripts = groups.map((areas) => translationScript(language, areas));
    for (const [i, { path, content }] of scripts.entries()) files.push({ path, content: Buffer.from(content), id: `locales/${language.code}/${i}` });
    paths[language.code] = scripts.map(({ path }) => `/${path}`);
  }
  return { paths, countFor: (page) => (areasOf(page).every((a) => viewer.has(a)) ? 1 : 2) };
}

/** Fails for a page that shows words without bringing them in: they would be missing when another language is chosen. */
async function checkWords(inputs) {
  const sources = {};
  const read = (path) => (sources[path] ??= readFile(join(here, path), "utf8"));
  for (const page of pages) {
    const reached = importsOf(page, inputs);
    const brought = {};
    let source = await markup(page);
    for (const path of reached) {
      if (/^ui\/locales\/en\//.test(path)) Object.assign(brought, JSON.parse(await read(path)));
      else if (/^ui\/.*\.ts$/.test(path)) source += await read(path);
    }
    for (const key of source.split('"')) {
      if (Object.hasOwn(english, key) && !Object.hasOwn(brought, key)) throw new Error(`the page "${page}" uses "${key}" without importing its translations`);
    }
  }
}

const escapeHTML = (text) => text.replace(/&/g, "&amp;").replace(/</g, "&lt;").replace(/"/g, "&quot;");

/** Returns a page's template, which serves all languages, and adds the keys of its words to used. */
async function page(name, used, assetOf, scriptsOf) {
  let html = await markup(name);
  html = html.replace("<!-- boot -->", () => `<script id="boot">${boot.outputFiles[0].text.trim()}</script>`);
  html = html.replace(/<!-- script (\S+) -->/, (_, entry) => scriptsOf(entry));
  html = html.replace("{{icon}}", icon);
  html = html.replaceAll("{{lang}}", placeholder("@lang")).replace(/\{\{asset:([^}]+)\}\}/g, (_, entry) => assetOf(entry));
  const word = (key) => {
    if (!Object.hasOwn(english, key)) throw new Error(`${name}.html: locales/en has no "${key}"`);
    used.add(key);
    return placeholder(key);
  };
  html = html.replace(/(<([a-z0-9]+)[^>]*? data-t="([^"]+)"[^>]*>)(<\/\2>)/g, (_, open, tag, key, close) => open + word(key) + close);
  return html.replace(/ data-t-label="([^"]+)"/g, (all, key) => `${all} aria-label="${word(key)}"`);
}

/** Returns what the server puts into the pages' templates for a language. */
function pageTexts(language, used, scripts) {
  const words = { ...english, ...textsOf(language) };
  const tags = scripts.map((src) => `<script type="module" src="${src}"></script>\n`);
  const texts = { "@lang": language.code, "@translations1": tags.slice(0, 1).join(""), "@translations2": tags.join("") };
  for (const key of [...used].sort()) texts[key] = escapeHTML(words[key]);
  return { path: `texts/${language.code}.json`, content: Buffer.from(JSON.stringify(texts)) };
}

/** Describes one of esbuild's files for writeArchive. Each source file is in one output, so it can serve as the ID. */
function assetFile(output, metafile) {
  const path = relative(dist, output.path);
  const { entryPoint, inputs, imports } = metafile.outputs[`dist/${path}`];
  const sources = Object.keys(inputs).sort();
  const isLibrary = imports.length === 0 && sources.every((source) => source.startsWith("node_modules/"));
  const id = entryPoint ? `entry/${entryPoint}` : (sources[0] ?? "esbuild/runtime");
  return { path, content: Buffer.from(output.contents), id, gzip: isLibrary || path.endsWith(".mp4") };
}

async function make() {
  const { outputFiles, metafile } = await bundle();
  const files = outputFiles.map((output) => assetFile(output, metafile));
  const outputs = Object.entries(metafile.outputs).map(([path, o]) => ({ ...o, path: path.replace(/^dist\//, "") }));
  const outputOf = (entry) => {
    const found = outputs.find((o) => o.entryPoint === entry && !o.path.endsWith(".map"));
    if (!found) throw new Error(`nothing was built from ${entry}`);
    return found;
  };
  for (const [path, content] of await buildPlugins(here, browsers)) files.push({ path, content });
  files.push(...manual.assets);
  await checkWords(metafile.inputs);
  const legalTexts = {
    "third-party.txt": textAsset("third-party", "licences/all", await thirdParty(metafile.inputs)),
    "licence.txt": textAsset("licence", "licences/shoal", await readFile(join(here, "../../LICENSE"), "utf8")),
  };
  files.push(...Object.values(legalTexts));

  const assetOf = (entry) => `/${(legalTexts[entry] ?? outputOf(entry)).path}`;
  const scriptsOf = (entry) => {
    const main = outputOf(entry);
    // What the script imports at once is asked for beside it, not after it.
    const shared = main.imports.filter((i) => i.kind === "import-statement").map((i) => i.path.replace(/^dist/, ""));
    const hasCode = Object.values(main.inputs).some((i) => i.bytesInOutput > 0); // see player.mjs
    const src = hasCode ? `/${main.path}` : shared.shift();
    return [`<script type="module" src="${src}"></script>`, ...shared.map((s) => `<link rel="modulepreload" href="${s}">`)].join("\n");
  };
  const translations = addTranslations(files, metafile.inputs);
  const used = new Set();
  for (const p of pages) {
    const count = translations.countFor(p);
    const menu = Object.fromEntries(languages.map(({ code, name, notice }) => [code, { name, notice, scripts: translations.paths[code].slice(0, count) }]));
    const meta = `<meta name="languages" content="${escapeHTML(JSON.stringify(menu))}">`;
    // Module scripts run in order, so the page starts with its translations loaded.
    const scripts = (entry) => `${meta}\n${placeholder(`@translations${count}`)}${scriptsOf(entry)}`;
    files.push({ path: `pages/${p}.html`, content: Buffer.from(await page(p, used, assetOf, scripts)) });
  }
  for (const language of languages) files.push(pageTexts(language, used, translations.paths[language.code]));
  return files;
}

await writeKeyType(join(here, "ui/locales"));
const archivePath = join(dist, "bundle.bin");
const existing = await readFile(archivePath).catch(() => Buffer.alloc(0));
const earlier = readArchive(existing);
const built = writeArchive(await make(), earlier);
if (built.equals(existing)) {
  console.log(`dist is up to date: ${earlier.size} files`);
} else if (process.argv.includes("--check")) {
  console.error('dist is out of date. Run "make web" and commit internal/web/dist.');
  process.exit(1);
} else {
  await rm(dist, { recursive: true, force: true });
  await mkdir(dist);
  await writeFile(archivePath, built);
  console.log(`wrote dist/bundle.bin: ${built.length} bytes`);
}
