import assert from "node:assert/strict";
import { test } from "node:test";
import {
  deserializeSimilarIntArray,
  serializeSimilarIntArray,
} from "../../node_modules/p2p-media-loader-core/lib/p2p/commands/binary-serialization.js";
import { SegmentCache } from "./cache.ts";

const store = (cache: SegmentCache, id: number) =>
  cache.storeSegment("", "main", id, new ArrayBuffer(1), 2 * id, 2 * id + 2);

test("the announcement of a long replay survives the library's encoding", async () => {
  const roundTrip = (ids: number[]) =>
    deserializeSimilarIntArray(serializeSimilarIntArray(ids.map(BigInt))).numbers.map(Number);
  const cache = new SegmentCache(1000);
  const all = [...Array(256).keys()];
  assert.notDeepEqual(roundTrip(all), all, "the library no longer needs this cache");
  for (const id of all) await store(cache, id);
  assert.deepEqual(roundTrip(cache.getStoredSegmentIds("", "main")), all.slice(0, -1));
  assert.deepEqual(cache.getStoredSegmentIds("", "audio"), []);
});

test("a full cache evicts the oldest segments that are not about to be played", async () => {
  const cache = new SegmentCache(3);
  cache.onPlaybackUpdated(21);
  for (const id of [10, 500, 0, 1, 11]) await store(cache, id);
  assert.deepEqual(cache.getStoredSegmentIds("", "main"), [10, 1, 11]);
  assert.equal(cache.getUsage().usedCapacity, 2);
});
