// A loader for hls.js that requests media from a caching proxy. If the proxy fails or is slow, the
// request is repeated at the node, so playback continues from its buffer.
import type { HlsConfig, Loader, LoaderCallbacks, LoaderConfiguration, LoaderContext, LoaderStats } from "hls.js";
import type { ProxyStatus } from "../transports/transport.ts";

const hlsPrefix = "/static/streaming-playlists/hls/";

/** How long the proxy may take to start a response, in ms. The player has about three segments in reserve. */
const firstByteTimeout = 2500;
/** The same before any media has arrived: the node holds the playlist of a new stream until a segment is complete. */
const startTimeout = 6000;

/** Returns the URL of a file at the proxy, or undefined if the proxy must not see the request. */
export function cdnUrl(url: string, cdn: string): string | undefined {
  const { pathname, searchParams } = new URL(url, cdn);
  if (!pathname.startsWith(hlsPrefix) || pathname.endsWith(".json") || searchParams.has("videoFileToken")) {
    return undefined;
  }
  searchParams.delete("resume");
  const query = searchParams.toString();
  return cdn + pathname.slice(hlsPrefix.length) + (query && `?${query}`);
}

export function cdnLoader(Http: HlsConfig["loader"], cdn: string, proxy: ProxyStatus): HlsConfig["loader"] {
  let started = false;
  return class implements Loader<LoaderContext> {
    context: LoaderContext | null = null;
    readonly stats: LoaderStats;
    private http: Loader<LoaderContext>;

    constructor(private readonly config: HlsConfig) {
      this.http = new Http(config);
      this.stats = this.http.stats;
    }

    load(context: LoaderContext, policy: LoaderConfiguration, callbacks: LoaderCallbacks<LoaderContext>) {
      const { stats } = this;
      this.context = context;
      this.http.stats = stats; // failoverLoader may have replaced it
      const url = proxy.usable() && cdnUrl(context.url, cdn);
      if (!url) {
        this.http.load(context, policy, callbacks);
        return;
      }
      const useNode = () => {
        proxy.failed();
        this.http.destroy();
        stats.loading.start = 0;
        this.http = new Http(this.config);
        this.load(context, policy, callbacks);
      };
      const loadPolicy = { ...policy.loadPolicy, maxTimeToFirstByteMs: started ? firstByteTimeout : startTimeout };
      this.http.load(
        { ...context, url },
        { ...policy, loadPolicy: { ...loadPolicy, timeoutRetry: null, errorRetry: null } },
        {
          // hls.js sees only the node's URLs, so that its playlists stay valid without the proxy.
          onSuccess: (response, _, __, xhr) => {
            started ||= typeof response.data !== "string";
            callbacks.onSuccess({ ...response, url: context.url }, stats, context, xhr);
          },
          onError: useNode,
          onTimeout: useNode,
          onAbort: (_, __, xhr) => callbacks.onAbort?.(stats, context, xhr),
        },
      );
    }

    abort(): void {
      this.http.abort();
    }

    destroy(): void {
      this.http.destroy();
    }
  };
}
