// HlsSource plays through hls.js: every browser with MediaSource or ManagedMediaSource.
import Hls, { ErrorDetails, ErrorTypes, Events, FetchLoader, type HlsConfig, type LoadPolicy, type TrackSet } from "hls.js/light";
import { BackBuffer } from "./backbuffer.ts";
import { playUntilChange } from "./boundary.ts";
import { Bridge } from "./bridge.ts";
import { keepBufferedCurrent } from "../media/buffered.ts";
import { onUnsupportedCodec, supportMp3 } from "./codecs.ts";
import { ensureEnding } from "./ending.ts";
import { failoverLoader } from "./failover.ts";
import { Lateness } from "../pacing/lateness.ts";
import { Levels } from "./levels.ts";
import { awaitHoldBack, paddingLoader } from "./padding.ts";
import { keepPartsLoaded } from "./parts.ts";
import type { Servers } from "../recovery/servers.ts";
import type { Mode, Position, QualityWish, Source, SourceListener, Trouble } from "../transports/source.ts";
import { needsNewPlayer, parseCodecs, type Tracks } from "../media/tracks.ts";

/** The duration of a part, and the buffer that a browser needs beyond it, in s. */
const partDuration = 0.2;
const reserve = 0.2;

/** One try: what to do when it fails is decided by the recovery policy, which also knows what the node says of the live. */
function once(firstByte: number, whole: number): LoadPolicy {
  return { default: { maxTimeToFirstByteMs: firstByte, maxLoadTimeMs: whole, timeoutRetry: null, errorRetry: null } };
}

const config: Partial<HlsConfig> = {
  lowLatencyMode: true,
  // WebKit reports the end of media that has a finite duration as soon as it runs dry.
  liveDurationInfinity: true,
  // fMP4 goes to the browser as it comes: a worker would only add a message each way.
  enableWorker: false,
  // The default (1) would move the start one second from the edge with every stall; CatchUp moves the target itself.
  liveSyncOnStallIncrease: 0.15,
  // An early keyframe or a lost frame leaves holes of a few frames; with the default (0.1) playback stops at them.
  maxBufferHole: 0.3,
  // CatchUp steers: see there.
  maxLiveSyncPlaybackRate: 1,
  // A live is not rewound. Phones have little memory.
  backBufferLength: 8,
  maxBufferLength: 10,
  maxMaxBufferLength: 20,
  testBandwidth: false,
  enableDateRangeMetadataCues: false,
  enableEmsgMetadataCues: false,
  enableID3MetadataCues: false,
  manifestLoadPolicy: once(8_000, 10_000),
  // A node holds a request for three target durations (6 s) and then answers 503.
  playlistLoadPolicy: once(9_000, 12_000),
  fragLoadPolicy: once(6_000, 20_000),
};

/**
 * With other nodes to go to, a node that says nothing is left before much is missed: what is asked for at the edge of a
 * live comes within a second. What is lost on the way is asked for once more, for the node may have been left meanwhile: a
 * failure would count against the next one.
 */
const again = { maxNumRetry: 1, retryDelayMs: 0, maxRetryDelayMs: 0 };
const severalNodes: Partial<HlsConfig> = {
  playlistLoadPolicy: once(3_000, 12_000),
  fragLoadPolicy: { default: { maxTimeToFirstByteMs: 3_000, maxLoadTimeMs: 20_000, timeoutRetry: again, errorRetry: again } },
};

/** The element's text tracks belong to Subtitles. */
const withoutText: object = { subtitleStreamController: undefined, subtitleTrackController: undefined, timelineController: undefined };

/** What is another thing for what lies on the node's disk: it is there to be sought in, and its delay is no matter. */
function configOf(mode: Mode): Partial<HlsConfig> {
  if (mode.kind === "live") return config;
  const stored = { ...config, lowLatencyMode: false, backBufferLength: 30, maxBufferLength: 30, maxMaxBufferLength: 60 };
  if (mode.kind === "replay") return { ...stored, startPosition: mode.start };
  return { ...stored, liveSyncDuration: Math.max(1, mode.start), liveMaxLatencyDuration: Infinity };
}

/** Loads media from other viewers. */
export interface Peers {
  readonly config: Partial<HlsConfig>;
  /** The least distance to keep from the live edge, in s. */
  readonly holdBack?: number;
  /** Set if the loaders in config follow the player to another node. */
  readonly movable?: boolean;
  attach?(hls: Hls): void;
  /** Receives the size of everything that hls.js has loaded. */
  loaded?(bytes: number): void;
  /** Returns the rate in bit/s at which parts arrive, if they play faster than that. partDuration is in s. */
  shortfall?(partDuration: number): number | undefined;
  suspend?(): void;
  close(): void;
}

