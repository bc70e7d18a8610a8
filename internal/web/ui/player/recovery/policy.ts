// The recovery policy decides how playback starts, and how it continues after a fault. It never
// gives up, because a viewer who leaves the page open wants to see the stream return. Times are in s.
import type { Health, Trouble } from "../transports/source.ts";
import type { LoadFailure } from "../transports/transport.ts";
import type { Action, Event } from "./events.ts";
import { connectionFault, needsTcp } from "./health.ts";
import { transportOrder } from "./order.ts";
import { probeTimeout, silenceTimeout } from "./servers.ts";
import { avoids, type Facts, resourceOf, type State } from "./state.ts";

const firstDelay = 0.15;
const delayGrowth = 1.7;
const maxDelay = 4;
/** Resuming keeps the last frame on the screen, so it is tried this often before reopening. */
const maxResumes = 5;
/** Playback without an error for this long shows that a remedy has worked. */
const recoveredAfter = 8;
/** Standing still for this long is an error too. */
const stuckAfter = 8;
/** After a shorter standstill, TCP's own retransmissions end an outage as soon as a new source would. */
const frozenAfter = 3;
/** Two stalls within this time show that the link is too slow. */
const stallWindow = 20;
const shortSilence = silenceTimeout / 1000;
const longSilence = probeTimeout / 1000;

/** Returns the next state, and what the player must do, in order. It is pure. */
export function decide(previous: Readonly<State>, event: Event, facts: Facts): { state: State; actions: Action[] } {
  // The functions below change only this copy.
  const state = { ...previous, failedAt: { ...previous.failedAt } };
  const actions = handle(state, event, facts);
  return { state, actions };
}

function handle(state: State, event: Event, facts: Facts): Action[] {
  const { now } = facts;
  switch (event.type) {
    case "opening": {
      if (event.full) return [{ type: "findRoom" }];
      const transports = transportOrder(state, facts, event.link);
      return [...chooseAudio(state, facts), { type: "start", transports, fallback: event.fallback }];
    }
    case "opened":
      state.transport = event.transport;
      state.attemptAt = now;
      state.mediaAt = now;
      return [];
    case "exhausted":
      return onExhausted(facts, event.reason);
    case "closed":
      state.pending = undefined;
      return [];
    case "tick":
      return [...checkSilence(state, facts), ...checkStuck(state, facts)];
    case "mediaArrived":
      if (now - state.mediaAt > longSilence) state.silenceEndedAt = now;
      state.mediaAt = now;
      return [];
    case "requestSilent":
      return onSilence(facts);
    case "progressed":
      state.progressAt = now;
      if (now - state.errorAt > recoveredAfter) state.attempts = 0;
      return [];
    case "stallEnded": {
      const repeated = now - state.stalledAt < stallWindow;
      state.stalledAt = now;
      return repeated && lacksRenditions(state, facts) ? lowerQuality(state, facts) : [];
    }
    case "health":
      return onHealth(state, facts, event.health);
    case "error":
      return retry(state, facts, event.trouble, event.reason);
    case "transportFailed":
      return fallBack(state, facts, event.reason);
    case "proxyFailed":
      state.failedAt.proxy = now;
      return [{ type: "log", message: "the CDN failed; loading from the server" }];
    case "confirmed":
      return onConfirmed(state, facts);
    case "unanswered":
      if (facts.moving) return [];
      state.unansweredAt = now;
      return [{ type: "show", phase: "unreachable" }];
    case "moved":
      return onMoved(state, facts);
    case "uplinkChanged":
      return onUplinkChanged(state, facts);
  }
}

