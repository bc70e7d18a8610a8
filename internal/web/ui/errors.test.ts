import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import capacity from "./locales/en/capacity.json";
import en from "./locales/en/errors.json";
import federation from "./locales/en/federation.json";
import hallcheck from "./locales/en/hallcheck.json";
import internet from "./locales/en/internet.json";
import pluginadmin from "./locales/en/pluginadmin.json";
import publishing from "./locales/en/publishing.json";
import updates from "./locales/en/updates.json";
import upload from "./locales/en/upload.json";
import fr from "./locales/fr/errors.json";

const skippedDirs = new Set(["node_modules", "testdata", "testkit", "build", ".git"]);

function readGo(dir: string): string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    const path = join(dir, entry.name);
    if (entry.isDirectory()) return skippedDirs.has(entry.name) ? [] : readGo(path);
    return /(?<!_test)\.go$/.test(path) ? [readFileSync(path, "utf8")] : [];
  });
}

const { SHOAL_UI = "" } = process.env;
const sources = readGo(join(SHOAL_UI, "../../..")).join("\n");
const server = sources.replace(/"\s*\+\n\s*"/g, ""); // a long string continues on the next line
const findAll = (pattern: RegExp, text = server) => [...text.matchAll(pattern)].map((match) => match[1] ?? "");

test("every server error code has an English and a French text", () => {
  const codes = findAll(
    /(?:\bCode: +|\bcode[A-Z]\w* += |\bCode[A-Z]\w* += (?="update_)|CodeErrorf\([^,]*, )"([a-z_]+)"/g,
    server.replace(/\bReason\{\s*Code:/g, ""), // a check's reasons have their texts in problems.json
  );
  codes.push(...findAll(/\bCode\w+ += "([a-z_]+)"/g, readFileSync(join(SHOAL_UI, "../../api/codes.go"), "utf8")));
  const keys = [...new Set(codes)].map((code) => `error.${code}`).sort();
  // Some pages load their own errors. locales.test.ts checks that French has the same keys.
  const pageWords = { ...updates, ...internet, ...publishing, ...capacity, ...hallcheck, ...pluginadmin };
  const updateKeys = Object.keys(pageWords).filter((key) => key.startsWith("error."));
  assert.deepEqual([...Object.keys(en), ...updateKeys].sort(), keys);
  assert.deepEqual([...Object.keys(fr), ...updateKeys].sort(), keys);
});

test("causes repeat the server's texts exactly", () => {
  const causes = Object.entries({ ...upload, ...federation })
    .filter(([key]) => key.startsWith("cause."))
    .map(([, text]) => text);
  for (const text of causes) assert.ok(server.includes(`"${text}"`), `the server no longer reports: ${text}`);
  const rejections = findAll(/badFileError\("([^"]+)"\)/g);
  assert.ok(rejections.length > 0);
  for (const text of rejections) assert.ok(causes.includes(text), `not translated: ${text}`);
});
