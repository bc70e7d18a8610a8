import assert from "node:assert/strict";
import { test } from "node:test";
import { Ladder } from "./ladder.ts";

const rates = [200e3, 700e3, 5000e3];

/** Plays parts of 0.2 s over a link, and returns each switch as [time, index]. */
function play(start: number, seconds: number, link: (now: number, level: number) => number): number[][] {
  const ladder = new Ladder();
  const switches: number[][] = [];
  let level = start;
  for (let part = 0; part < seconds * 5; part++) {
    const [now, bits] = [part / 5, (rates[level] ?? 0) / 5];
    ladder.loaded(bits / 8, bits / link(now, level), 0.2, now);
    const next = ladder.next(rates, level, now);
    if (next !== level) switches.push([Math.round(now), next]);
    level = next;
  }
  return switches;
}

test("a slow link moves straight to what fits, and stays there", () => {
  assert.deepEqual(
    play(2, 60, () => 400e3),
    [[0, 0]],
  );
});

test("a fast link climbs even a step of seven times the bit rate", () => {
  assert.deepEqual(
    play(0, 20, () => 20e6).map(([, level]) => level),
    [1, 2],
  );
});

test("a rendition that keeps failing is tried less and less often", () => {
  // Small parts arrive in one burst, which overstates the throughput.
  const tries = play(2, 100, (_, level) => (level === 2 ? 1e6 : Infinity)).filter(([, level]) => level === 2);
  assert.deepEqual(
    tries.map(([at]) => Math.floor((at ?? 0) / 10)),
    [1, 3, 7],
  );
});

test("a stall moves down one step, unless a switch has just caused it", () => {
  const ladder = new Ladder();
  ladder.stalled(0);
  assert.equal(ladder.next(rates, 2, 0), 1);
  ladder.stalled(1);
  assert.equal(ladder.next(rates, 1, 1), 1);
  ladder.stalled(5);
  assert.equal(ladder.next(rates, 1, 5), 0);
});

test("a stall after a slow part moves straight to what fits", () => {
  const ladder = new Ladder();
  for (let part = 0; part < 15; part++) ladder.loaded(125_000, 0.01, 0.2, part / 5);
  ladder.loaded(125_000, 2, 0.2, 3.5);
  ladder.stalled(3.5);
  assert.equal(ladder.next(rates, 2, 3.5), 0);
});
