// Loaders for hls.js that answer from the mesh where they can, and over HTTP otherwise.
import { concatBytes } from "@noble/hashes/utils.js";
import type {
  FragmentLoaderContext,
  HlsConfig,
  Loader,
  LoaderCallbacks,
  LoaderConfiguration,
  LoaderContext,
  LoaderStats,
  PlaylistLoaderContext,
} from "hls.js";
import type { Peers } from "../player/hls/hls.ts";
import type { Servers } from "../player/recovery/servers.ts";
import { Pace } from "./pace.ts";
import { fileName } from "./playlist.ts";
import { playoutDelay } from "./scheduler.ts";
import { Session } from "./session.ts";
import type { Traffic } from "./sharing.ts";

/** A part that is this close to the playhead is fetched from the node. In s. */
const urgent = 0.4;
/** The longest wait for peers. In ms. */
const partTimeout = 3000;
/** Between two attempts to join; up to twice as long at random. In ms. */
const rejoinDelay = 5000;
/** The longest wait for a buffer from peers, which a long keyframe interval would exceed. In ms. */
const prefillTimeout = 8000;
/** If the node rations its parts, one that it has not sent is loaded over HTTP at most this often. In ms. */
const httpInterval = 2000;

type Answer = { data: string | ArrayBuffer } | "wait" | "http";

export class Mesh implements Peers {
  /** The distance to keep from the live edge, in s: the playout delay and one part. */
  readonly holdBack = playoutDelay / 1000 + 0.2;
  readonly config: Partial<HlsConfig>;
  readonly movable = true;
  private readonly waiting = new Set<() => void>();
  private session: Session | undefined;
  private rendition = "";
  private joinAt = 0;
  private sparesNode = false;
  private httpAt = 0;
  private unsubscribe: (() => void) | undefined;
  private readonly pace = new Pace();

  constructor(
    private readonly path: string,
    private readonly video: HTMLVideoElement,
    private readonly traffic: Traffic,
    private readonly servers: Servers,
  ) {
    this.config = {
      liveSyncDuration: this.holdBack,
      pLoader: loaderClass<PlaylistLoaderContext>(this.waiting, (context) => this.playlist(context)),
      fLoader: loaderClass<FragmentLoaderContext>(this.waiting, (context, waited) => this.media(context, waited)),
    };
  }

  /**
   * Joins the swarm of a media playlist, and resolves once playback can start from the parts that have arrived since.
   * A player that starts at once takes several seconds of media from the node, which a full line cannot spare.
   */
  prefill(playlistUrl: string): Promise<void> {
    this.sparesNode = true;
    const session = this.join(playlistUrl);
    if (!session) return Promise.resolve();
    session.scheduler.awaitParents();
    this.pace.prefilling = true;
    return new Promise((resolve) => {
      const poll = () => {
        const playable = session.playlist.playable((name) => session.parts.isAvailable(name));
        if (playable <= this.holdBack && !session.closed && session.now() < prefillTimeout) return;
        this.waiting.delete(poll);
        resolve();
      };
      this.waiting.add(poll);
    });
  }

  attach(): void {
    this.pace.prefilling = false;
  }

  loaded(bytes: number): void {
    this.traffic.loaded += bytes;
  }

  shortfall(partDuration: number): number | undefined {
    return this.session?.closed ? undefined : this.session?.arrivals.shortfall(1000 * partDuration);
  }

  suspend(): void {
    this.close();
  }

  /** Leaves the swarm until the next playlist request. */
  close(): void {
    this.unsubscribe?.();
    this.unsubscribe = undefined;
    this.session?.close();
    this.joinAt = 0;
  }

  private join(playlistUrl: string): Session | undefined {
    const rendition = fileName(playlistUrl).replace(/\.m3u8$/, "");
    if (rendition !== this.rendition) this.close();
    if (this.pace.idle)
      this.session?.close(); // peers would upload media that nobody plays
    else if ((!this.session || this.session.closed) && performance.now() >= this.joinAt) {
      this.rendition = rendition;
      this.joinAt = performance.now() + rejoinDelay * (1 + Math.random());
      this.unsubscribe ??= this.servers.onMove(() => this.close()); // each node has its own swarm
      const url = `${this.servers.origin.replace("http", "ws")}${this.path}/${rendition}`;
      this.session = new Session(url, this.pace, this.traffic, this.sparesNode, () => {
        for (const poll of this.waiting) queueMicrotask(poll);
      });
    }
    if (this.session) this.session.parts.base = this.servers.url(playlistUrl);
    return this.session;
  }

