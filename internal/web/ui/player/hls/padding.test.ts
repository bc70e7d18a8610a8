import assert from "node:assert/strict";
import { test } from "node:test";
import { Padding } from "./padding.ts";

const head = (sequence: number) => `#EXTM3U\n#EXT-X-MEDIA-SEQUENCE:${sequence}\n#EXT-X-DISCONTINUITY-SEQUENCE:0\n`;
const part = '#EXT-X-PART:DURATION=0.2,URI="part.mp4"\n';
const before = (parts: number) => `${head(5)}#EXT-X-MAP:URI="1.mp4"\n${part}#EXTINF:2,\n5.mp4\n${part.repeat(parts)}`;
const reconnected = `#EXT-X-DISCONTINUITY\n#EXT-X-MAP:URI="2.mp4"\n${part}`;
const gap = (duration: string) =>
  `#EXT-X-PART:DURATION=0.001,URI="gap.mp4",GAP=YES\n#EXT-X-GAP\n#EXTINF:${duration},\ngap.mp4\n`;

test("a gap replaces the lost segment", () => {
  for (const [parts, duration] of [
    [4, "0.550"],
    [1, "0.002"],
  ] as const) {
    const padding = new Padding();
    assert.equal(padding.apply(before(parts)), before(parts));
    assert.equal(padding.apply(head(7) + reconnected), head(6) + gap(duration) + reconnected);
  }
});

test("a new player starts after the gap", () => {
  const padding = new Padding();
  const start = `#EXT-X-START:TIME-OFFSET=0.01\n${gap("0.002")}`;
  for (const media of [`#EXT-X-MAP:URI="1.mp4"\n${part}`, reconnected]) {
    assert.equal(padding.apply(head(1) + media), head(0) + start + media);
  }
});

test("parts that do not follow the open segment need a new player", () => {
  const padding = new Padding();
  padding.apply(before(2));
  assert.equal(padding.apply(head(8) + reconnected), undefined);
  padding.apply(`${head(5)}#EXT-X-SKIP:SKIPPED-SEGMENTS=3\n#EXTINF:2,\n8.mp4\n${part}`);
  assert.equal(padding.apply(head(10) + reconnected), head(9) + gap("0.002") + reconnected);
  assert.equal(padding.apply(head(513) + reconnected), undefined);
});

test("other playlists are unchanged", () => {
  const padding = new Padding();
  for (const playlist of [before(2), head(0) + reconnected, head(7), "#EXTM3U\nmain.m3u8\n"]) {
    assert.equal(padding.apply(playlist), playlist);
  }
});
