import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeTraffic } from "../api/nodes.ts";
import { countViewers, linksOf, type Server } from "./links.ts";

function server(id: string, viewers: number, measured?: Partial<NodeTraffic>): Server {
  const traffic = measured && { ingest: 0, sent: 0, shared: 0, feeds: [], ...measured };
  return { id, name: id, running: true, leader: false, viewers, traffic };
}

const hall = server("hall", 2, { ingest: 100, sent: 150, shared: 50 });
const rented = server("rented", 3, { sent: 300, feeds: [{ from: "hall", bitRate: 110 }] });

test("links follow the media, and an idle server has none", () => {
  assert.deepEqual(linksOf([rented, hall, server("idle", 0, {})]), [
    { kind: "ingest", server: 1, bitRate: 100 },
    { kind: "feed", server: 0, from: 1, bitRate: 110 },
    { kind: "delivery", server: 0, bitRate: 300 },
    { kind: "delivery", server: 1, bitRate: 150 },
    { kind: "sharing", bitRate: 50 },
  ]);
});

test("a stopped server has no links or viewers", () => {
  const servers = [rented, { ...hall, running: false }];
  assert.deepEqual(linksOf(servers), [{ kind: "delivery", server: 0, bitRate: 300 }]);
  assert.equal(countViewers(servers), 3);
});

test("no bitrate is invented for an older release", () => {
  assert.deepEqual(linksOf([server("old", 1)]), [{ kind: "delivery", server: 0, bitRate: undefined }]);
});
