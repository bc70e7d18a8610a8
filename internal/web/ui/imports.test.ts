import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";

/** Returns the relative imports of a module, including dynamic and type-only ones. */
function importsOf(source: string): string[] {
  return [...source.matchAll(/\b(?:from|import)\s*\(?\s*"(\.[^"]+\.ts)"/g)].flatMap((match) => match[1] ?? []);
}

/** Returns one cycle for each import that closes one. */
function findCycles(graph: Map<string, string[]>): string[] {
  const cycles: string[] = [];
  const done = new Set<string>();
  const visit = (file: string, path: string[]) => {
    if (path.includes(file)) {
      cycles.push([...path.slice(path.indexOf(file)), file].join(" -> "));
    } else if (!done.has(file)) {
      for (const next of graph.get(file) ?? []) visit(next, [...path, file]);
      done.add(file);
    }
  };
  for (const file of graph.keys()) visit(file, []);
  return cycles;
}

test("every kind of import can close a cycle", () => {
  const graph = new Map([
    ["./a.ts", importsOf(`import type { B } from "./b.ts";`)],
    ["./b.ts", importsOf(`await import("./c.ts");`)],
    ["./c.ts", importsOf(`import "./a.ts";`)],
  ]);
  assert.deepEqual(findCycles(graph), ["./a.ts -> ./b.ts -> ./c.ts -> ./a.ts"]);
});

test("the UI has no import cycles", () => {
  const { SHOAL_UI: root = "ui" } = process.env;
  const graph = new Map<string, string[]>();
  for (const file of readdirSync(root, { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith(".ts")) continue;
    const imports = importsOf(readFileSync(join(root, file), "utf8")).map((path) => join(dirname(file), path));
    graph.set(file, imports);
  }
  assert.ok(graph.get("pages/watch.ts")?.includes("player/player.ts"));
  assert.deepEqual(findCycles(graph), []);
});
