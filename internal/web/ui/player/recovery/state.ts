// What the recovery policy knows: its own state, and the facts that come with each event. Times are in s.
import type { Live } from "../../api/lives.ts";
import type { Phase } from "../session/phase.ts";
import type { Mode, Source } from "../transports/source.ts";
import type { TransportName } from "../transports/transport.ts";

/**
 * What can fail. "udp" stands for WebTransport and WebRTC, "proxy" for single requests to a CDN,
 * and "bandwidth" for the viewer's link when it is too slow for the main rendition.
 */
export type Resource = TransportName | "udp" | "proxy" | "bandwidth";

export const retryAfter = 60;

export interface State {
  /** The transport on which the latest source was opened. */
  transport: TransportName;
  failedAt: Partial<Record<Resource, number>>;
  /** What to do once the server has confirmed that the video continues. */
  pending: "resume" | "reopen" | undefined;
  /** Counts errors until playback has been steady for a while. */
  attempts: number;
  errorAt: number;
  mendedAt: number;
  /** When the source was opened, or was last given another chance. */
  attemptAt: number;
  mediaAt: number;
  /** When media last arrived after a long silence. */
  silenceEndedAt: number;
  /** Infinity until something has played. */
  progressAt: number;
  stalledAt: number;
  /** When the server last failed to reply while playback stood still. */
  unansweredAt: number;
  /** The policy has selected audio only, not the viewer. */
  choseAudio: boolean;
}

export const initialState: Readonly<State> = {
  transport: "websocket",
  failedAt: {},
  pending: undefined,
  attempts: 0,
  errorAt: -Infinity,
  mendedAt: -Infinity,
  attemptAt: 0,
  mediaAt: 0,
  silenceEndedAt: -Infinity,
  progressAt: Infinity,
  stalledAt: -Infinity,
  unansweredAt: -Infinity,
  choseAudio: false,
};

/** The player's situation at the time of an event. */
export interface Facts {
  /** On a monotonic clock. */
  now: number;
  /** In [0, 1). It keeps an audience from retrying in step. */
  random: number;
  live: Live | undefined;
  phase: Phase;
  mode: Mode["kind"];
  source: Pick<Source, "way" | "pushed" | "movable" | "bridged" | "qualities" | "mediaInterval"> | undefined;
  /** The source has played something. */
  played: boolean;
  /** Playback advances, or the viewer has paused it. */
  moving: boolean;
  stalledSince: number | undefined;
  /** The height that the viewer has chosen; 0 for automatic. */
  quality: number;
  audioOnly: boolean;
  /** The transport that the page's URL asks for. */
  requested: string | null;
  hlsLoaded: boolean;
  /** See Uplink. */
  uplink: Readonly<{ holdBack: number; withheld: number[]; hasVideo: boolean; wasSlow: boolean }>;
  /** See Servers. */
  servers: Readonly<{ clustered: boolean; credentials: RequestCredentials; prefix: string }>;
}

/** Whether something has failed too recently to be tried again. */
export function avoids(state: State, resource: Resource, now: number): boolean {
  return now - (state.failedAt[resource] ?? -Infinity) < retryAfter;
}

/** What fails together with a transport. */
export function resourceOf(transport: TransportName): Resource {
  return transport === "webtransport" || transport === "whep" ? "udp" : transport;
}
