import assert from "node:assert/strict";
import { test } from "node:test";
import { type Line, Rows } from "./rows.ts";

function screen(...lines: [at: number, text: string][]): (now: number) => string {
  const rows = new Rows();
  for (const [at, text] of lines) rows.add({ id: "", at, text, language: "en" });
  return (now) => rows.text((line) => now - line.at);
}

test("words join a row as they become due, and expire", () => {
  const at = screen([0, "Good"], [300, "morning"], [600, "!"]);
  assert.deepEqual([-1, 0, 300, 600, 6000].map(at), ["", "Good", "Good morning", "Good morning!", ""]);
});

test("rows roll up, but not before they can be read", () => {
  const at = screen([0, "one\n"], [0, "two\n"], [0, "three\n"]);
  assert.deepEqual([0, 2000].map(at), ["one\ntwo\nthree", "two\nthree"]);
});

test("empty text clears the screen", () => {
  const at = screen([0, "one"], [1000, ""], [2000, "two"]);
  assert.deepEqual([500, 1500, 2000].map(at), ["one", "", "two"]);
});

test("corrections replace and remove earlier words", () => {
  const rows = new Rows();
  const add = (id: string, text: string, corrections: Line["corrections"] = []) => {
    rows.add({ id, at: 0, text, corrections, language: "en" });
    return rows.text(() => 0);
  };
  add("1", "good mourning");
  assert.equal(add("2", "morning uh", [{ id: "1", text: "good" }]), "good morning uh");
  assert.equal(add("3", " ", [{ id: "2", text: "morning" }]), "good morning");
  assert.equal(add("4", "evening", [{ id: "2", text: "" }]), "good evening");
  assert.equal(add("5", "all", [{ id: "unknown", text: "x" }]), "good evening all");
});