/** Keeps the transport. Except for a first decoding error, the remedy waits for the next status. */
function retry(state: State, { now, played, random }: Facts, trouble: Trouble, reason: string): Action[] {
  if (now - state.errorAt > recoveredAfter + maxDelay) state.attempts = 0;
  const delay = Math.min(maxDelay, firstDelay * delayGrowth ** state.attempts);
  state.attempts++;
  state.errorAt = now;
  state.attemptAt = now;
  const log: Action = { type: "log", message: `${trouble} ${reason}` };
  if (trouble === "media" && played && now - state.mendedAt > recoveredAfter) {
    state.mendedAt = now;
    state.pending = undefined;
    return [log, { type: "mend" }];
  }
  const resumable = trouble === "network" && played && state.attempts <= maxResumes && state.pending !== "reopen";
  state.pending = resumable ? "resume" : "reopen";
  return [log, { type: "poll", delay: delay * (0.8 + 0.4 * random) }];
}

/** Gives up the transport for the next one. */
function fallBack(state: State, { now, source, played, hlsLoaded }: Facts, reason: string): Action[] {
  const transport = source?.way === "websocket" ? "websocket" : state.transport; // it may have moved
  state.failedAt[resourceOf(transport)] = now;
  if (played) state.failedAt.bandwidth = now;
  const actions: Action[] = [{ type: "log", message: `${transport} failed: ${reason}` }];
  if (transport === "websocket" && !hlsLoaded) {
    // Browsers never request a failed script again, so hls.js must not be requested during an outage.
    state.pending = "reopen";
    return [...actions, { type: "suspend" }, { type: "poll", delay: 0 }];
  }
  if (transport === "webtransport" && !played) actions.push({ type: "rememberCongestion" });
  if (played) actions.push({ type: "poll", delay: 0 }); // the network may be down
  return [...actions, { type: "reopen", fallback: true }];
}

function onExhausted({ servers }: Facts, reason: LoadFailure): Action[] {
  if (reason !== "script") return [{ type: "show", phase: reason }];
  // Scripts load only from the page's node. If that has failed, the current node can serve a new page.
  return [
    { type: "show", phase: "unreachable" },
    { type: "reloadPage", origin: servers.prefix },
  ];
}

function onHealth(state: State, facts: Facts, health: Health): Action[] {
  const fault = connectionFault(health);
  if (fault) return fallBack(state, facts, fault);
  if (facts.source?.way !== "webtransport" || facts.requested === "webtransport" || !needsTcp(health)) return [];
  state.failedAt.udp = facts.now;
  return health.advised ? [{ type: "rememberCongestion" }, { type: "moveToWebSocket" }] : [{ type: "moveToWebSocket" }];
}

function onSilence({ live, phase }: Facts): Action[] {
  // During a break, pings and status requests reveal a failure.
  return live?.onBreak && phase === "interrupted" ? [] : [{ type: "probeNodes" }];
}

function checkSilence(state: State, facts: Facts): Action[] {
  const { now, source, stalledSince } = facts;
  // The HLS loader reports silence too, but only while it has requests pending.
  const continuous = source?.pushed || source?.way === "mesh";
  const limit = shortSilence + (source?.mediaInterval ?? 0);
  const silent = continuous ? now - state.mediaAt > limit : stalledSince !== undefined;
  return silent ? onSilence(facts) : [];
}

function checkStuck(state: State, facts: Facts): Action[] {
  const { now, source, phase, played, stalledSince, uplink } = facts;
  if (!source || state.pending || phase === "interrupted") return [];
  if (played && stalledSince === undefined) return [];
  const since = Math.max(stalledSince ?? 0, state.attemptAt);
  const timeout = played ? stuckAfter : stuckAfter + uplink.holdBack;
  if (now - since <= timeout) return [];
  // A CDN that keeps a playlist for too long causes no error.
  return state.transport === "cdn" ? fallBack(state, facts, "stuck") : retry(state, facts, "network", "stuck");
}

