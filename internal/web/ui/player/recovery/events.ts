// The inputs and outputs of the recovery policy.
import type { Phase } from "../session/phase.ts";
import type { Link } from "../transports/link.ts";
import type { Health, Trouble } from "../transports/source.ts";
import type { LoadFailure, TransportName } from "../transports/transport.ts";

export type Event =
  /** The player needs a source. full is set if the node has no room for this viewer. */
  | { type: "opening"; link: Link; full: boolean; fallback: boolean }
  | { type: "opened"; transport: TransportName }
  /** None of the transports could be opened. */
  | { type: "exhausted"; reason: LoadFailure }
  | { type: "closed" }
  /** Sent several times a second, unless playback is paused. */
  | { type: "tick" }
  | { type: "mediaArrived" }
  /** A request for media makes no progress. */
  | { type: "requestSilent" }
  | { type: "progressed" }
  | { type: "stallEnded" }
  | { type: "health"; health: Health }
  /** The source has stopped loading, but its transport may work again. */
  | { type: "error"; trouble: Trouble; reason: string }
  | { type: "transportFailed"; reason: string }
  /** A request to the CDN has failed. */
  | { type: "proxyFailed" }
  /** A status has confirmed that the video continues. */
  | { type: "confirmed" }
  /** A status request has failed. */
  | { type: "unanswered" }
  /** Another node has taken over, or the same one is back after an outage. */
  | { type: "moved" }
  /** A venue withholds more or fewer qualities than before. */
  | { type: "uplinkChanged" };

export type Action =
  /** Opens the first of these transports that supports the video. */
  | { type: "start"; transports: TransportName[]; fallback: boolean }
  | { type: "cancelStart" }
  /** Replaces the source. fallback is set if a transport has just failed. */
  | { type: "reopen"; fallback?: boolean }
  | { type: "suspend" }
  | { type: "resume" }
  /** Replaces only the MediaSource. */
  | { type: "mend" }
  | { type: "moveToWebSocket" }
  /** Makes later visits start on WebSocket. */
  | { type: "rememberCongestion" }
  | { type: "setAudioOnly"; on: boolean }
  /** Requests the status after a delay in s. */
  | { type: "poll"; delay: number }
  /** Requests the status, and discards a reply that is under way. */
  | { type: "restartPolling" }
  /** Tests the node, and looks for another if it is silent. */
  | { type: "probeNodes" }
  | { type: "findRoom" }
  /** Loads the page again, from another origin unless that is "". */
  | { type: "reloadPage"; origin: string }
  | { type: "show"; phase: Phase }
  | { type: "log"; message: string };
