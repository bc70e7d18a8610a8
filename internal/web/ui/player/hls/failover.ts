// A loader for hls.js that sends each request to the player's current node. All nodes serve the
// same files, so a move only repeats the pending requests, and playback is not restarted.
import type { HlsConfig, Loader, LoaderCallbacks, LoaderConfiguration, LoaderContext, LoaderStats } from "hls.js";
import { type Servers, silenceTimeout } from "../recovery/servers.ts";

/** Bounds the repeats of one request, in case each node refuses it. */
const maxMoves = 3;

/** @param silent is called repeatedly while a request makes no progress */
export function failoverLoader(Http: HlsConfig["loader"], servers: Servers, silent: () => void): HlsConfig["loader"] {
  return class implements Loader<LoaderContext> {
    context: LoaderContext | null = null;
    readonly stats: LoaderStats;
    private http: Loader<LoaderContext>;
    private settle = (): void => undefined;

    constructor(private readonly config: HlsConfig) {
      this.http = new Http(config);
      this.stats = this.http.stats;
    }

    load(context: LoaderContext, policy: LoaderConfiguration, callbacks: LoaderCallbacks<LoaderContext>, moves = 0) {
      const { stats } = this;
      this.context = context;
      let pending = true;
      let loaded = 0;
      const watchdog = setInterval(() => {
        if (stats.loaded === loaded) silent();
        loaded = stats.loaded;
      }, silenceTimeout);
      const unsubscribe = servers.onMove(() => {
        if (!pending || moves >= maxMoves) return;
        this.destroy();
        // hls.js and the mesh hold on to stats, so the new request must fill the same object.
        stats.loading.start = 0;
        this.http = Object.assign(new Http(this.config), { stats });
        this.load(context, policy, callbacks, moves + 1);
      });
      this.settle = () => {
        pending = false;
        clearInterval(watchdog);
        unsubscribe();
      };
      const finish = (report: () => void) => {
        if (!pending) return;
        this.settle();
        report();
      };
      // hls.js sees only the original URLs, so that its playlists do not change with the node.
      this.http.load({ ...context, url: servers.url(context.url) }, policy, {
        onSuccess: (response, _, __, xhr) =>
          finish(() => callbacks.onSuccess({ ...response, url: context.url }, stats, context, xhr)),
        onError: async (error, _, xhr) => {
          // A full node refuses only the multivariant playlist.
          if (error.code === 0 || error.code >= 500) await servers.check(true, context.type === "manifest");
          finish(() => callbacks.onError(error, context, xhr, stats));
        },
        onTimeout: (_, __, xhr) => finish(() => callbacks.onTimeout(stats, context, xhr)),
        onAbort: (_, __, xhr) => finish(() => callbacks.onAbort?.(stats, context, xhr)),
      });
    }

    abort(): void {
      this.http.abort();
      this.settle();
    }

    destroy(): void {
      this.settle();
      this.http.destroy();
    }

    getCacheAge(): number | null {
      return this.http.getCacheAge?.() ?? null;
    }

    getResponseHeader(name: string): string | null {
      return this.http.getResponseHeader?.(name) ?? null;
    }
  };
}
