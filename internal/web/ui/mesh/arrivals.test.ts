import assert from "node:assert/strict";
import { test } from "node:test";
import { Arrivals } from "./arrivals.ts";

for (const [name, times, want] of [
  ["a slow link", [0, 200, 700, 1200, 1700], 600_000],
  ["a slow link and one short part", [0, 700, 750, 1500], 600_000],
  ["uneven delays among peers", [0, 300, 600, 620], undefined],
  ["a link that has recovered", [0, 500, 1000, 1050, 1100], undefined],
  ["an encoder that pauses", [0, 200, 2200, 2400], undefined],
  ["a peer that has left", [0, 200, 400, 1400], undefined],
] as const) {
  test(`the shortfall with ${name}`, () => {
    const arrivals = new Arrivals();
    for (const time of times) arrivals.add(time, 37_500);
    assert.equal(arrivals.shortfall(200), want);
  });
}
