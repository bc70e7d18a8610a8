import assert from "node:assert/strict";
import { test } from "node:test";
import { Mp3Demuxer } from "./mp3demux.ts";
import { concat } from "./mp4box.ts";

const text = (s: string) => new TextEncoder().encode(s);
const words = (...values: number[]) => new Uint8Array(values.flatMap((v) => [v >>> 24, v >>> 16, v >>> 8, v]));
const box = (name: string, ...parts: Uint8Array[]) => concat([words(8 + concat(parts).length), text(name), ...parts]);

const trak = (name: string, id: number, handler: string, timescale: number) =>
  box(
    name,
    box("tkhd", words(0, 0, 0, id)),
    box("mdia", box("mdhd", words(0, 0, 0, timescale)), box("hdlr", words(0, 0), text(handler))),
  );
const init = (audioTrak: string, audioTrex: string) =>
  box(
    "moov",
    trak("trak", 1, "vide", 90000),
    trak(audioTrak, 2, "soun", 32768),
    box("mvex", box("trex", words(0, 1)), box(audioTrex, words(0, 2))),
  );
/** Its decode time is high times 2^32. */
const chunk = (track: number, high: number, data: string) =>
  concat([
    box("moof", box("traf", box("tfhd", words(0, track)), box("tfdt", words(1 << 24, high, 0)))),
    box("mdat", text(data)),
  ]);

test("audio becomes bare frames and video stays MP4", () => {
  const input = concat([init("trak", "trex"), chunk(2, 1, "ab"), chunk(1, 0, "picture"), chunk(2, 2, "cd")]);
  const original = input.slice();
  assert.deepEqual(new Mp3Demuxer().split(input), {
    frames: text("abcd"),
    start: 2 ** 17,
    rest: concat([init("free", "free"), chunk(1, 0, "picture")]),
  });
  assert.deepEqual(input, original);
});

test("a truncated box is an error", () => {
  assert.throws(() => new Mp3Demuxer().split(chunk(1, 0, "picture").subarray(0, 20)), /invalid MP4 box/);
});
