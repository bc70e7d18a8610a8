import assert from "node:assert/strict";
import { test } from "node:test";
import { CatchUp } from "./catchup.ts";
import { Lateness } from "./lateness.ts";
import { latencyMode, Margin } from "./margin.ts";

const chunk = 0.1;
const holdBack = 0.27;
/** A browser stalls with less than this buffered. */
const reserve = 0.1;

/** Returns when a chunk that was sent at a time would arrive if none were ahead of it. */
type Link = (sent: number) => number;

function seeded(seed: number): () => number {
  let state = seed * 7919;
  return () => {
    state = (state * 48271) % 2147483647;
    return state / 2147483647;
  };
}

function pausing(random: () => number): Link {
  let [from, until] = [0, 0];
  return (sent) => {
    if (sent > until) {
      from += 4 + 4 * random();
      until = from + 0.3 + 0.5 * random();
    }
    return 0.005 + (sent >= from ? until : sent);
  };
}

/** A chunk of 3 Mbit/s has 28 packets. Noticing and repairing a loss takes one to two round trips. */
function lossy(random: () => number, roundTrip: number, loss: number): Link {
  const repair = (): number => (random() < loss ? roundTrip * (1 + random()) + repair() : 0);
  return (sent) => sent + roundTrip / 2 + Math.max(...Array.from({ length: 28 }, repair));
}

/** Plays for three minutes, and returns the time frozen and the median latency after the first minute. */
function play(link: Link, margin = new Margin()) {
  const [lateness, catchUp, step] = [new Lateness(), new CatchUp(), 0.02];
  const latencies: number[] = [];
  let [end, due, rate, stall, frozen] = [0, link(chunk), 1, 0, 0];
  let playhead = -holdBack - margin.seconds;
  for (let i = 0; i < 180 / step; i++) {
    const now = i * step;
    for (; due <= now; due = link(end + chunk)) {
      end += chunk;
      margin.late(lateness.arrived(end, now) - chunk);
    }
    if (end - playhead < reserve) {
      stall += step;
      continue;
    }
    if (stall > 0) margin.stalled(stall);
    if (stall > 0.25) frozen += stall;
    stall = 0;
    playhead += rate * step;
    if (i % 10 > 0 || end === 0) continue;
    margin.played(10 * step);
    const delay = now + lateness.lead - playhead;
    const next = catchUp.next({ now, delay, buffer: end - playhead, target: holdBack + margin.seconds });
    [rate, playhead] = [next.rate, playhead + next.jump];
    if (now > 60) latencies.push(now - playhead);
  }
  return { frozen, latency: latencies.sort((a, b) => a - b)[latencies.length >> 1] ?? Infinity };
}

const links: [string, (random: () => number) => Link, number][] = [
  ["clean", (random) => (sent) => sent + 0.03 * random(), 0.35],
  ["Wi-Fi", pausing, 1.2],
  ["mobile", (random) => lossy(random, 0.08, 0.01), 1.2],
  ["distant", (random) => lossy(random, 0.2, 0.003), 1.2],
];
for (const [name, link, limit] of links) {
  test(`a ${name} link plays without freezes, within ${limit} s`, () => {
    for (let seed = 1; seed <= 8; seed++) {
      const result = play(link(seeded(seed)));
      assert.ok(result.frozen === 0 && result.latency <= limit, `seed ${seed}: ${JSON.stringify(result)}`);
    }
  });
}

test("the organizer trades delay against freezes", () => {
  const rarePauses: Link = (sent) => (sent % 50 > 48 ? 50 * Math.ceil(sent / 50) : sent);
  const run = (mode: number) => play(rarePauses, Object.assign(new Margin(), { mode }));
  const [lowest, automatic, smoothest] = [
    run(latencyMode.lowest),
    run(latencyMode.automatic),
    run(latencyMode.smoothest),
  ];
  assert.ok(lowest.latency < 0.4 && automatic.latency < smoothest.latency && smoothest.latency < 3);
  assert.ok(lowest.frozen > automatic.frozen && automatic.frozen > 0 && smoothest.frozen === 0);
});

test("the next visit starts with what was learned", () => {
  const [steady, unsteady] = [new Margin(), new Margin(0)];
  assert.equal(steady.learned, undefined);
  play((sent) => sent, steady);
  assert.ok(play(pausing(seeded(1)), unsteady).frozen < 0.9);
  assert.equal(new Margin(steady.learned).seconds, 0);
  assert.ok(new Margin(unsteady.learned).seconds >= 0.75);
});

test("a backlog, a paused encoder and an outage are not lateness", () => {
  const cases: Link[] = [
    (t) => Math.max(t, 3 + t / 4),
    (t) => (t > 10 ? t + 2 : t),
    (t) => (t > 10 ? Math.max(t, 15) : t),
  ];
  for (const link of cases) {
    const lateness = new Lateness();
    for (let t = 0; t < 30; t += chunk) assert.ok(lateness.arrived(t, link(t)) < 1.1 * chunk, `${link} at ${t}`);
  }
});

test("a stall adds to the margin unless late media or an outage explains it", () => {
  const margin = new Margin(0);
  margin.stalled(15);
  margin.stalled(0.3);
  assert.equal(margin.seconds, 0.15);
  margin.late(1);
  margin.stalled(0.8);
  assert.equal(margin.seconds, 1);
});
