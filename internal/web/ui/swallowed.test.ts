import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import ts from "typescript";

/** The player retries and changes transport by itself, and its status says when that fails. */
const playback = /^(player|mesh|moq|pocket)\//;

function contains(node: ts.Node, matches: (node: ts.Node) => boolean): boolean {
  return matches(node) || (ts.forEachChild(node, (child) => contains(child, matches)) ?? false);
}

const isLogging = (node: ts.Node) => node.getText().startsWith("console.");

/** Reports whether code does more than to log, or to return a value that does not depend on the error. */
function hasEffect(body: ts.Node): boolean {
  return contains(
    body,
    (node) =>
      (ts.isCallExpression(node) && !isLogging(node)) ||
      ts.isThrowStatement(node) ||
      (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.EqualsToken),
  );
}

function dropsFailure(node: ts.Node): boolean {
  if (ts.isTryStatement(node) && node.catchClause) {
    return contains(node.tryBlock, ts.isAwaitExpression) && !hasEffect(node.catchClause.block);
  }
  if (ts.isVoidExpression(node)) return node.expression.getText().startsWith("Promise.allSettled(");
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return false;
  const method = node.expression.name.text;
  const handler = method === "catch" ? node.arguments[0] : method === "then" ? node.arguments[1] : undefined;
  return handler !== undefined && (ts.isArrowFunction(handler) ? !hasEffect(handler.body) : isLogging(handler));
}

/** Returns the lines on which a failure is dropped without ignoreFailure or fallBackTo. */
function findDropped(source: string): number[] {
  const file = ts.createSourceFile("source.ts", source, ts.ScriptTarget.Latest, true);
  const lines: number[] = [];
  const visit = (node: ts.Node) => {
    if (dropsFailure(node)) lines.push(file.getLineAndCharacterOfPosition(node.getEnd()).line + 1);
    ts.forEachChild(node, visit);
  };
  visit(file);
  return lines;
}

test("each way to drop a failure is found", () => {
  for (const source of [
    "load().catch(() => undefined)",
    "load().catch(() => {})",
    "load().catch(() => [])",
    "load().catch(console.warn)",
    "load().catch((error) => void console.error(error))",
    "load().then(show, () => undefined)",
    "void Promise.allSettled([load()])",
    "async () => { try { await load(); } catch { return; } }",
  ]) {
    assert.deepEqual(findDropped(source), [1], source);
  }
  for (const source of ["load().catch(ignoreFailure)", "load().catch((error) => show(error))", "void load()"]) {
    assert.deepEqual(findDropped(source), [], source);
  }
});

test("no page swallows a failure", () => {
  const { SHOAL_UI: root = "ui" } = process.env;
  const dropped = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts") && !file.endsWith(".test.ts") && !playback.test(file))
    .filter((file) => file !== "boot.ts") // it runs inline, and cannot import the helpers
    .filter((file) => file !== "studio/tiles.ts") // it shows an estimate instead
    .flatMap((file) => findDropped(readFileSync(join(root, file), "utf8")).map((line) => `${file}:${line}`));
  assert.deepEqual(dropped, [], "use reportOutage or reportFailure, or else ignoreFailure or fallBackTo");
});