export class HlsSource implements Source {
  readonly qualities: Levels;
  readonly movable: boolean;
  private readonly hls: Hls;
  private readonly bridge: Bridge | undefined;
  /** By the rendition that carries them. */
  private readonly tracks = new Map<string, Tracks>();
  private static build = Hls;

  /**
   * Has all of hls.js used from now on, for other instances' playlists. PeerTube's transcoded lives have their sound in a rendition
   * of its own, which the light build leaves out. If it does not come, the picture is better than nothing.
   */
  static async loadWhole(): Promise<void> {
    if (this.supported) this.build = await import("hls.js").then((whole) => whole.default, () => Hls);
  }

  static get supported(): boolean {
    return Hls.isSupported();
  }

  constructor(
    private readonly video: HTMLVideoElement,
    url: string,
    private readonly mode: Mode,
    private readonly listener: SourceListener,
    private readonly wish: QualityWish,
    servers: Servers,
    private readonly mesh?: Peers,
    wrapLoader = (loader: HlsConfig["loader"]) => loader,
  ) {
    const failover = servers.clustered;
    // XMLHttpRequest always sends cookies to the page's origin.
    const Http = servers.credentials === "omit" ? FetchLoader : Hls.DefaultConfig.loader;
    const fetchSetup: HlsConfig["fetchSetup"] = ({ url }, init) => new Request(url, { ...init, credentials: servers.credentials });
    const plain = mode.kind === "live" ? paddingLoader(Http, () => listener.changed()) : Http;
    const http = wrapLoader(plain);
    const loader = failover ? failoverLoader(http, servers, () => listener.silent?.()) : http;
    this.movable = failover && (!mesh || !!mesh.movable);
    const hasParts = mode.kind === "live" && !url.includes("/classic");
    const venue = hasParts ? wish.venue : undefined;
    const distance = hasParts && wish.holdBack ? { liveSyncDuration: venue?.hlsHoldBack ?? wish.holdBack } : {};
    this.hls = new HlsSource.build(Object.assign({}, configOf(mode), distance, withoutText, { loader, fetchSetup }, mesh?.config, venue && distance));
    mesh?.attach?.(this.hls);
    this.qualities = new Levels(this.hls, video, wish, () => listener.qualities(), mesh?.shortfall?.bind(mesh));
    this.bridge = venue && new Bridge(this.hls, {
      leave: (level) => this.qualities.leave(level),
      began: () => listener.outdated(),
      fetch: (file) => fetch(servers.url(file), { credentials: servers.credentials }),
    });
    this.hls.on(Events.ERROR, (_, e) => {
      if (!e.fatal) return;
      const code = e.response?.code;
      // Nodes can split their copies of a recording into different files, so the playlist must be loaded again.
      const otherFiles = failover && mode.kind !== "live" && (code === 404 || code === 416);
      // A node without media refuses a rendition's playlist, but holds a request for the multivariant playlist until it has some.
      const noMedia = mode.kind === "live" && code === 404 && e.details === ErrorDetails.LEVEL_LOAD_ERROR;
      // A token that has run out is no use a second time: the node is asked for new addresses.
      this.listener.trouble(code === 403 || otherFiles || noMedia ? "other" : kindOf(e.type), e.details);
    });
    this.hls.on(Events.MANIFEST_PARSED, () => {
      if (this.hls.pathways.length > 1 && !failover) Object.assign(this.hls.config, severalNodes);
    });
    const backBuffer = new BackBuffer(this.hls.config.backBufferLength);
    const keepKeyframe = () => (this.hls.config.backBufferLength = backBuffer.length(video.currentTime));
    video.addEventListener("timeupdate", keepKeyframe);
    this.hls.on(Events.DESTROYING, () => video.removeEventListener("timeupdate", keepKeyframe));
    this.hls.on(Events.FRAG_LOADED, (_, { frag, part, payload }) => {
      if (frag.sn !== "initSegment") backBuffer.loaded((part ?? frag).start, (part ?? frag).duration, payload);
      mesh?.loaded?.(payload.byteLength);
      if (frag.sn !== "initSegment" && frag.type !== "audio") this.listener.loaded(payload.byteLength, part ? part.duration : frag.duration);
    });
    if (mode.kind === "live" && !mesh) this.measureLateness();
    const differs = (set: TrackSet) => this.differs(set);
    if (mode.kind === "replay") playUntilChange(this.hls, video, differs, (time) => listener.changed(time));
    else this.hls.on(Events.BUFFER_CODECS, (_, set) => differs(set as TrackSet) && listener.changed());
    this.hls.on(Events.LEVEL_LOADED, (_, { details }) => {
      // A segment is as long as the keyframe interval, and may need more than the usual time.
      const policy = this.hls.config.fragLoadPolicy.default;
      const maxLoadTimeMs = Math.max(policy.maxLoadTimeMs, 5_000 * details.targetduration);
      this.hls.config.fragLoadPolicy = { default: { ...policy, maxLoadTimeMs } };
    });
    awaitHoldBack(this.hls, venue?.hlsHoldBack);
    supportMp3(this.hls);
    onUnsupportedCodec(this.hls, () => listener.unsupported());
    ensureEnding(this.hls);
    keepBufferedCurrent(this.hls, video);
    keepPartsLoaded(this.hls);
    this.hls.loadSource(url);
    this.hls.attachMedia(video);
  }

