import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { M3U8Parser, PlaylistLevelType } from "hls.js";
import { Playlist } from "./playlist.ts";
import { Scheduler } from "./scheduler.ts";
import { mayUpload } from "./sharing.ts";
import { applyPatch, type Bytes, encodeFrame, hash, kinds, parseFrame, split } from "./wire.ts";

const { SHOAL_UI, TEST_SEED = "1" } = process.env;
const vectors = (name: string) => readFileSync(`${SHOAL_UI}/../../../relay/mesh/testdata/${name}`, "utf8");
const fromHex = (hex: string) => new Uint8Array(Buffer.from(hex, "hex"));
const content = (seq: number) => new Uint8Array(20_000).map((_, i) => (i + seq) % 251);

test("wire vectors", () => {
  const { frames, malformed, hashes, patches } = JSON.parse(vectors("wire.json"));
  for (const { hex, payload, ...frame } of frames) {
    if (payload) frame.payload = new Uint8Array(Buffer.from(payload, "base64"));
    assert.deepEqual(parseFrame(fromHex(hex)), frame);
    assert.deepEqual(encodeFrame(frame), fromHex(hex));
  }
  for (const hex of malformed) assert.equal(parseFrame(fromHex(hex)), undefined, hex);
  for (const [text, want] of Object.entries(hashes)) assert.equal(hash(new TextEncoder().encode(text)), want);
  for (const { old, patch, lines } of patches) assert.deepEqual(applyPatch(old, patch), lines);
});

/** Returns a scheduler that logs its actions in the notation of scheduler.txt. */
function recorded(log: string[]): Scheduler {
  const scheduler = new Scheduler({
    connect: (peer) => log.push(`connect ${peer}`),
    disconnect: (peer) => log.push(`disconnect ${peer}`),
    fetch: (part) => log.push(`fetch ${part.seq}`),
    deliver: (part, data, from) => {
      assert.equal(hash(data), part.hash);
      log.push(`deliver ${from} ${part.seq}`);
    },
    send: (peer, bytes) => {
      const frame = parseFrame(bytes);
      assert.ok(frame);
      if (frame.kind !== kinds.data || frame.index === 0)
        log.push(`${Object.keys(kinds)[frame.kind - 1]} ${peer} ${frame.seq}`);
    },
    request: (r) => {
      if ("report" in r) log.push(`report ${r.report.slots} ${r.report.received}`);
      if ("drop" in r) log.push(`drop ${r.drop.peer} ${r.drop.reason}`);
    },
  });
  scheduler.allowUpload(true);
  return scheduler;
}

function apply(s: Scheduler, input: string): void {
  const [time, event = "", first = "", second] = input.split(" ");
  const [now, a, b] = [Number(time), Number(first), Number(second)];
  const receive = (...frames: Bytes[]) => {
    for (const frame of frames) s.receive(now, a, frame);
  };
  const run = {
    route: () => s.setRoute(now, Array(3).fill(JSON.parse(first))),
    routes: () => s.setRoute(now, JSON.parse(first)),
    open: () => s.opened(a),
    close: () => s.closed(a),
    await: () => s.awaitParents(),
    audio: () => s.expectAudio(),
    metered: () => s.allowUpload(false),
    announce: () => s.announce(now, { seq: a, name: "", hash: hash(content(a)) }),
    fetched: () => s.fetched(now, a, content(a)),
    misfetched: () => s.fetched(now, a, content(a + 1)),
    hurry: () => s.hurry(a),
    tick: () => s.tick(now),
    data: () => receive(...split(b, content(b)).reverse()),
    corrupt: () => receive(...split(b, content(b + 1))),
    huge: () => receive(...split(b, new Uint8Array(2 << 20)).slice(0, 1)),
    ack: () => receive(encodeFrame({ kind: kinds.ack, seq: b })),
    pull: () => receive(encodeFrame({ kind: kinds.pull, seq: b })),
    miss: () => receive(encodeFrame({ kind: kinds.miss, seq: b })),
    flood: () => receive(...Array(300).fill(encodeFrame({ kind: kinds.pull, seq: b }))),
    junk: () => receive(new Uint8Array(1)),
  }[event];
  assert.ok(run, input);
  run();
}

for (const scenario of vectors("scheduler.txt").trim().split("\n\n").slice(1)) {
  const [name, ...steps] = scenario.split("\n");
  test(name, () => {
    const log: string[] = [];
    const scheduler = recorded(log);
    for (const step of steps) {
      const [input = "", want = ""] = step.split(" => ");
      apply(scheduler, input);
      assert.equal(log.splice(0).join(", "), want, step);
    }
  });
}

