import assert from "node:assert/strict";
import { test } from "node:test";
import type { Live } from "../../api/lives.ts";
import { latencyMode } from "../pacing/margin.ts";
import { type Limited, Uplink } from "./uplink.ts";

test("playback steps down at once, and up only after the gap", () => {
  const live = { state: "live", height: 720, heights: [360], audioUrl: "audio.m3u8" } as Live;
  let opened = 0;
  const player: Limited & { source?: { pushed: boolean } } = {
    video: {} as HTMLVideoElement,
    live,
    mode: { kind: "live" },
    played: true,
    phase: "playing",
    updates: { schedule: () => undefined },
    selector: { forgetSince: () => undefined },
    audioOnly: false,
    reopen: () => void opened++,
  };
  const uplink = new Uplink(player);
  const after = (now: number, withheld: number[]) => {
    live.withheldHeights = withheld;
    uplink.update(now);
    return [uplink.notice, player.audioOnly, opened];
  };
  assert.deepEqual(after(0, []), [undefined, false, 0]);
  assert.deepEqual(after(1, [720]), ["player.uplink.reduced", false, 1]);
  assert.deepEqual(after(2, [720, 360]), ["player.uplink.audio", true, 2]);
  assert.deepEqual(after(3, []), ["player.uplink.audio", true, 2]);
  assert.deepEqual(after(11, []), [undefined, false, 3]);

  player.audioOnly = true; // the viewer's own choice is kept
  after(12, [720, 360]);
  after(13, []);
  assert.deepEqual(after(21, []), [undefined, true, 3]);

  player.audioOnly = false;
  player.source = { pushed: true }; // it continues by itself, but a new source would have no video to start with
  assert.deepEqual(after(22, [720, 360]), ["player.uplink.audio", false, 3]);
  uplink.prepare(live);
  assert.ok(player.audioOnly);
});

function atVenue(latencyMode: number, listed: number[]) {
  const live = {
    state: "live",
    height: 720,
    heights: [360],
    videoCodec: "H.264",
    fromVenue: true,
    latencyMode,
  } as Live;
  let opened = 0;
  const uplink = new Uplink({
    video: {} as HTMLVideoElement,
    live,
    mode: { kind: "live" },
    played: true,
    phase: "playing",
    source: { bridged: true, qualities: { heights: listed, choose: () => undefined } },
    updates: { schedule: () => undefined },
    selector: { forgetSince: () => undefined },
    audioOnly: false,
    reopen: () => void opened++,
  });
  const holdBacks = [[], [720], [], []].map((withheld, i) => {
    live.withheldHeights = withheld;
    uplink.update(10 * i);
    return uplink.holdBack;
  });
  return { holdBacks, opened };
}

test("with the lowest delay, there is a reserve only while video is withheld", () => {
  assert.deepEqual(atVenue(latencyMode.automatic, []).holdBacks, [6, 6, 6, 6]);
  assert.deepEqual(atVenue(latencyMode.lowest, []).holdBacks, [0, 6, 6, 0]);
});

test("HLS is reopened only for a quality that its playlist lacks", () => {
  assert.equal(atVenue(latencyMode.automatic, [360, 720]).opened, 0);
  assert.equal(atVenue(latencyMode.automatic, [360]).opened, 1);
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