function onConfirmed(state: State, facts: Facts): Action[] {
  const { now, phase, mode } = facts;
  const { pending } = state;
  state.pending = undefined;
  if (phase === "buffering" && pending !== "reopen" && lacksRenditions(state, facts)) return lowerQuality(state, facts);
  const actions: Action[] = [];
  if (mode !== "replay" && (phase === "interrupted" || phase === "unreachable")) {
    state.attemptAt = now;
    actions.push({ type: "show", phase: "buffering" });
  }
  if (pending) actions.push({ type: pending });
  return actions;
}

/** Whether a new source could switch to renditions that this one does not have. */
function lacksRenditions(state: State, { now, live, mode, source, quality }: Facts): boolean {
  if (mode !== "live" || !live?.heights || !source || source.way === "native" || quality) return false;
  if (live.withheldHeights) return false; // the playlist omits those on purpose
  const listed = source.qualities?.heights;
  if (!listed) return true;
  if (source.pushed) return false; // its list is always complete
  // Reopening is limited because the playlist may also lack what this browser cannot decode.
  return !avoids(state, "bandwidth", now) && live.heights.some((height) => !listed.includes(height));
}

function lowerQuality(state: State, { now }: Facts): Action[] {
  state.failedAt.bandwidth = now;
  return [{ type: "reopen" }];
}

/** Each node offers its own transports, so a source is reopened only after the new node has replied. */
function onMoved(state: State, facts: Facts): Action[] {
  const { now, servers, source, moving, played } = facts;
  if (!servers.clustered && !frozenByOutage(state, facts)) return [];
  if (!moving) {
    state.unansweredAt = now;
    forgetFailures(state, state.progressAt); // the outage was to blame, not a firewall or a slow link
  }
  const actions: Action[] = [{ type: "cancelStart" }];
  const blocked = !moving && servers.credentials === "omit"; // only a new source uses the spare connection
  const follows = source?.movable && played && !blocked;
  if (source && !follows) {
    state.pending = "reopen";
    actions.push({ type: "suspend" });
  }
  actions.push(servers.clustered ? { type: "restartPolling" } : { type: "poll", delay: 0 });
  return actions;
}

/** False if the buffer has outlasted the outage, or if the link or the device is only slow. */
function frozenByOutage(state: State, { now, moving, played }: Facts): boolean {
  // A fallback that was opened during the outage may have received its first bytes just before the node's reply.
  const justResumed = !played && now - state.silenceEndedAt < shortSilence;
  const silent = justResumed || now - state.mediaAt > longSilence;
  return !moving && silent && now - state.progressAt > frozenAfter;
}

function forgetFailures(state: State, since: number): void {
  state.failedAt = Object.fromEntries(Object.entries(state.failedAt).filter(([, at]) => at <= since));
}

function onUplinkChanged(state: State, facts: Facts): Action[] {
  forgetFailures(state, 0); // the viewer's own link was not to blame
  if (followsUplink(facts) || viewerChoseAudio(state, facts)) return [];
  const actions = chooseAudio(state, facts);
  if (facts.mode === "live" && facts.live?.state === "live") actions.push({ type: "reopen" });
  return actions;
}

/** Whether the source adapts within its buffer. A playlist lacks what was withheld when it was loaded. */
function followsUplink({ source, live, played, audioOnly, uplink }: Facts): boolean {
  if (!source || !live || !played || audioOnly) return false;
  if (source.pushed) return true;
  const known = [...uplink.withheld, ...(source.qualities?.heights ?? [])];
  const heights = [live.height, ...(live.heights ?? [])];
  return !!source.bridged && heights.every((height) => known.includes(height));
}

function viewerChoseAudio(state: State, { audioOnly }: Facts): boolean {
  return audioOnly && !state.choseAudio;
}

/** Selects audio only while no video reaches the server. */
function chooseAudio(state: State, facts: Facts): Action[] {
  if (viewerChoseAudio(state, facts)) return [];
  state.choseAudio = !facts.uplink.hasVideo && !!facts.live?.audioUrl;
  return state.choseAudio === facts.audioOnly ? [] : [{ type: "setAudioOnly", on: state.choseAudio }];
}
