// Runs the policy through seeded sequences of faults. TEST_SEED selects one sequence.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { TransportName } from "../transports/transport.ts";
import type { Action, Event } from "./events.ts";
import { listing, playing, steadyLink } from "./fixtures.ts";
import { decide } from "./policy.ts";
import { type Facts, initialState } from "./state.ts";

/** In s. */
const step = 0.25;
const offered: TransportName[] = ["webtransport", "websocket", "hls"];

/** A linear congruential generator. */
function seeded(seed: number): () => number {
  let value = Math.imul(seed, 0x9e3779b1);
  return () => {
    value = (Math.imul(value, 1664525) + 1013904223) >>> 0;
    return value / 2 ** 32;
  };
}

/** A model of the player and its network. A broken source stays broken until the policy acts. */
class Viewer {
  readonly facts: Facts;
  readonly actions: Action["type"][] = [];
  private state = initialState;
  private readonly blocked = new Set<string>();
  private loading: "working" | "broken" | "suspended" = "working";
  private outageUntil: number | undefined;
  private pollAt = Infinity;
  private silent = 0;

  constructor(private readonly random: () => number) {
    const servers = { ...playing.servers, clustered: random() < 0.5 };
    this.facts = { ...playing, servers, hlsLoaded: random() < 0.5 };
    this.perform({ type: "reopen" });
  }

  /** @param faultRate per second */
  run(seconds: number, faultRate: number): void {
    for (let t = 0; t < seconds; t += step) {
      this.facts.now += step;
      if (this.random() < faultRate * step) this.injectFault();
      this.advanceNetwork();
      this.advancePlayback();
      this.report({ type: "tick" });
    }
  }

  private injectFault(): void {
    const faults = ["outage", "hang", "advice", "webtransport", "websocket", "network", "media", "other"] as const;
    const fault = faults[Math.floor(this.random() * faults.length)] ?? "hang";
    if (fault === "outage") this.outageUntil = this.facts.now + 20 * this.random();
    else if (fault === "webtransport" || fault === "websocket") this.blocked.add(fault);
    else if (fault === "advice") this.reportHealth(true);
    else if (this.loading === "working") {
      this.loading = "broken";
      if (fault !== "hang") this.report({ type: "error", trouble: fault, reason: "injected" });
    }
  }

  private advanceNetwork(): void {
    const { now } = this.facts;
    if (this.outageUntil && now >= this.outageUntil) {
      this.outageUntil = undefined;
      this.report({ type: "moved" });
    }
    if (now < this.pollAt) return;
    this.pollAt = this.outageUntil ? now + 1 : Infinity;
    this.report({ type: this.outageUntil ? "unanswered" : "confirmed" });
  }

  private advancePlayback(): void {
    const { facts } = this;
    const cutOff = this.outageUntil || this.blocked.has(facts.source?.way ?? "");
    if (cutOff && this.loading === "working") this.loading = "broken";
    facts.moving = this.loading === "working";
    if (facts.moving) {
      this.silent = 0;
      Object.assign(facts, { played: true, stalledSince: undefined, phase: "playing" });
      this.report({ type: "mediaArrived" });
      this.report({ type: "progressed" });
    } else {
      this.silent += step;
      if (facts.played) facts.stalledSince ??= facts.now;
    }
    this.reportHealth(false);
  }

  private reportHealth(advised: boolean): void {
    if (!this.facts.source?.pushed || this.loading === "suspended") return;
    const health = { waiting: !this.facts.moving, silent: this.silent, stalled: 0, late: 0, advised };
    this.report({ type: "health", health });
  }

  private report(event: Event): void {
    Object.freeze(this.state.failedAt); // changing an argument throws
    const facts = Object.freeze({ ...this.facts, random: this.random() });
    const { state, actions } = decide(Object.freeze(this.state), event, facts);
    this.state = state;
    for (const action of actions) this.perform(action);
    assert.ok(!this.state.pending || this.pollAt < facts.now + 5, "a remedy waits for a status that nobody requests");
  }

  private perform(action: Action): void {
    const { facts } = this;
    this.actions.push(action.type);
    switch (action.type) {
      case "reopen":
        Object.assign(facts, { source: undefined, played: false, moving: false, stalledSince: undefined });
        this.report({ type: "closed" });
        this.report({ type: "opening", link: steadyLink, full: false, fallback: !!action.fallback });
        break;
      case "start":
        this.start(action.transports.find((name) => offered.includes(name)));
        break;
      case "suspend":
        this.loading = "suspended";
        break;
      case "resume":
      case "mend":
        assert.notEqual(this.loading, "suspended", "an abandoned source is used again");
        this.loading = "working";
        break;
      case "moveToWebSocket":
        assert.equal(facts.source?.way, "webtransport");
        if (!this.outageUntil && !this.blocked.has("websocket")) facts.source = playing.source;
        break;
      case "poll":
        this.pollAt = facts.now + action.delay;
        break;
      case "restartPolling":
        this.pollAt = facts.now;
        break;
      case "show":
        facts.phase = action.phase;
        break;
    }
  }

  private start(transport: TransportName | undefined): void {
    const { facts } = this;
    assert.ok(transport, "no transport is left");
    const qualities = listing(720, 360);
    if (transport === "webtransport" || transport === "websocket") {
      facts.source = { way: transport, pushed: true, qualities };
    } else {
      assert.ok(facts.hlsLoaded || !this.outageUntil, "hls.js is requested during an outage");
      facts.hlsLoaded = true;
      facts.source = { way: "lowLatency", movable: facts.servers.clustered, qualities };
    }
    this.loading = "working";
    this.silent = 0;
    this.report({ type: "opened", transport });
  }
}

function checkSequence(seed: number): void {
  const viewer = new Viewer(seeded(seed));
  viewer.run(90, 0.15);
  viewer.run(40, 0); // the longest outage, and then a timeout for each transport
  assert.ok(viewer.facts.moving, "playback has not recovered");
  const starts = viewer.actions.splice(0).filter((type) => type === "start").length;
  assert.ok(starts <= 30, `${starts} sources were opened`);
  viewer.run(65, 0); // until all failures are forgotten
  assert.deepEqual(viewer.actions, [], "steady playback is disturbed");
}

test("playback recovers from any sequence of faults, and is then left alone", () => {
  const { TEST_SEED: chosen } = process.env;
  const seeds = chosen ? [Number(chosen)] : Array.from({ length: 300 }, (_, i) => i + 1);
  for (const seed of seeds) assert.doesNotThrow(() => checkSequence(seed), `TEST_SEED=${seed}`);
});
