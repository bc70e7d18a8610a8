import assert from "node:assert/strict";
import { test } from "node:test";
import { type Counters, interval, Reception } from "./reception.ts";

const healthy = {
  transportBytes: 1100,
  mediaBytes: 1000,
  videoBytes: 900,
  frames: 8,
  bufferTime: 0.8,
  decodeTime: 0.08,
};

/** Each phase gives a duration in seconds and the growth of the counters per reading. */
function receive(...phases: [number, Partial<Counters>][]): Reception {
  const reception = new Reception();
  const c: Counters = {
    transportBytes: 0,
    mediaBytes: 0,
    videoBytes: 0,
    frames: 0,
    bufferTime: 0,
    decodeTime: 0,
    frozenTime: 0,
    nacks: 0,
    roundTrip: 0.04,
    silence: 0,
  };
  for (const [seconds, growth] of phases) {
    for (let t = 0; t < seconds; t += interval) {
      for (const [name, n] of Object.entries(growth)) c[name as keyof Counters] += n;
      reception.add({ ...c });
    }
  }
  return reception;
}

test("latency is half the round trip, buffering and decoding", () => {
  const r = receive([30, healthy]);
  assert.deepEqual([r.latency?.toFixed(3), r.flowing, r.failure], ["0.130", true, undefined]);
});

test("a disconnected encoder is a stall, not a failure", () => {
  const r = receive([5, healthy], [20, { transportBytes: 50, frozenTime: interval }]);
  assert.deepEqual([r.flowing, r.failure], [false, undefined]);
});

test("a broken connection fails", () => {
  assert.equal(receive([5, healthy], [2, {}]).failure, "connection lost");
  assert.equal(receive([5, healthy], [2, { ...healthy, frames: 0 }]).failure, "no decodable video");
  assert.equal(receive([2.5, { transportBytes: 50 }]).failure, "no decodable video");
  assert.equal(receive([10, { ...healthy, frozenTime: 0.1, nacks: 5 }]).failure, "too much packet loss");
});

test("pauses and retransmissions make media late", () => {
  const pause: [number, Partial<Counters>] = [0.5, { silence: interval }];
  assert.equal(receive([5, healthy]).late, 0);
  assert.equal(receive([5, healthy], pause).late, 0);
  assert.equal(receive([5, healthy], pause, [interval, { ...healthy, silence: -0.5 }]).late, 0.625);
  assert.equal(receive([5, { ...healthy, nacks: 1 }]).late, 0.08);
});

test("the jitter buffer grows gradually, after the first frame", () => {
  const [starting, playing] = [receive([1, {}]), receive([1, healthy])];
  for (const r of [starting, playing]) r.approach(0.75);
  assert.deepEqual([starting.margin, playing.margin], [0, 0.04]);
  for (let t = 0; t < 5; t += interval) playing.approach(0.75);
  assert.equal(playing.margin, 0.75);
});
