import assert from "node:assert/strict";
import { test } from "node:test";
import { M3U8Parser, PlaylistLevelType } from "hls.js";
import Hls, { Events } from "hls.js/light";
import { keepPartsLoaded } from "./parts.ts";

Object.assign(globalThis, { self: globalThis });

const playlist = `#EXTM3U
#EXT-X-TARGETDURATION:10
#EXTINF:10,
0.mp4
${'#EXT-X-PART:DURATION=0.5,URI="part.mp4"\n'.repeat(4)}#EXTINF:2,
1.mp4
`;

type Flush = [start: number, end: number, type?: string];

/** Appends three of four parts, from 10 to 11.5 s, and flushes the ranges. Returns which parts are loaded. */
function loadedAfter(setUp: (hls: Hls) => void, ...flushes: Flush[]): boolean[] {
  const hls = new Hls();
  setUp(hls);
  const { partList } = M3U8Parser.parseLevelPlaylist(playlist, "http://node/", 0, PlaylistLevelType.MAIN, 0, null);
  assert.ok(partList);
  const buffered = { length: 1, start: () => 2, end: () => 11.5 };
  Reflect.get(hls, "streamController").mediaBuffer = { buffered };
  const emit = (event: Events, data: object) => hls.emit(event, event, data as never);
  for (const part of partList.slice(0, 3)) {
    const { start, end, fragment: frag } = part;
    emit(Events.FRAG_LOADED, { frag, part });
    part.elementaryStreams.audiovideo = { startPTS: start, endPTS: end, startDTS: start, endDTS: end };
    emit(Events.BUFFER_APPENDED, { frag, part, type: "audiovideo", timeRanges: { audiovideo: buffered } });
  }
  for (const [start, end, type = "audiovideo"] of flushes) emit(Events.BUFFER_FLUSHED, { type, start, end });
  const loaded = partList.map((part) => part.loaded);
  hls.destroy();
  return loaded;
}

test("hls.js still needs keepPartsLoaded", () => {
  const loaded = loadedAfter(() => undefined, [0, 2]);
  assert.deepEqual(loaded, [false, false, false, false]);
});

test("trimming the back buffer leaves the current segment's parts loaded", () => {
  assert.deepEqual(loadedAfter(keepPartsLoaded, [0, 2]), [true, true, true, false]);
});

test("restored parts can be flushed, and are not restored again", () => {
  assert.deepEqual(loadedAfter(keepPartsLoaded, [0, 2], [10.5, Infinity], [0, 4]), [true, false, false, false]);
});

test("flushing another buffer leaves the parts loaded", () => {
  assert.deepEqual(loadedAfter(keepPartsLoaded, [0, Infinity, "audio"]), [true, true, true, false]);
});
