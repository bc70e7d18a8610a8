import assert from "node:assert/strict";
import { test } from "node:test";
import { latencyMode } from "../pacing/margin.ts";
import type { Link } from "../transports/link.ts";
import { live, playing, steadyLink } from "./fixtures.ts";
import { transportOrder } from "./order.ts";
import { type Facts, initialState, type State } from "./state.ts";

const lowest = { live: { ...live, latencyMode: latencyMode.lowest } };
const smoothest = { live: { ...live, latencyMode: latencyMode.smoothest } };
const tcpFirst = "websocket webtransport whep";
const udpFirst = "webtransport websocket whep";

type Given = { link?: Partial<Link>; facts?: Partial<Facts>; failedAt?: State["failedAt"] };

function order({ link, facts, failedAt = {} }: Given): string {
  return transportOrder({ ...initialState, failedAt }, { ...playing, ...facts }, { ...steadyLink, ...link }).join(" ");
}

const cases: [name: string, given: Given, push: string][] = [
  ["a first visit", { link: { margin: Infinity } }, tcpFirst],
  ["a link that has been steady", {}, udpFirst],
  ["an unsteady link", { link: { margin: 0.5 } }, tcpFirst],
  ["a long link", { link: { roundTrip: 0.08 } }, tcpFirst],
  ["a congested link", { link: { congested: true } }, tcpFirst],
  ["a guest who has waited", { facts: { phase: "waiting" } }, tcpFirst],
  ["the lowest delay on a first visit", { facts: lowest, link: { margin: Infinity } }, udpFirst],
  ["the lowest delay on a long link", { facts: lowest, link: { roundTrip: 0.08 } }, tcpFirst],
  ["the lowest delay without WebTransport", { facts: lowest, link: { webTransport: false } }, "whep websocket"],
  ["the smoothest playback", { facts: smoothest }, "websocket webtransport"],
  ["a venue", { facts: { uplink: { ...playing.uplink, holdBack: 6 } } }, "websocket webtransport"],
  ["a line that has been slow", { facts: { uplink: { ...playing.uplink, wasSlow: true } } }, "webtransport websocket"],
  ["blocked UDP", { failedAt: { udp: 41 } }, "websocket"],
  ["UDP that was blocked a minute ago", { failedAt: { udp: 40 } }, udpFirst],
  ["a blocked WebSocket", { failedAt: { websocket: 99 } }, "webtransport whep"],
  ["a slow link", { failedAt: { bandwidth: 99 } }, "websocket"],
  ["an unknown transport in the URL", { facts: { requested: "pigeon" } }, udpFirst],
];

for (const [name, given, push] of cases) {
  test(`the order of transports for ${name}`, () => {
    assert.equal(order(given), `cdn swarm mesh ${push} listen hls native`);
  });
}

test("a requested transport comes first, whatever the link", () => {
  const from = (requested: string) => order({ facts: { requested }, link: { congested: true } });
  assert.equal(from("mesh"), `mesh ${tcpFirst} listen hls native`);
  assert.equal(from("webtransport"), "webtransport whep websocket listen hls native");
  assert.equal(from("websocket"), "websocket listen hls native");
  assert.equal(from("hls"), "hls native");
});
