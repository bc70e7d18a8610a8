// Runs the unit tests of the pages' pure logic with node's own test runner: each *.test.ts is bundled and run.
// Unless CI=true, a bundle that has passed before is skipped.
import { build } from "esbuild";
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const here = dirname(fileURLToPath(import.meta.url));
const ui = join(here, "ui");
const tests = (await readdir(ui, { recursive: true })).filter((f) => f.endsWith(".test.ts"));
// Inside node_modules, which is ignored by git, and from where packages are found. "npm ci" empties it.
const cache = join(here, "node_modules", ".cache", "tests");
await mkdir(cache, { recursive: true });
const out = await mkdtemp(join(cache, "run-"));

// Returns the file that records a bundle's pass, or undefined if the bundle can read other files.
function passRecord(bundle) {
  const code = readFileSync(bundle, "utf8");
  if (/"node:(?!assert|test)/.test(code)) return undefined;
  const runtime = JSON.stringify([process.version, Intl.DateTimeFormat().resolvedOptions()]);
  return join(cache, createHash("sha256").update(runtime).update(code).digest("hex"));
}

try {
  await build({
    entryPoints: tests.map((t) => join(ui, t)),
    outdir: out,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    format: "esm",
    platform: "node",
    target: "node26",
    packages: "external",
    sourcemap: "inline",
    logLevel: "warning",
  });
  const built = (await readdir(out, { recursive: true })).filter((f) => f.endsWith(".mjs")).map((f) => join(out, f));
  const pending = built
    .map((bundle) => ({ bundle, record: passRecord(bundle) }))
    .filter(({ record }) => process.env.CI === "true" || !record || !existsSync(record));
  console.log(`${built.length - pending.length} of ${built.length} files were cached`);
  const env = { ...process.env, SHOAL_UI: ui };
  const args = ["--enable-source-maps", "--test", ...pending.map(({ bundle }) => bundle)];
  const run = spawn(process.execPath, args, { stdio: "inherit", env });
  process.exitCode = await new Promise((resolve) => run.on("close", (code) => resolve(code ?? 1)));
  if (process.exitCode === 0) {
    await Promise.all(pending.map(({ record }) => record && writeFile(record, "")));
  }
} finally {
  await rm(out, { recursive: true, force: true });
}
