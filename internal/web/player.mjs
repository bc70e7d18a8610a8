// Keeps the scripts that a viewer needs before the first frame in a few files.
import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { build } from "esbuild";

/**
 * Returns a plugin for building a page with a player. esbuild emits one file for each combination of entry points and
 * lazy imports that share code. The plugin gives the page its own copy of the UI's modules, and makes its lazy imports
 * import all that the page does, which leaves one combination. Of the libraries, only the socket's is copied, since
 * the others load on demand.
 *
 * With whole, that file also has the page's own code. Such a page must not await a lazy import at its top level,
 * because each would wait for the other.
 */
export async function playerCore(root, entry, { whole }) {
  const entryPoints = [entry];
  const options = { bundle: true, format: "esm", packages: "external", metafile: true, write: false, outdir: "dist" };
  const { inputs } = (await build({ ...options, absWorkingDir: root, loader: { ".mp4": "empty" }, entryPoints }))
    .metafile;
  const imported = (files, kind) =>
    files.flatMap((file) => inputs[file].imports.filter((i) => i.kind === kind && !i.external).map((i) => i.path));
  const direct = whole ? entryPoints : [...new Set(imported(entryPoints, "import-statement"))];
  const core = new Set(direct);
  for (const file of core) for (const path of imported([file], "import-statement")) core.add(path);
  const lazy = imported(Object.keys(inputs), "dynamic-import").filter((file) => !core.has(file));
  const importers = new Set(lazy.map((file) => join(root, file)));
  const imports = direct.map((file) => `import ${JSON.stringify(join(root, file))};`).join("");
  const suffix = `?${entry}`;
  return {
    name: "player-core",
    setup({ onResolve, onLoad, resolve: resolveImport }) {
      onResolve({ filter: /^@moq\/|\.js$/ }, async ({ path, kind, resolveDir, pluginData }) => {
        if (pluginData !== suffix) return undefined;
        const found = await resolveImport(path, { kind, resolveDir });
        return found.path.includes("@moq") ? { ...found, suffix } : undefined;
      });
      onResolve({ filter: /\.(ts|json|mp4)$/ }, ({ path, resolveDir, pluginData }) =>
        pluginData === suffix ? { path: resolve(resolveDir, path), suffix } : undefined,
      );
      onLoad({ filter: /\.[jt]s$/ }, async (file) => {
        const isEntry = file.suffix === "" && file.path === join(root, entry);
        if (file.suffix !== suffix && !isEntry) return undefined;
        if (isEntry && whole) return { contents: imports, pluginData: suffix };
        const contents = (await readFile(file.path, "utf8")) + (importers.has(file.path) ? imports : "");
        return { contents, loader: "ts", pluginData: suffix };
      });
    },
  };
}
