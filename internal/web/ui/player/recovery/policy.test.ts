import assert from "node:assert/strict";
import { test } from "node:test";
import type { Health, Trouble } from "../transports/source.ts";
import type { Action, Event } from "./events.ts";
import { listing, live, playing, steadyLink } from "./fixtures.ts";
import { decide } from "./policy.ts";
import { type Facts, initialState, type State } from "./state.ts";

const error = (trouble: Trouble): Event => ({ type: "error", trouble, reason: "test" });
const health = (values: Partial<Health>): Event => ({
  type: "health",
  health: { waiting: false, silent: 0, stalled: 0, late: 0, advised: false, ...values },
});
const opening = { type: "opening", link: steadyLink, full: false, fallback: false } as const;
const failed: Event = { type: "transportFailed", reason: "test" };
const tick: Event = { type: "tick" };
const confirmed: Event = { type: "confirmed" };
const moved: Event = { type: "moved" };
const stall: Event = { type: "stallEnded" };
const uplinkChanged: Event = { type: "uplinkChanged" };

const stalled = { moving: false, stalledSince: 100, phase: "buffering" } as const;
const starting = { moving: false, played: false, phase: "connecting" } as const;
const cluster = { servers: { ...playing.servers, clustered: true } };
const webTransport = { source: { way: "webtransport", pushed: true } } as const;
const hls = (...heights: number[]): Partial<Facts> => ({
  source: { way: "lowLatency", movable: true, bridged: true, qualities: listing(...heights) },
});
const noVideo = { uplink: { holdBack: 6, withheld: [720, 360], hasVideo: false, wasSlow: true } };

function describe(action: Action): string {
  if (action.type === "show") return action.phase;
  if (action.type === "setAudioOnly") return action.on ? "audio" : "video";
  if (action.type === "reloadPage") return `reloadPage(${action.origin})`;
  return action.type;
}

interface Case {
  name: string;
  transport?: State["transport"];
  /** Media last arrived and played at 100 s. A step's facts also apply to the later steps. */
  steps: [event: Event, facts: Partial<Facts>, actions: string][];
  /** What has failed at the end. */
  avoided?: string;
}

