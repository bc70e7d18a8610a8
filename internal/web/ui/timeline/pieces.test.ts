import assert from "node:assert/strict";
import { test } from "node:test";
import { daysOf, periodOfDay, positionOf, recordedIn, timeOf } from "./periods.ts";
import { changesOf, join, moveCut, overlay, type Piece, pointToward, split } from "./pieces.ts";

const piece = (start: number, end: number, talk = ""): Piece => ({ start, end, talk });
const stored = [piece(0, 100, "a"), piece(100, 200), piece(300, 400, "b")];

test("a proposal leaves the rest of a part, and the other parts", () => {
  const proposed = [piece(120, 150, "c"), piece(150, 180, "d")];
  assert.deepEqual(overlay(stored, proposed), [stored[0], piece(100, 120), ...proposed, piece(180, 200), stored[2]]);
});

test("only the pieces beside a moved cut are sent", () => {
  assert.deepEqual(changesOf(moveCut(stored, 1, 90), stored), [piece(0, 90, "a"), piece(90, 200)]);
});

test("joining the halves of a split changes nothing", () => {
  assert.deepEqual(changesOf(join(split(stored, 0, 40), 1, "a"), stored), []);
});

test("splitting a joined part gives its halves their former talks", () => {
  const former = [piece(0, 50), piece(50, 200, "a")];
  assert.deepEqual(split([piece(0, 200, "a")], 0, 52, former), [piece(0, 52), piece(52, 200, "a")]);
  assert.deepEqual(split([piece(0, 200, "a")], 0, 150, former), [piece(0, 150, "a"), piece(150, 200)]);
});

test("a step reaches the next point, also across a gap", () => {
  const points = [0, 2000, 4000, 900_000];
  assert.equal(pointToward(points, 2000, 2001), 4000);
  assert.equal(pointToward(points, 4000, 64_000), 900_000);
  assert.equal(pointToward(points, 4000, -56_000), 0);
  assert.equal(pointToward(points, 0, -1), undefined);
});

test("positions in the media leave out the gaps", () => {
  const span = (start: number, end: number, offset: number) => ({
    start: new Date(start).toISOString(),
    end: new Date(end).toISOString(),
    offset,
  });
  const part = { spans: [span(1000, 3000, 0), span(8000, 9000, 2000)] };
  assert.deepEqual(
    [0, 1500, 5000, 8500, 20_000].map((time) => positionOf(part, time)),
    [0, 500, 2000, 2500, 3000],
  );
  assert.deepEqual([timeOf(part, 500), timeOf(part, 2000)], [1500, 8000]);
  assert.equal(recordedIn([part], { start: 2000, end: 8500 }), 1500);
});

test("a recording over midnight is on both days", () => {
  const midnight = periodOfDay("2030-03-31").start;
  assert.deepEqual(daysOf([{ start: midnight - 1, end: midnight + 1 }]), ["2030-03-30", "2030-03-31"]);
  assert.deepEqual(daysOf([periodOfDay("2030-03-31")]), ["2030-03-31"]);
});
