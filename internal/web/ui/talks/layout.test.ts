import assert from "node:assert/strict";
import { test } from "node:test";
import { gridLines, locate, withoutOverlaps } from "./layout.ts";

const slot = (column: number, start: number, end: number) => ({ column, start, end });

test("every talk has its own place, even if it overlaps another or has no length", () => {
  const placed = withoutOverlaps([slot(0, 30, 30), slot(1, 0, 60), slot(0, 0, 40), slot(0, 0, 40)]);
  assert.deepEqual(placed, [slot(0, 0, 1), slot(0, 1, 30), slot(1, 0, 60), slot(0, 30, 31)]);
  assert.deepEqual(gridLines(placed), [0, 1, 30, 31, 60]);
});

test("the line for now appears only between the first start and the last end", () => {
  const found = [9, 10, 30, 60].map((time) => locate([10, 20, 60], time));
  assert.deepEqual(found, [undefined, { row: 0, fraction: 0 }, { row: 1, fraction: 0.25 }, undefined]);
});
