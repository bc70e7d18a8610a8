import assert from "node:assert/strict";
import { test } from "node:test";
import { classicUrl } from "../transports/classic.ts";
import { cdnUrl } from "./cdn.ts";

const cdn = "https://cdn.example.org/cdn/";
const at = "https://node.example.org/static/streaming-playlists/hls/id/";

test("viewers request the same URLs from the CDN", () => {
  assert.equal(cdnUrl(classicUrl(`${at}master.m3u8?resume=1`), cdn), `${cdn}id/classic.m3u8`);
  assert.equal(cdnUrl(classicUrl(`${at}audio.m3u8`), cdn), `${cdn}id/classic-audio.m3u8`);
  assert.equal(cdnUrl(`${at}classic-main.m3u8?rewind=1`, cdn), `${cdn}id/classic-main.m3u8?rewind=1`);
});

test("tokens, steering and other routes stay at the node", () => {
  for (const url of [`${at}classic.m3u8?videoFileToken=secret`, `${at}steering.json`, "/api/v1/shoal/servers"]) {
    assert.equal(cdnUrl(url, cdn), undefined, url);
  }
});
