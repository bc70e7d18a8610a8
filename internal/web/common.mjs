// Keeps the modules that every page loads in one file.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { build } from "esbuild";

/**
 * Returns a plugin that makes every lazy import also import the given module, which its page has already loaded.
 * Otherwise esbuild splits that module's imports into a dozen small files, which compress badly. List the plugin after
 * those of playerCore, whose pages have their own copies.
 */
export async function commonCore(root, entryPoints, common) {
  const options = { bundle: true, format: "esm", packages: "external", metafile: true, write: false, outdir: "dist" };
  const { metafile } = await build({ ...options, absWorkingDir: root, loader: { ".mp4": "empty" }, entryPoints });
  const imported = (file, kind) =>
    metafile.inputs[file].imports.filter((i) => i.kind === kind && !i.external).map((i) => i.path);
  const core = new Set([common]);
  for (const file of core) for (const path of imported(file, "import-statement")) core.add(path);
  const targets = Object.keys(metafile.inputs).flatMap((file) => imported(file, "dynamic-import"));
  const lazy = new Set(targets.filter((file) => !core.has(file)).map((file) => join(root, file)));
  return {
    name: "common-core",
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, async ({ path }) => {
        if (!lazy.has(path)) return undefined;
        const contents = `${await readFile(path, "utf8")}import ${JSON.stringify(join(root, common))};`;
        return { contents, loader: "ts" };
      });
    },
  };
}