const cases: Case[] = [
  {
    name: "a network error is resumed once the server has replied",
    steps: [
      [error("network"), {}, "poll"],
      [confirmed, {}, "resume"],
      [confirmed, {}, ""],
    ],
  },
  {
    name: "a source that has played nothing is reopened",
    steps: [
      [error("network"), starting, "poll"],
      [confirmed, {}, "reopen"],
      [error("media"), {}, "poll"],
      [confirmed, {}, "reopen"],
    ],
  },
  {
    name: "a decoding error is mended once, and then reopened",
    steps: [
      [error("media"), {}, "mend"],
      [error("media"), { now: 101 }, "poll"],
      [confirmed, {}, "reopen"],
      [error("media"), { now: 160 }, "mend"],
    ],
  },
  {
    name: "a remedy does not outlive its source",
    steps: [
      [error("other"), {}, "poll"],
      [{ type: "closed" }, {}, ""],
      [confirmed, {}, ""],
    ],
  },
  {
    name: "a standstill is an error, which is reported once",
    steps: [
      [tick, { ...stalled, now: 108 }, "probeNodes"],
      [tick, { now: 109 }, "probeNodes poll"],
      [tick, { now: 120 }, "probeNodes"],
    ],
  },
  {
    name: "the wait for a long part of audio causes no requests",
    steps: [
      [{ type: "mediaArrived" }, { source: { way: "mesh", mediaInterval: 2 }, now: 100 }, ""],
      [tick, { now: 102 }, ""],
      [tick, { now: 103 }, "probeNodes"],
    ],
  },
  {
    name: "a venue's stream has longer to start",
    steps: [
      [tick, { ...starting, ...hls(), ...noVideo, now: 113 }, ""],
      [tick, { now: 115 }, "poll"],
    ],
  },
  {
    name: "a break causes no requests, and playback has time to resume",
    steps: [
      [tick, { ...stalled, ...cluster, phase: "interrupted", live: { ...live, onBreak: true }, now: 400 }, ""],
      [{ type: "requestSilent" }, {}, ""],
      [{ type: "requestSilent" }, { live }, "probeNodes"],
      [confirmed, {}, "buffering"],
      [tick, { phase: "buffering", now: 401 }, "probeNodes"],
    ],
  },
  {
    name: "a CDN with a stale playlist is left",
    transport: "cdn",
    steps: [[tick, { ...starting, ...hls(), now: 109 }, "reopen"]],
    avoided: "cdn",
  },
  { name: "a failed request to a CDN keeps the source", steps: [[{ type: "proxyFailed" }, {}, ""]], avoided: "proxy" },
  {
    name: "a silent connection is kept while the buffer lasts",
    steps: [
      [health({ silent: 2 }), {}, ""],
      [health({ silent: 2, waiting: true }), stalled, "poll reopen"],
    ],
    avoided: "websocket bandwidth",
  },
  {
    name: "hls.js is requested only when the server replies",
    steps: [
      [failed, { ...stalled, hlsLoaded: false }, "suspend poll"],
      [{ type: "unanswered" }, {}, "unreachable"],
      [confirmed, { phase: "unreachable" }, "buffering reopen"],
    ],
    avoided: "websocket bandwidth",
  },
  {
    name: "blocked UDP delays only one visit",
    transport: "webtransport",
    steps: [[failed, { ...starting, ...webTransport }, "rememberCongestion reopen"]],
    avoided: "udp",
  },
  {
    name: "WebTransport moves to WebSocket, which is then to blame for a failure",
    transport: "webtransport",
    steps: [
      [health({ late: 0.2 }), webTransport, ""],
      [health({ late: 0.5 }), {}, "moveToWebSocket"],
      [health({ silent: 1.25 }), {}, "moveToWebSocket"],
      [health({ advised: true }), {}, "rememberCongestion moveToWebSocket"],
      [health({ advised: true }), { source: playing.source }, ""],
      [health({ stalled: 3 }), {}, "poll reopen"],
    ],
    avoided: "udp websocket bandwidth",
  },
  {
    name: "a requested WebTransport does not move",
    steps: [[health({ advised: true }), { ...webTransport, requested: "webtransport" }, ""]],
  },
  {
    name: "repeated stalls reload a playlist that lacks a rendition, once",
    steps: [
      [stall, hls(720), ""],
      [stall, { now: 130 }, ""],
      [stall, { now: 135 }, "reopen"],
      [stall, { now: 136 }, ""],
    ],
    avoided: "bandwidth",
  },
  {
    name: "a long stall leaves WebRTC, unless the viewer has chosen the quality",
    steps: [
      [confirmed, { ...stalled, source: { way: "whep", pushed: true }, quality: 720 }, ""],
      [confirmed, { quality: 0 }, "reopen"],
    ],
    avoided: "bandwidth",
  },
  {
    name: "a failed node is not held against the transport",
    steps: [
      [failed, { ...stalled, ...cluster, now: 102, hlsLoaded: false }, "suspend poll"],
      [moved, {}, "cancelStart suspend restartPolling"],
      [error("network"), {}, "poll"],
      [confirmed, {}, "reopen"],
    ],
  },
  {
    name: "HLS follows a move, unless its connection is blocked",
    steps: [
      [moved, { ...stalled, ...cluster, ...hls() }, "cancelStart restartPolling"],
      [moved, { servers: { ...cluster.servers, credentials: "omit" } }, "cancelStart suspend restartPolling"],
    ],
  },
  {
    name: "a lone node's outage replaces only a frozen source",
    steps: [
      [{ type: "unanswered" }, {}, ""],
      [moved, { ...stalled, now: 102 }, ""],
      [moved, { now: 105 }, "cancelStart suspend poll"],
      [{ type: "mediaArrived" }, {}, ""],
      [moved, {}, ""],
    ],
  },
  { name: "a full node is left", steps: [[{ ...opening, full: true }, {}, "findRoom"]] },
  {
    name: "a missing script reloads the page from the current node",
    steps: [
      [{ type: "exhausted", reason: "unsupported" }, {}, "unsupported"],
      [{ type: "exhausted", reason: "script" }, {}, "unreachable reloadPage()"],
      [
        { type: "exhausted", reason: "script" },
        { servers: { ...cluster.servers, prefix: "b" } },
        "unreachable reloadPage(b)",
      ],
    ],
  },
  {
    name: "audio plays while a venue withholds all video",
    steps: [
      [uplinkChanged, { ...noVideo, source: { way: "classic" } }, "audio reopen"],
      [uplinkChanged, { uplink: playing.uplink, audioOnly: true }, "video reopen"],
    ],
  },
  {
    name: "the viewer's own choice of audio is kept",
    steps: [
      [uplinkChanged, { ...noVideo, audioOnly: true }, ""],
      [uplinkChanged, { uplink: playing.uplink }, ""],
      [opening, {}, "start"],
    ],
  },
  {
    name: "push continues without video, but a new source starts with audio only",
    steps: [
      [uplinkChanged, noVideo, ""],
      [opening, {}, "audio start"],
    ],
  },
  {
    name: "HLS is reopened only for a returning quality that its playlist lacks",
    steps: [
      [uplinkChanged, hls(720, 360), ""],
      [uplinkChanged, hls(360), "reopen"],
    ],
  },
];