  private playlist({ type, url, deliveryDirectives }: PlaylistLoaderContext): Answer {
    const session = type === "level" ? this.join(url) : undefined;
    if (!session || session.closed || !session.playlist.fresh(session.now())) return "http";
    return session.playlist.has(deliveryDirectives?.msn, deliveryDirectives?.part)
      ? { data: session.playlist.text }
      : "wait";
  }

  private afterFailure(): Answer {
    const now = performance.now();
    if (this.sparesNode && now < this.httpAt) return "wait";
    this.httpAt = now + httpInterval;
    return "http";
  }

  private media({ url, frag, part }: FragmentLoaderContext, waited: number): Answer {
    const { session } = this;
    if (part) this.pace.requested();
    if (!session || session.closed) return "http";
    // hls.js switches to whole segments when it falls behind. A segment is the sum of its parts.
    const names = part ? [fileName(url)] : (session.playlist.segments.get(fileName(url)) ?? []);
    // A silent node is left to hls.js, which can fail over.
    const known = names.some((name) => session.parts.has(name));
    if (!known && !(part && session.playlist.fresh(session.now()))) return "http";
    const entries = names.map((name) => session.parts.entry(name));
    const missing = entries.filter((entry) => !entry.data);
    if (missing.some((entry) => entry.download === "ended")) return this.afterFailure();
    const late = waited > partTimeout || (part ?? frag).start - this.video.currentTime < urgent;
    for (const entry of missing) {
      if (!late && entry.expected) continue;
      void session.parts.download(entry);
      if (entry.seq !== undefined) session.scheduler.hurry(entry.seq); // stops asking peers
    }
    if (missing.length > 0) return "wait";
    this.pace.taken(entries.length);
    for (const { data, fromPeer } of entries) if (data && fromPeer) this.traffic.fromPeers += data.length;
    return { data: concatBytes(...entries.flatMap(({ data }) => data ?? [])).buffer as ArrayBuffer };
  }
}

/** Builds a loader that calls answer again whenever the functions in waiting are called. */
function loaderClass<C extends LoaderContext>(
  waiting: Set<() => void>,
  answer: (context: C, waited: number) => Answer,
): new (
  config: HlsConfig,
) => Loader<C> {
  return class {
    context: C | null = null;
    readonly stats: LoaderStats;
    private readonly http: Loader<C>;
    private callbacks: LoaderCallbacks<C> | undefined;
    private poll = (): void => undefined;

    constructor(config: HlsConfig) {
      this.http = new config.loader(config) as Loader<C>;
      this.stats = this.http.stats;
    }

    load(context: C, config: LoaderConfiguration, callbacks: LoaderCallbacks<C>): void {
      const start = performance.now();
      this.context = context;
      this.callbacks = callbacks;
      this.poll = () => {
        const now = performance.now();
        const result = waiting.has(this.poll) ? answer(context, now - start) : "wait";
        if (result === "wait") return;
        waiting.delete(this.poll);
        if (result === "http") {
          this.http.load(context, config, callbacks);
          return;
        }
        const size = typeof result.data === "string" ? result.data.length : result.data.byteLength;
        Object.assign(this.stats, { loaded: size, total: size, loading: { start, first: now, end: now } });
        callbacks.onSuccess({ url: context.url, data: result.data, code: 200 }, this.stats, context, null);
      };
      waiting.add(this.poll);
      queueMicrotask(this.poll);
    }

    abort(): void {
      if (waiting.delete(this.poll) && this.context) {
        this.stats.aborted = true;
        this.callbacks?.onAbort?.(this.stats, this.context, null);
      } else this.http.abort();
    }

    destroy(): void {
      waiting.delete(this.poll);
      this.http.destroy();
    }
  };
}
