import assert from "node:assert/strict";
import { test } from "node:test";
import { configOverride, type Encoder, encoders, qualitySets, totalBitRate } from "./obs-config.ts";

test("the configuration has the fields that OBS requires, and no others at the top", () => {
  const track = (width: number, height: number, bitrate: number) => ({
    type: "obs_x264",
    width,
    height,
    framerate: { numerator: 30, denominator: 1 },
    canvas_index: 0,
    settings: {
      rate_control: "CBR",
      bitrate,
      keyint_sec: 2,
      preset: "veryfast",
      tune: "zerolatency",
      x264opts: "scenecut=0",
    },
  });
  assert.deepEqual(JSON.parse(configOverride("obs_x264", [720, 360])), {
    encoder_configurations: [track(1280, 720, 2500), track(640, 360, 700)],
    audio_configurations: { live: [{ codec: "aac", track_id: 0, channels: 2, settings: { bitrate: 128 } }] },
  });
  assert.equal(totalBitRate([720, 360]), 3328);
});

test("every choice has aligned keyframes, starts with its largest size and fits the default limit", () => {
  for (const encoder of Object.keys(encoders) as Encoder[]) {
    for (const heights of qualitySets) {
      const tracks = JSON.parse(configOverride(encoder, heights)).encoder_configurations;
      assert.equal(tracks.length, heights.length);
      let previous = Infinity;
      for (const { type, width, height, framerate, settings } of tracks) {
        assert.deepEqual([type, framerate, settings.keyint_sec], [encoder, tracks[0].framerate, 2]);
        assert.ok(height < previous && width % 4 === 0 && Math.abs(width / height - 16 / 9) < 0.01, `${height}p`);
        previous = height;
      }
      assert.ok(totalBitRate(heights) <= 8000);
    }
  }
});
