// Builds the bundle's plugins folder: the sandbox's script, the style sheet of panels and overlays, and
// the bundled annotations plugin. plugins.go serves them.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { build } from "esbuild";

/** Returns the files by their path in the bundle. */
export async function buildPlugins(here, browsers) {
  const dir = join(here, "ui/plugins");
  const bundle = async (entry, options) => {
    const { outputFiles } = await build({
      absWorkingDir: dir,
      entryPoints: [entry],
      bundle: true,
      minify: true,
      charset: "utf8",
      target: ["es2022", ...["chrome", "firefox", "safari"].map((name) => name + browsers[name])],
      write: false,
      logLevel: "warning",
      ...options,
    });
    return Buffer.from(outputFiles[0].contents);
  };
  const worker = JSON.stringify((await bundle("worker.ts")).toString());
  return new Map([
    ["plugins/frame.js", await bundle("frame.ts", { define: { WORKER_SOURCE: worker } })],
    ["plugins/host.css", await bundle("host.css")],
    ["plugins/annotations/main.js", await bundle("annotations/main.ts", { format: "esm", minify: false })],
    ["plugins/annotations/plugin.json", await readFile(join(dir, "annotations/plugin.json"))],
    ["plugins/annotations/shoal-plugin.d.ts", await readFile(join(dir, "shoal-plugin.d.ts"))],
  ]);
}
