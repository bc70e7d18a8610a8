// The ways to play a video, best first. The player uses the first one that supports a request, and
// moves to the next if it fails. Each transport's code is a separate download.
import type { Live } from "../api/lives.ts";
import { sharedReplay } from "../mesh/transport.ts";
import { NativeSource } from "./native.ts";
import type { Player } from "./player.ts";
import type { Mode, Source, SourceListener } from "./source.ts";

export interface Request {
  player: Player;
  live: Live;
  /** The HLS playlist or the file for this mode. */
  url: string;
  mode: Mode;
}

export type Open = (request: Request, listener: SourceListener) => Source;

export interface Transport {
  name: string;
  supports(request: Request): boolean;
  /** Resolves to undefined if the loaded code finds that the browser lacks something. */
  load(request: Request): Promise<Open | undefined>;
}

const hasMediaSource = () => "MediaSource" in window || "ManagedMediaSource" in window;

export const transports: Transport[] = [
  sharedReplay,
  {
    name: "mesh",
    supports: ({ player, live, mode }) => mode.kind === "live" && player.sharing.wanted(live) && hasMediaSource(),
    async load() {
      const [{ HlsSource }, { Mesh }] = await Promise.all([import("./hls.ts"), import("../mesh/loader.ts")]);
      if (!HlsSource.supported) return undefined;
      return ({ player: { video, sharing }, live, url, mode }, listener) =>
        new HlsSource(video, url, mode, listener, new Mesh(live.mesh?.url ?? "", video, sharing.traffic));
    },
  },
  {
    name: "whep",
    // Audio alone uses HLS, which is cheap for the server and leaves the connection to a viewer.
    supports: ({ player, live, mode }) =>
      mode.kind === "live" &&
      !!live.whepUrl &&
      (!!live.videoCodec || !live.audioCodec) &&
      !player.audioOnly &&
      "RTCPeerConnection" in window,
    async load() {
      const { WhepSource } = await import("./whep.ts");
      return ({ player, live }, listener) => new WhepSource(player.video, live.whepUrl ?? "", listener);
    },
  },
  {
    name: "hls",
    supports: ({ live, url }) => url !== live.fileUrl && hasMediaSource(),
    async load({ live }) {
      const { HlsSource } = await import("./hls.ts");
      if (!HlsSource.supported) return undefined;
      if (live.host) await HlsSource.loadWhole();
      return ({ player, url, mode }, listener) => new HlsSource(player.video, url, mode, listener);
    },
  },
  {
    name: "native",
    supports: ({ player, live, url }) => url === live.fileUrl || NativeSource.supported(player.video),
    async load() {
      return ({ player, url, mode }, listener) => new NativeSource(player.video, url, mode, listener);
    },
  },
];

/** Downloads hls.js in the background: when the fallback is needed, the server may be unreachable. */
export function prefetchFallback(): void {
  if (hasMediaSource()) import("./hls.ts").catch(() => undefined);
}

/** In ms. */
const ownHeadStart = 300;
const probeTimeout = 3000;

/** Returns the URL of a playlist on this page's server if that responds, otherwise on another one. */
export async function findPlaylist(path: string, servers: string[]): Promise<string> {
  const done = new AbortController();
  const timer = setTimeout(() => done.abort(), probeTimeout);
  const probe = async (url: string, delay: number) => {
    await new Promise((resolve) => setTimeout(resolve, delay));
    if (!(await fetch(url, { signal: done.signal, cache: "no-store" })).ok) throw new Error("playlist unavailable");
    return url;
  };
  const url = await Promise.any([
    probe(path, 0),
    ...servers.map((s) => probe(new URL(path, s).href, ownHeadStart)),
  ]).catch(() => path);
  clearTimeout(timer);
  done.abort();
  return url;
}
