import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import terms from "./terms.json";

const { SHOAL_UI = "" } = process.env;

function readTexts(language: string): [string, string][] {
  const folder = join(SHOAL_UI, "locales", language);
  return readdirSync(folder).flatMap((file) =>
    Object.entries<string>(JSON.parse(readFileSync(join(folder, file), "utf8"))),
  );
}

for (const [language, synonyms] of Object.entries(terms)) {
  test(`${language} has one word for each thing`, () => {
    const texts = readTexts(language);
    const mistakes = Object.entries(synonyms).flatMap(([term, others]) => {
      // A word after a brace is a placeholder.
      const pattern = new RegExp(`(?<![\\p{L}{])(${others})(?!\\p{L})`, "iu");
      return texts.filter(([, text]) => pattern.test(text)).map(([key]) => `${key}: write “${term}”`);
    });
    assert.deepEqual(mistakes, []);
  });
}
