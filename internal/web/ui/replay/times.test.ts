import assert from "node:assert/strict";
import { test } from "node:test";
import { inward, nearest, parseTime } from "./times.ts";

test("parseTime", () => {
  const cases = {
    "90": 90_000,
    " 1:30 ": 90_000,
    "1:02:03": 3_723_000,
    "0:01,5": 1500,
    "": undefined,
    "1:75": undefined,
    "-3": undefined,
    "1:2:3:4": undefined,
  };
  for (const [text, want] of Object.entries(cases)) assert.equal(parseTime(text), want, text);
});

test("nearest", () => {
  assert.deepEqual(
    [-5, 900, 1100, 9000].map((time) => nearest([0, 2000, 4000], time)),
    [0, 0, 1, 2],
  );
});

test("inward keeps nothing beyond the time", () => {
  const points = [0, 2000, 4000, 6000];
  assert.equal(inward(points, 3900, "end"), 2000);
  assert.equal(inward(points, 2100, "start"), 4000);
  assert.equal(inward(points, 3998, "end"), 4000, "the player shows the last frame");
  assert.equal(inward(points, 2002, "start"), 2000, "the player shows the first frame");
  assert.equal(inward(points, 7000, "start"), 6000);
});
