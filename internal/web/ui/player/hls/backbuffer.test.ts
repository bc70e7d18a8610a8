import assert from "node:assert/strict";
import { test } from "node:test";
import { BackBuffer, lacksKeyframe } from "./backbuffer.ts";

/** Builds the start of a moof box for each pair of track ID and sample flags. */
function chunks(...all: [number, number][]): ArrayBuffer {
  const words = all.flatMap(([track, flags]) => [56, 0x6d6f6f66, 0, 0, 0, 0, 0, 0, 0, 0, 0x020028, track, 3000, flags]);
  const view = new DataView(new ArrayBuffer(4 * words.length));
  for (const [i, word] of words.entries()) view.setUint32(4 * i, word);
  return view.buffer;
}
const [sync, nonSync] = [0x02000000, 0x01010000];

test("the back buffer keeps the keyframe of a long pause", () => {
  const buffer = new BackBuffer(8);
  buffer.loaded(6, 2, chunks([1, nonSync], [1, sync]));
  buffer.loaded(8, 30, chunks([2, sync], [1, nonSync]));
  buffer.loaded(38, 2, chunks([1, sync]));
  assert.equal(buffer.length(9), 8);
  assert.equal(buffer.length(36), 32);
  assert.equal(buffer.length(41), 8);
});

test("audio and foreign media do not extend the back buffer", () => {
  assert.equal(lacksKeyframe(chunks([2, sync])), false);
  assert.equal(lacksKeyframe(new ArrayBuffer(188)), false);
});