test("none of 10,000 corrupted parts is played or forwarded", () => {
  const log: string[] = [];
  const s = recorded(log);
  const good = content(0).slice(0, 1250);
  const part = { name: "", hash: hash(good) };
  for (let seq = 0; seq < 10_000; seq++) {
    const liar = seq + 2;
    s.setRoute(0, Array(3).fill({ parent: liar, depth: 1, children: [1] }));
    s.opened(1);
    s.opened(liar);
    log.length = 0;
    const bad = good.map((byte, i) => (i === seq >> 3 ? byte ^ (1 << (seq & 7)) : byte));
    if (seq % 2 === 0) s.announce(0, { ...part, seq });
    for (const frame of split(seq, bad)) s.receive(0, liar, frame);
    if (seq % 2 === 1) s.announce(0, { ...part, seq });
    assert.deepEqual(log, [`ack ${liar} ${seq}`, `drop ${liar} corrupt`, `disconnect ${liar}`]);
  }
});

test("fuzzed frames are parsed exactly or get the neighbor dropped", () => {
  let state = Number(BigInt(TEST_SEED) % 2147483646n) + 1;
  const random = (n: number) => {
    state = (state * 48271) % 2147483647;
    return state % n;
  };
  const part = content(0);
  const announced = { seq: 0, name: "", hash: hash(part) };
  const valid = [
    ...split(0, part),
    ...[kinds.ack, kinds.pull, kinds.miss].map((kind) => encodeFrame({ kind, seq: 0 })),
  ];
  const outcomes = new Set<string>();
  for (let round = 0; round < 2000; round++) {
    const log: string[] = [];
    const s = recorded(log); // it checks the hash of whatever is delivered
    s.setRoute(0, Array(3).fill({ parent: 1, depth: 1 }));
    s.opened(1);
    s.announce(0, announced);
    for (let i = 0; i < 4; i++) {
      let bytes = Uint8Array.from(valid[random(valid.length)] ?? []);
      if (random(2) === 0) bytes[random(Math.min(12, bytes.length))] = random(256);
      if (random(8) === 0) bytes = bytes.subarray(0, random(bytes.length));
      const frame = parseFrame(bytes);
      s.receive(0, 1, bytes);
      if (frame) assert.ok(Buffer.from(bytes).equals(encodeFrame(frame)), `round ${round}`);
      else assert.ok(log.includes("disconnect 1"), `round ${round}`);
    }
    for (const action of log) outcomes.add(action);
  }
  for (const want of ["deliver 1 0", "drop 1 corrupt", "drop 1 malformed"]) assert.ok(outcomes.has(want), want);
});

test("the playlist blocks until it lists the requested part", () => {
  const playlist = new Playlist();
  assert.ok(!playlist.fresh(0));
  playlist.update(0, ['#EXT-X-PART:URI="main-7.2.node-a-12.2.mp4"', '#EXT-X-PART:URI="main-7.2.node-a-12.3.mp4"']);
  assert.ok(playlist.has() && playlist.has(11) && playlist.has(11, 99) && playlist.has(12, 3));
  assert.ok(!playlist.has(12) && !playlist.has(12, 4) && !playlist.has(13, 0));
  assert.ok(playlist.fresh(1000) && !playlist.fresh(2000));
});

test("possibly metered devices do not upload", () => {
  for (const [userAgent, maxTouchPoints, connection, want] of [
    ["Macintosh", 0, undefined, true],
    ["Windows", 10, {}, true],
    ["Windows", 0, { saveData: true }, false],
    ["CrOS", 0, { type: "cellular" }, false],
    ["Android", 5, { type: "wifi" }, true],
    ["Android", 5, { type: "unknown" }, false],
    ["iPhone Mobile", 5, undefined, false],
    ["Macintosh", 5, undefined, false],
  ] as const) {
    assert.equal(
      mayUpload({ userAgent, maxTouchPoints, connection }),
      want,
      `${userAgent} ${JSON.stringify(connection)}`,
    );
  }
});

test("hls.js tells a segment that has just ended from the next one", () => {
  const playlist = new Playlist();
  const part = '#EXT-X-PART:DURATION=2,URI="main-1-0.0.mp4"';
  playlist.update(0, ["#EXTM3U", "#EXT-X-TARGETDURATION:2", part, "#EXTINF:2,", "main-1-0.mp4"]);
  const parsed = M3U8Parser.parseLevelPlaylist(playlist.text, "http://a/", 0, PlaylistLevelType.MAIN, 0, null);
  assert.deepEqual([parsed.endSN, parsed.fragmentHint?.sn], [0, 1]);
});
