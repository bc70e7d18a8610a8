import assert from "node:assert/strict";
import { test } from "node:test";
import { CatchUp } from "./catchup.ts";
import { Lateness } from "./lateness.ts";

// A stream runs at the speed of its encoder's sound card, and a player at the speed of its own.
for (const ppm of [1000, -1000]) {
  test(`the distance from the live edge stays for six hours at ${ppm} ppm`, () => {
    const target = 0.5;
    const step = 0.2;
    const lateness = new Lateness();
    const catchUp = new CatchUp();
    let playhead = -target;
    let worst = 0;
    for (let now = 0; now < 6 * 3600; now += step) {
      const edge = now * (1 + ppm / 1e6);
      lateness.arrived(edge, now);
      const buffer = edge - playhead;
      const { rate, jump } = catchUp.next({ now, delay: now + lateness.lead - playhead, buffer, target });
      assert.equal(jump, 0);
      worst = Math.max(worst, Math.abs(buffer - target));
      playhead += rate * step;
    }
    assert.ok(worst < 0.07, `the distance was ${worst} s from its target`);
  });
}
