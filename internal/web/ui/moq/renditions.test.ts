import assert from "node:assert/strict";
import { test } from "node:test";
import { parseCatalog, type Track } from "./catalog.ts";
import { Renditions } from "./renditions.ts";
import type { Receiver } from "./subscriber.ts";

const fps = 20;
const groupFrames = 40;
const rates: Record<string, number> = { main: 2e6, mid: 8e5, low: 3e5 };

/** A server behind a link. It sends in order, so a new track waits for the old one's backlog. */
function stream(wish = { height: 0, weak: false }) {
  const entry = (codedHeight: number, name: string) => {
    return { codec: name, container: { init: "" }, codedHeight, bitrate: rates[name], jitter: 100 };
  };
  const video = {
    main: "main",
    renditions: { low: entry(240, "low"), main: entry(720, "main"), mid: entry(360, "mid") },
  };
  const [section] = parseCatalog(new TextEncoder().encode(JSON.stringify({ video })), () => true);
  assert.ok(section);
  const link = { rate: 1e8, alternatesLag: 0 };
  const changes: string[] = [];
  const times: number[] = [];
  const backlog: { bits: number; index: number; to: Receiver }[] = [];
  let active: { name: string; to: Receiver; next: number } | undefined;
  let tick = 0;
  const newest = (name: string) => Math.max(0, tick - (name === "main" ? 0 : link.alternatesLag * fps));
  const subscribe = (name: string, to: Receiver) => {
    active = { name, to, next: newest(name) - (newest(name) % groupFrames) };
    return () => undefined;
  };
  const renditions = new Renditions(
    { subscribe },
    section,
    wish,
    { change: ({ name }, time) => changes.push(`${name} ${time}`), add: ({ time }) => times.push(time * fps) },
    () => tick / fps,
  );
  const step = () => {
    for (; active && active.next <= newest(active.name); active.next++) {
      backlog.push({ bits: (rates[active.name] ?? 0) / fps, index: active.next, to: active.to });
    }
    for (let bits = link.rate / fps, [head] = backlog; head && bits > 0; [head] = backlog) {
      const sent = Math.min(bits, head.bits);
      [bits, head.bits] = [bits - sent, head.bits - sent];
      if (head.bits === 0) backlog.shift();
      if (head.to !== active?.to) continue;
      head.to.received?.(sent / 8);
      const frame = { data: new Uint8Array(), time: head.index / fps, startsGroup: head.index % groupFrames === 0 };
      if (head.bits === 0 && head.to === active?.to) head.to.frame(frame);
    }
  };
  const run = (seconds: number) => {
    for (const end = tick + seconds * fps; tick < end; tick++) {
      step();
      if (tick % 5 === 0) renditions.check();
    }
  };
  const withhold = (...names: string[]) => {
    const mark = (track: Track) => ({ ...track, withheld: names.includes(track.name) });
    renditions.update({ ...section, main: mark(section.main), tracks: section.tracks.map(mark) });
  };
  return { renditions, withhold, link, changes, times, run, end: () => active?.to.ended?.() };
}

test("a chosen quality starts at the next keyframe, with no frame lost or repeated", () => {
  const { renditions, link, changes, times, run } = stream();
  link.alternatesLag = 1;
  run(5);
  assert.deepEqual(renditions.heights, [240, 360, 720]);
  renditions.choose(240);
  run(4);
  renditions.choose(720);
  run(4);
  assert.deepEqual(changes, ["main 0", "low 6", "main 8"]);
  assert.ok(times.every((time, i) => Math.round(time) === i));
});

test("a slow link causes one step down, and a later trial", () => {
  const { link, changes, times, run } = stream();
  run(10.5);
  link.rate = 6e5;
  run(2.5);
  assert.deepEqual(changes, ["main 0", "low 10"]);
  assert.ok((times.at(-1) ?? 0) > 10.8 * fps, "the new track has passed the playhead within 2 s of the stall");
  run(25);
  assert.equal(changes.length, 2);
  link.rate = 1e8;
  run(15);
  assert.match(changes.slice(2).join(), /^mid \d+,main \d+$/);
});

test("an outage does not lower the quality", () => {
  const { link, changes, run } = stream();
  run(5);
  link.rate = 0;
  run(1.5);
  link.rate = 5e6;
  run(5);
  assert.deepEqual(changes, ["main 0"]);
});

test("a link that is only a little too slow causes a step down too", () => {
  const { link, changes, run } = stream();
  run(5);
  link.rate = 1.8e6;
  run(6);
  assert.match(changes.join(), /^main 0,mid \d+$/);
});

test("a weak connection starts low, and the main track replaces one that ends", () => {
  const { changes, run, end } = stream({ height: 0, weak: true });
  run(3);
  end();
  run(1);
  assert.deepEqual(changes, ["low 0", "main 2"]);
});

test("a withheld track is replaced, and returns without the usual wait", () => {
  const { renditions, changes, run, withhold } = stream();
  run(3);
  withhold("main", "mid");
  run(40);
  withhold("main", "mid", "low");
  assert.ok(renditions.withheld);
  withhold();
  run(2);
  assert.deepEqual(changes, ["main 0", "low 2", "main 44"]);
});

for (const { name, rate, congested } of [
  { name: "silence after late video counts as a congested link", rate: 6e5, congested: true },
  { name: "silence after punctual video is only a pause", rate: 1e8, congested: false },
]) {
  test(name, () => {
    const { renditions, link, changes, run } = stream();
    run(5);
    link.rate = rate;
    run(0.25);
    assert.equal(renditions.congested(0.02), false);
    link.rate = 0;
    run(0.25);
    assert.equal(renditions.congested(0.02), congested);
    assert.equal(renditions.congested(0.2), false, "a retransmission takes as long");
    assert.deepEqual(changes, ["main 0"]);
    renditions.check(0);
    assert.equal(renditions.congested(0.02), false, "the new track has no late frame");
  });
}
