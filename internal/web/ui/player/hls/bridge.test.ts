import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { M3U8Parser, PlaylistLevelType } from "hls.js";
import type Hls from "hls.js/light";
import { Events } from "hls.js/light";
import { Bridge } from "./bridge.ts";

Object.assign(globalThis, { self: globalThis });

const word = (n: number) => Buffer.from(n.toString(16).padStart(8, "0"), "hex");

function box(name: string, ...fields: (number | Buffer)[]): Buffer {
  const body = Buffer.concat(fields.map((field) => (typeof field === "number" ? word(field) : field)));
  return Buffer.concat([word(8 + body.length), Buffer.from(name), body]);
}

function chunk(track: number, time: number): Buffer {
  const traf = box("traf", box("tfhd", 0x020028, track, 40, 0x02000000), box("tfdt", 1 << 24, 0, time));
  return Buffer.concat([box("moof", box("mfhd", 0, 0), traf), box("mdat")]);
}

/** Lists each chunk's track and decode time. */
function describe(media: Buffer): string {
  const { length } = chunk(1, 0);
  const starts = Array.from({ length: media.length / length }, (_, i) => i * length);
  return starts.map((at) => `${media.readUInt32BE(at + 44) === 1 ? "v" : "a"}${media.readUInt32BE(at + 72)}`).join(" ");
}

const playlist = `#EXTM3U
#EXT-X-TARGETDURATION:2
#EXT-X-MEDIA-SEQUENCE:5
#EXT-X-MAP:URI="main-7-init0.mp4"
#EXT-X-PART:DURATION=0.4,URI="main-7-5.0.mp4?token=t"
#EXT-X-PART:DURATION=0.2,URI="main-7-5.1.mp4?token=t",GAP=YES
#EXT-X-PART:DURATION=0.2,URI="main-7-5.2.mp4?token=t",GAP=YES
#EXT-X-GAP
#EXTINF:0.8,
main-7-5.mp4?token=t
`;

/** Loads the three parts and then the whole segment. */
async function loadAll({ hasLower = false, hasKeyframe = true }) {
  const details = M3U8Parser.parseLevelPlaylist(playlist, "http://node/", 0, PlaylistLevelType.MAIN, 0, null);
  const [frag] = details.fragments;
  assert.ok(frag?.initSegment && details.partList);
  const trak = (timescale: number) => box("trak", box("mdia", box("mdhd", 0, 0, 0, timescale)));
  frag.initSegment.data = new Uint8Array(box("moov", trak(1000), trak(10)));
  class Http {
    stats = {};
    load(_: unknown, __: unknown, callbacks: { onError(): void }) {
      callbacks.onError();
    }
  }
  const hls = Object.assign(new EventEmitter(), { config: { fLoader: Http }, levels: [{ details }] });
  const requests: string[] = [];
  new Bridge(hls as unknown as Hls, {
    leave: () => hasLower,
    began: () => requests.push("status"),
    fetch: async (url) => {
      requests.push(url);
      return new Response(new Uint8Array(Buffer.concat([100, 102, 104, 106, 108].map((time) => chunk(2, time)))));
    },
  });
  hls.emit(Events.LEVEL_UPDATED, "", { details });
  if (hasKeyframe) hls.emit(Events.FRAG_LOADED, "", { frag, payload: chunk(1, 10_000) });
  const results = [];
  for (const part of [...details.partList, undefined]) {
    assert.ok(!(part ?? frag).gap);
    const result = new Promise((resolve) => {
      const callbacks = {
        onSuccess: ({ data }: { data: ArrayBuffer }) => resolve(describe(Buffer.from(data))),
        onAbort: () => resolve("aborted"),
        onError: () => resolve("http"),
      };
      new hls.config.fLoader().load({ url: (part ?? frag).url, frag, part }, {}, callbacks);
    });
    results.push(await result);
  }
  return { results, requests };
}

test("withheld media is replaced with its audio and a still image", async () => {
  assert.deepEqual(await loadAll({}), {
    results: [
      "http",
      "v10200 v10400 a102 a104",
      "v10600 a106 a108",
      "v10000 v10200 v10400 v10600 a100 a102 a104 a106 a108",
    ],
    requests: ["status", "http://node/audio-7-5.mp4?token=t"],
  });
});

test("a lower quality is preferred to a still image", async () => {
  assert.deepEqual((await loadAll({ hasLower: true })).results, ["http", "aborted", "aborted", "aborted"]);
});

test("without a keyframe, the server gets the request", async () => {
  assert.deepEqual((await loadAll({ hasKeyframe: false })).results, ["http", "http", "http", "http"]);
});