  /** Starts a low-latency stream far enough from its edge for a margin in s, if the playlist's hold-back is too short. */
  startWith(margin: number): void {
    if (margin > partDuration) this.hls.config.liveSyncDuration ??= partDuration + reserve + margin;
  }

  get way(): Source["way"] {
    if (this.mesh && this.mode.kind === "live") return "mesh";
    if (this.mode.kind === "dvr") return "dvr";
    if (this.mode.kind === "replay") return "vod";
    return this.hls.latestLevelDetails?.partTarget ? "lowLatency" : "classic";
  }

  get mediaInterval(): number {
    return 2 * Math.max(0, (this.hls.latestLevelDetails?.partTarget ?? 0) - partDuration);
  }

  get bridged(): boolean {
    return !!this.bridge;
  }

  get complete(): boolean {
    return this.hls.latestLevelDetails?.live === false;
  }

  position(): Position | undefined {
    const details = this.hls.latestLevelDetails;
    const media = this.hls.media;
    if (this.mode.kind === "replay" || !details || !media || media.readyState === 0) return undefined;
    // A live whose list has ended is only over when it has been played to its end.
    if (!details.live && this.mode.kind === "live") return undefined;
    const step = details.partTarget || details.targetduration;
    // The edge moves on with time, but not for ever: an encoder that is away makes nothing to catch up with.
    const edge = details.edge + (details.live ? Math.min(details.age, 2 * step) : 0);
    const holdBack = details.partHoldBack || details.holdBack || 3 * details.targetduration;
    const delay = edge - media.currentTime;
    // While video pauses there is no keyframe to jump to, so catch up within the buffer only.
    const keyless = details.partList?.every((p) => !p.independent) && delay < this.hls.config.maxBufferLength;
    const unbuffered = keyless ? delay - (this.hls.mainForwardBufferInfo?.len ?? 0) : 0;
    // The mesh announces each part at once, so its viewers need less than the playlist's three long audio parts.
    const base = this.mesh?.holdBack ? Math.max(this.mesh.holdBack, holdBack - step / 2) : holdBack;
    const least = Math.max(base, this.wish.venue?.hlsHoldBack ?? this.wish.holdBack ?? 0, unbuffered);
    return { delay, holdBack: least, slack: least - step - reserve };
  }

  reach(): number | undefined {
    const details = this.hls.latestLevelDetails;
    const first = details?.fragments[0];
    return details && first && this.mode.kind !== "replay" ? details.edge - first.start : undefined;
  }

  suspend(): void {
    this.hls.stopLoad();
    this.mesh?.suspend?.();
  }

  resume(): void {
    this.hls.startLoad(this.mode.kind === "live" ? -1 : this.video.currentTime);
  }

  mend(): void {
    this.hls.recoverMediaError();
  }

  close(): void {
    this.hls.destroy();
    this.mesh?.close();
  }

  private measureLateness(): void {
    const lateness = new Lateness();
    let end = 0;
    this.hls.on(Events.FRAG_LOADED, (_, { part }) => {
      if (!part || part.end <= end) return;
      end = part.end;
      this.listener.late(lateness.arrived(end, performance.now() / 1000) - partDuration);
    });
  }

  private differs(set: TrackSet): boolean {
    const all = [set.video, set.audio, set.audiovideo].filter((t) => t !== undefined);
    if (!all[0]) return false;
    const [before, now] = [this.tracks.get(all[0].id), parseCodecs(all.map((t) => t.codec ?? t.levelCodec ?? "").join(","))];
    if (before && needsNewPlayer(before, now)) return true;
    this.tracks.set(all[0].id, now);
    return false;
  }
}

function kindOf(type: ErrorTypes): Trouble {
  switch (type) {
    case ErrorTypes.NETWORK_ERROR:
      return "network";
    case ErrorTypes.MEDIA_ERROR:
      return "media";
    default:
      return "other";
  }
}
