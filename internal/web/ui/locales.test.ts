import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const ui = process.env["SHOAL_UI"] ?? "";
const areas = readdirSync(join(ui, "locales/en")).sort();
const read = (lang: string, area: string) => JSON.parse(readFileSync(join(ui, "locales", lang, area), "utf8")) as Record<string, string>;
const all = (lang: string) => Object.assign({}, ...areas.map((a) => read(lang, a))) as Record<string, string>;
const en = all("en");
const fr = all("fr");
const keys = Object.keys(en);

test("both languages have the same areas and keys, in the same order", () => {
  assert.ok(areas.length > 0, "SHOAL_UI names the folder of the source");
  assert.deepEqual(readdirSync(join(ui, "locales/fr")).sort(), areas);
  for (const a of areas) assert.deepEqual(Object.keys(read("fr", a)), Object.keys(read("en", a)), a);
});

// Other languages may lag behind English, which fills their gaps.
const others = readdirSync(join(ui, "locales")).filter((name) => !name.includes(".") && name !== "en" && name !== "fr");
for (const lang of others) {
  test(`${lang} translates only existing texts and keeps their placeholders`, () => {
    const placeholders = (s: string) => (s.match(/\{\w+\}/g) ?? []).sort();
    assert.ok(readdirSync(join(ui, "locales")).includes(`${lang}.json`), `locales/${lang}.json is missing`);
    for (const area of readdirSync(join(ui, "locales", lang))) {
      const source = read("en", area);
      for (const [key, text] of Object.entries(read(lang, area))) {
        assert.ok(Object.hasOwn(source, key), `${area}: ${key} is not in English`);
        assert.notEqual(text.trim(), "", key);
        assert.deepEqual(placeholders(text), placeholders(source[key] ?? "").filter((p) => p !== "{detail}"), key);
      }
    }
  });
}

test("no key is in two areas", () => {
  assert.equal(areas.flatMap((a) => Object.keys(read("en", a))).length, keys.length);
});

test("no text is empty, and both fill in the same values", () => {
  const holes = (s: string) => [...s.matchAll(/\{(\w+)\}/g)].map((m) => m[1]).sort();
  for (const k of keys) {
    assert.notEqual(en[k]!.trim(), "", k);
    assert.notEqual(fr[k]!.trim(), "", k);
    // {detail} is the server's English message, which translations must leave out.
    assert.deepEqual(holes(fr[k]!), holes(en[k]!).filter((h) => h !== "detail"), k);
  }
});

test("what is counted comes in two", () => {
  for (const k of keys) {
    if (k.endsWith(".one")) assert.ok(keys.includes(k.replace(/one$/, "other")), k);
    if (k.endsWith(".other")) assert.ok(keys.includes(k.replace(/other$/, "one")), k);
  }
});

test("French keeps its spaces before double signs unbreakable", () => {
  for (const k of keys) assert.doesNotMatch(fr[k]!, / [:;?!»]|« /, `${k}: use U+00A0 or U+202F`);
});

const files = readdirSync(ui, { recursive: true, encoding: "utf8" }).filter((f) => /\.(ts|html)$|sections\.json$/.test(f) && !f.includes(".test."));
const source = files.map((f) => readFileSync(join(ui, f), "utf8")).join("\n");

test("every text is used", () => {
  // Keys are also put together: `state.${state}`, `finding.${name}.title`, count(node, "viewers", n).
  const starts = [...source.matchAll(/`([a-z0-9.]+\.)\$\{/g)].map((m) => m[1]!);
  starts.push("email."); // the node writes the emails
  starts.push("cause."); // looked up by their English text; see errors.test.ts
  for (const k of keys) {
    const counted = k.match(/^(.*)\.(one|other)$/)?.[1];
    const used = source.includes(`"${k}"`) || starts.some((s) => k.startsWith(s)) || (counted !== undefined && source.includes(`"${counted}"`));
    assert.ok(used, `${k} is not used`);
  }
});

test("no text stands in the source", () => {
  for (const f of files.filter((f) => f.endsWith(".html"))) {
    const html: string = readFileSync(join(ui, f), "utf8").replace(/<!--.*?-->/gs, "");
    for (const [, text = ""] of html.matchAll(/>([^<>]*[A-Za-zÀ-ÿ][^<>]*)</g)) {
      assert.fail(`${f} holds the words “${text.trim()}”: put them into locales`);
    }
  }
});

test("the studio's tile names the uplink budget, because another limit may apply", () => {
  for (const lang of ["en", "de", "es", "fr", "it", "pt"]) {
    const room = read(lang, "room.json");
    const budget = room["room.limits.uplink"]?.replace(/\s*:.*/, "").toLowerCase();
    assert.ok(budget && room["room.uplink.unlimited"]?.toLowerCase().includes(budget), lang);
  }
});
