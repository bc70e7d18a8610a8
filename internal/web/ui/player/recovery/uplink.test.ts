import assert from "node:assert/strict";
import { test } from "node:test";
import type { Live } from "../../api/lives.ts";
import { latencyMode } from "../pacing/margin.ts";
import { type Limited, Uplink } from "./uplink.ts";

function uplinkOf(fields: Partial<Live>) {
  const live = { state: "live", height: 720, heights: [360], audioUrl: "audio.m3u8", ...fields } as Live;
  const uplink = new Uplink({ live, mode: { kind: "live" }, audioOnly: false } as Limited);
  const update = (now: number, withheld: number[]) => {
    live.withheldHeights = withheld;
    return uplink.update(now);
  };
  return { uplink, update };
}

test("playback steps down at once, and up only after the gap", () => {
  const { uplink, update } = uplinkOf({});
  const after = (now: number, withheld: number[]) => [update(now, withheld), uplink.notice, uplink.hasVideo];
  assert.deepEqual(after(0, []), [false, undefined, true]);
  assert.deepEqual(after(1, [720]), [true, "player.uplink.reduced", true]);
  assert.deepEqual(after(2, [720, 360]), [true, "player.uplink.audio", false]);
  assert.deepEqual(after(3, []), [false, "player.uplink.audio", false]);
  assert.deepEqual(after(11, []), [true, undefined, true]);
});

test("with the lowest delay, there is a reserve only while video is withheld", () => {
  const holdBacks = (latencyMode: Live["latencyMode"]) => {
    const { uplink, update } = uplinkOf({ videoCodec: "H.264", fromVenue: true, latencyMode });
    return [[], [720], [], []].map((withheld, i) => {
      update(10 * i, withheld);
      return uplink.holdBack;
    });
  };
  assert.deepEqual(holdBacks(latencyMode.automatic), [6, 6, 6, 6]);
  assert.deepEqual(holdBacks(latencyMode.lowest), [0, 6, 6, 0]);
});

test("HLS stays one more segment behind a venue that has a lower quality", () => {
  const holdBack = (heights: number[], latencyMode: number) => {
    const uplink = new Uplink({ live: { heights, latencyMode } } as Limited);
    uplink.fromVenue = true;
    return uplink.hlsHoldBack;
  };
  assert.equal(holdBack([360], latencyMode.automatic), 8);
  assert.equal(holdBack([], latencyMode.automatic), 6);
  assert.equal(holdBack([360], latencyMode.lowest), 0);
});
