import assert from "node:assert/strict";
import { test } from "node:test";
import { type Change, merge } from "./merge.ts";

const [a, b, c] = [
  { id: "a", title: "Opening", minutes: 10 },
  { id: "b", title: "Keynote", minutes: 40 },
  { id: "c", title: "Closing", minutes: 5 },
];
const music = { name: "Music", days: [1], start: "00:00", end: "06:00" };
const news = { name: "News", days: [2], start: "12:00", end: "13:00" };
const jazz = { name: "Jazz", days: [3], start: "20:00", end: "22:00" };
const brief = ({ kind, entry, field }: Change) => [kind, entry, field].filter(Boolean).join(" ");

type Case = [name: string, base: unknown, mine: unknown, theirs: unknown, merged: unknown, ...conflicts: string[]];

const cases: Case[] = [
  ["different fields", { x: 1, y: 1 }, { x: 2, y: 1 }, { x: 1, y: 3 }, { x: 2, y: 3 }],
  ["the same change", { x: 1 }, { x: 2 }, { x: 2 }, { x: 2 }],
  ["the same field", { x: 1, y: 1 }, { x: 2, y: 1 }, { x: 3, y: 3 }, { x: 2, y: 3 }, "set x"],
  ["an omitted value is empty", {}, { on: false }, { on: true }, { on: true }],
  ["they clear a field", { on: true }, { on: true }, {}, { on: undefined }],
  ["both turn a setting on", null, { list: [a] }, { list: [b] }, { list: [a, b] }],
  ["a setting with only empty values is turned on", null, { on: false }, null, { on: false }],
  ["they turn it off", { x: 1 }, { x: 1 }, null, null],
  ["they turn off what I edit", { x: 1 }, { x: 2 }, null, { x: 2 }, "removed"],
  ["I turn off what they edit", { list: [a] }, null, { list: [a, b] }, null, "added Keynote"],
  ["both add", [a], [a, b], [a, c], [a, b, c]],
  ["both remove", [a, b, c], [a, b], [b, c], [b]],
  ["both remove the same", [a, b], [a], [a], [a]],
  [
    "different fields of an entry",
    [a],
    [{ ...a, title: "Hi" }],
    [{ ...a, minutes: 1 }],
    [{ ...a, title: "Hi", minutes: 1 }],
  ],
  ["I remove what they edit", [a, b], [b], [{ ...a, minutes: 1 }, b], [b], "set Opening minutes"],
  ["they remove what I edit", [a], [{ ...a, minutes: 1 }], [], [{ ...a, minutes: 1 }], "removed Opening"],
  ["sets", [1, 2], [1, 2, 3], [2, 4], [2, 3, 4]],
  [
    "entries without IDs",
    [music, news],
    [music, { ...news, name: "Noon", end: "14:00" }],
    [{ ...news, days: [5] }, jazz],
    [{ ...news, name: "Noon", end: "14:00", days: [5] }, jazz],
  ],
  [
    "they rename what I move",
    [news],
    [{ ...news, end: "14:00" }],
    [{ ...news, name: "Noon" }],
    [{ ...news, name: "Noon", end: "14:00" }],
  ],
  [
    "they replace what I edit",
    [news],
    [{ ...news, end: "14:00" }],
    [jazz],
    [{ ...news, end: "14:00" }, jazz],
    "removed News",
  ],
];

for (const [name, base, mine, theirs, merged, ...conflicts] of cases) {
  test(name, () => {
    const result = merge(base, mine, theirs);
    assert.deepEqual(result.value, merged);
    assert.deepEqual(result.conflicts.map(brief), conflicts);
  });
}

test("a new secret conflicts with any change of its entry, and with a change that replies do not show", () => {
  const target = { id: "a", url: "rtmp://a" };
  const conflictsWith = (theirs: object[], mayHaveChanged = false) =>
    merge<object[]>([target], [{ ...target, key: "new" }], theirs, { names: ["key"], mayHaveChanged }).conflicts;
  assert.deepEqual(conflictsWith([{ ...target, url: "rtmp://b" }]).map(brief), ["secret rtmp://a key"]);
  assert.deepEqual(conflictsWith([target], true).map(brief), ["secret rtmp://a key"]);
  assert.deepEqual(conflictsWith([target, { id: "b", url: "rtmp://b" }]), []);
});
