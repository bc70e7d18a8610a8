// The contract between the player and its transports, which transports.ts lists.
import type { Live } from "../../api/lives.ts";
import type { Sharing } from "../../mesh/sharing.ts";
import type { StateChannel } from "../../moq/state.ts";
import type { Margin } from "../pacing/margin.ts";
import type { Servers } from "../recovery/servers.ts";
import type { Phase } from "../session/phase.ts";
import type { Mode, QualityWish, Source, SourceListener } from "./source.ts";

/** Connects the CDN loader to the recovery policy. */
export interface ProxyStatus {
  usable(): boolean;
  /** Makes usable return false for a while. */
  failed(): void;
}

/** The part of the player that a transport may use. */
export interface PlayerContext {
  readonly phase: Phase;
  readonly video: HTMLVideoElement;
  readonly servers: Servers;
  readonly margin: Margin;
  readonly sharing: Sharing;
  readonly updates: { channel: StateChannel };
  readonly proxy: ProxyStatus;
  /** The latest status, which can be newer than the request's. */
  readonly live: Live | undefined;
  readonly audioOnly: boolean;
  /** The page plays several streams at once. */
  readonly tiled?: boolean;
  wish(): QualityWish;
  /** Whether only a transport that can switch renditions will do. */
  needsRenditions(): boolean;
}

export interface Request {
  player: PlayerContext;
  live: Live;
  /** The HLS playlist or the file for this mode. */
  url: string;
  mode: Mode;
  /** Another transport has just failed, so little time is left for this one. */
  fallback?: boolean;
}

export type Open = (request: Request, listener: SourceListener) => Source;

export type TransportName =
  "cdn" | "swarm" | "mesh" | "webtransport" | "whep" | "websocket" | "listen" | "hls" | "native";

/** Why no transport was opened. "script" means that a download has failed. */
export type LoadFailure = "unsupported" | "unreachable" | "script";

export interface Transport {
  name: TransportName;
  /** Set if it can use the WebSocket that the page has opened early. */
  push?: boolean;
  supports(request: Request): boolean;
  /** Resolves to undefined if the loaded code finds that the browser lacks something. */
  load(request: Request): Promise<Open | undefined>;
}
