// A Source brings the media of one playlist into a video element. Player owns one at a time.

/** Whether an error occurred while loading media, or while decoding it. */
export type Trouble = "network" | "media" | "other";

/** Measurements of a push connection. Times are in s. */
export interface Health {
  /** Playback stands still, although it is not paused. */
  waiting: boolean;
  /** How long nothing has arrived, not even the reply to a ping. */
  silent: number;
  /** How long playback has recently stalled while media was arriving. */
  stalled: number;
  /** The most that media has been late. */
  late: number;
  /** The server has advised a move to WebSocket. */
  advised: boolean;
}

/** Where the playhead stands with regard to the live edge, in seconds. */
export interface Position {
  delay: number;
  /** The distance that the playlist asks to keep. */
  holdBack: number;
  /** The part of holdBack that is spare for late media. */
  slack?: number;
  /** A backlog is arriving, so delay is still too low. */
  filling?: boolean;
  /** Set if delay is precise enough to correct smaller deviations than usual. */
  tolerance?: number;
}

export interface SourceListener {
  /** Nothing more will be loaded unless something is done. */
  trouble(trouble: Trouble, detail: string): void;
  /** What follows cannot be played in this source (a track came or went). A replay continues at start, in s. */
  changed(start?: number): void;
  /** This transport does not work here, and the next one should be tried. */
  failed(reason: string): void;
  /** A push source reports this several times a second. */
  health(health: Health): void;
  /** A request for media makes no progress. */
  silent?(): void;
  /** The browser cannot decode the stream, whatever the transport. */
  unsupported(): void;
  /** Media has stopped or started arriving at a realtime source. */
  flowing(on: boolean): void;
  /** Live media has arrived this much later than it could have, in s. */
  late(seconds: number): void;
  /** A realtime source's video was frozen for so many seconds. */
  froze(seconds: number): void;
  /** The source's qualities have changed. */
  qualities(): void;
  /** The media shows that the stream's status has changed. */
  outdated(): void;
  /** So many bytes of media came, which play for so many seconds. */
  loaded(bytes: number, seconds: number): void;
}

/**
 * What is played: a live near its edge; a live further back, from its recording; a replay. start is where to begin, in
 * seconds: behind the edge of a live, from the beginning of a replay.
 */
export type Mode = { kind: "live" } | { kind: "dvr"; start: number } | { kind: "replay"; start: number };

export interface QualityWish {
  /** The height that the viewer has chosen; 0 for automatic. */
  height: number;
  /** The connection has been too slow for the main rendition. */
  weak: boolean;
  /** The least distance to keep from the live edge, in s. */
  holdBack?: number;
  /** Set for a stream from a venue. Its fields stay current, and withheld lists the heights that do not arrive. */
  venue?: { readonly hlsHoldBack: number; readonly withheld: number[] } | undefined;
}

export interface Qualities {
  /** Empty until the playlist has loaded. */
  readonly heights: number[];
  /** 0 selects automatically. */
  choose(height: number): void;
}

export interface Source {
  /** Set if the source can switch between renditions. */
  readonly qualities?: Qualities | undefined;
  readonly way: "lowLatency" | "classic" | "dvr" | "vod" | "native" | "whep" | "mesh" | "webtransport" | "websocket";
  /** Set if media is pushed over one connection, which cannot move to another server or resume. */
  readonly pushed?: boolean;
  /** How much longer than a usual silence the wait for media can be, because its parts are long. In s. */
  readonly mediaInterval?: number;
  /** Set if the source continues by itself when a venue withholds one of its qualities. */
  readonly bridged?: boolean;
  /** Set if the source follows the player to another node. Other sources are opened again. */
  readonly movable?: boolean;
  /** Set if media is played as it arrives. The element then reports no buffer (in s) and no stalls. */
  readonly realtime?: { flowing: boolean; buffer: number };
  /** Set once the server has marked the end of the media. */
  readonly complete?: boolean;
  /** undefined while it is not known, for a replay, and where the browser keeps it to itself. */
  position(): Position | undefined;
  /** How far behind the edge of a live the playlist begins, in seconds; undefined as above. */
  reach(): number | undefined;
  /** Stops loading; what is buffered stays. */
  suspend(): void;
  /** Goes on loading after suspend, or after trouble. */
  resume(): void;
  /** Starts a new MediaSource with the same playlist. */
  mend(): void;
  /** Continues a WebTransport session over WebSocket, in the same buffer. */
  moveToWebSocket?(): void;
  /** Takes everything out of the video element. */
  close(): void;
}
