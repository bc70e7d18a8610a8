// Loaders for hls.js that answer from the mesh where they can, and over HTTP otherwise.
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
import { playoutDelay } from "./scheduler.ts";
import { Session } from "./session.ts";
import type { Traffic } from "./sharing.ts";

/** A part that is this close to the playhead is fetched from the node. In s. */
const urgent = 0.4;
/** The longest wait for a part. In ms. */
const partTimeout = 3000;
/** Between two attempts to join; up to twice as long at random. In ms. */
const rejoinDelay = 5000;
/** A player that loads only whole segments for this long has left the live edge. In ms. */
const edgeTimeout = 10_000;

type Answer = { data: string | ArrayBuffer } | "wait" | "http";

export class Mesh {
  /** The distance to keep from the live edge, in s: the playout delay and one part. */
  readonly holdBack = playoutDelay / 1000 + 0.2;
  readonly config: Partial<HlsConfig>;
  private readonly waiting = new Set<() => void>();
  private session: Session | undefined;
  private rendition = "";
  private joinAt = 0;
  private lastPartAt = performance.now();

  constructor(
    private readonly path: string,
    private readonly video: HTMLVideoElement,
    readonly traffic: Traffic,
  ) {
    this.config = {
      liveSyncDuration: this.holdBack,
      pLoader: loaderClass<PlaylistLoaderContext>(this.waiting, (context) => this.playlist(context)),
      fLoader: loaderClass<FragmentLoaderContext>(this.waiting, (context, waited) => this.part(context, waited)),
    };
  }

  /** Leaves the swarm until the next playlist request. */
  leave(): void {
    this.session?.close();
    this.joinAt = 0;
  }

  private join(playlistUrl: string): Session | undefined {
    const rendition = fileName(playlistUrl).replace(/\.m3u8$/, "");
    if (rendition !== this.rendition) this.leave();
    if ((!this.session || this.session.closed) && performance.now() >= this.joinAt) {
      this.rendition = rendition;
      this.joinAt = performance.now() + rejoinDelay * (1 + Math.random());
      const url = `${location.origin.replace("http", "ws")}${this.path}/${rendition}`;
      this.session = new Session(url, playlistUrl, this.traffic, () => {
        for (const poll of this.waiting) queueMicrotask(poll);
      });
    }
    if (this.session) this.session.base = playlistUrl;
    return this.session;
  }

  private playlist({ type, url, deliveryDirectives }: PlaylistLoaderContext): Answer {
    const session = type === "level" ? this.join(url) : undefined;
    if (!session || session.closed || !session.playlist.fresh(performance.now())) return "http";
    return session.playlist.has(deliveryDirectives?.msn, deliveryDirectives?.part)
      ? { data: session.playlist.text }
      : "wait";
  }

  private part({ url, frag, part }: FragmentLoaderContext, waited: number): Answer {
    const { session } = this;
    const now = performance.now();
    if (part) this.lastPartAt = now;
    else if (frag.sn !== "initSegment" && now - this.lastPartAt > edgeTimeout) {
      session?.close(); // staying would download everything twice
      this.joinAt = now + rejoinDelay;
    }
    const entry = session?.parts.get(fileName(url));
    if (!session || !entry || !part) return "http";
    if (entry.data) {
      if (entry.fromPeer) this.traffic.fromPeers += entry.data.length;
      return { data: entry.data.slice().buffer }; // hls.js may modify it
    }
    if (entry.fetched || session.closed || waited > partTimeout) return "http";
    if (part.start - this.video.currentTime < urgent) session.scheduler.hurry(entry.seq);
    return "wait";
  }
}

function fileName(url: string): string {
  return new URL(url).pathname.replace(/.*\//, "");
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
