import assert from "node:assert/strict";
import { test } from "node:test";
import { excerpt, search } from "./search.ts";

const venue = { url: "venue", title: "Stream an event", text: "Count the guests. Measure the Wi-Fi.", guide: true };
const sections = [
  { url: "design", title: "Wi-Fi", text: "Wi-Fi and Wi-Fi drivers.", guide: false },
  venue,
  { url: "appliance", title: "Wi-Fi", text: "Enter a password.", guide: true },
];
const urls = (query: string) => search(sections, query).map((section) => section.url);

test("titles come before texts, and guides before design notes", () => {
  assert.deepEqual(urls("WIFI"), ["appliance", "venue", "design"]);
});

test("a title with the whole query comes first", () => {
  const card = { url: "card", title: "Notes on sound cards", text: "No, no sound. Sound is not a note.", guide: true };
  const silence = { url: "silence", title: "Troubleshooting: No sound", text: "Unmute the mixer.", guide: true };
  assert.equal(search([card, silence], "no sound")[0], silence);
});

test("every word must match, and punctuation is ignored", () => {
  assert.deepEqual(urls("“wi-fi” (guest?"), ["venue"]);
  assert.deepEqual(urls("wifi camera"), []);
  assert.deepEqual(urls(".*"), []);
});

test("an excerpt starts at the matching sentence", () => {
  assert.equal(excerpt(venue, "wifi"), "Measure the Wi-Fi.");
});