for (const { name, transport = "websocket", steps, avoided = "" } of cases) {
  test(name, () => {
    let state = { ...initialState, transport, attemptAt: 100, mediaAt: 100, progressAt: 100 };
    let facts = playing;
    for (const [i, [event, changes, want]] of steps.entries()) {
      facts = { ...facts, ...changes };
      const decision = decide(state, event, facts);
      state = decision.state;
      const actions = decision.actions.filter(({ type }) => type !== "log");
      assert.equal(actions.map(describe).join(" "), want, `step ${i + 1}`);
    }
    assert.equal(Object.keys(state.failedAt).join(" "), avoided);
  });
}

/** Retries at each poll, and fails at once. */
function failFor(seconds: number, random = 0.5) {
  const retries: { delay: number; remedy: State["pending"] }[] = [];
  let state = initialState;
  let now = 0;
  while (now < seconds) {
    const decision = decide(state, error("network"), { ...playing, now, random });
    const poll = decision.actions.find((action) => action.type === "poll");
    assert.ok(poll);
    retries.push({ delay: poll.delay, remedy: decision.state.pending });
    now += poll.delay;
    state = decide(decision.state, confirmed, { ...playing, now }).state;
  }
  return { retries, state, now };
}

test("retries slow down, but never stop", () => {
  const { retries } = failFor(600);
  assert.ok(retries.length > 120 && retries.length < 240, `${retries.length} retries in ten minutes`);
  for (const [i, { delay, remedy }] of retries.entries()) {
    assert.equal(remedy, i < 5 ? "resume" : "reopen");
    assert.ok(delay >= (retries[i - 1]?.delay ?? 0) && delay <= (i === 0 ? 0.2 : 4));
  }
});

test("steady playback makes the next error a first one", () => {
  const { state } = failFor(10);
  const remedyAfter = (seconds: number) => {
    const facts = { ...playing, now: state.errorAt + seconds };
    const played = decide(state, { type: "progressed" }, facts).state;
    return decide(played, error("network"), facts).state.pending;
  };
  assert.deepEqual([remedyAfter(2), remedyAfter(9)], ["reopen", "resume"]);
});

test("viewers retry at different times", () => {
  assert.ok(failFor(0.01, 0.999).now / failFor(0.01, 0).now > 1.3);
});
