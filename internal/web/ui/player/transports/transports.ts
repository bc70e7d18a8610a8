// The ways to play a video, best first. The player uses the first one that supports a request, and
// moves to the next if it fails. Except for push, each transport's code is a separate download.
import type { Live } from "../../api/lives.ts";
import type { Sharing } from "../../mesh/sharing.ts";
import { sharedReplay } from "../../mesh/transport.ts";
import { PushSource } from "../../moq/source.ts";
import { latencyMode } from "../pacing/margin.ts";
import { startAllowance } from "./link.ts";
import { NativeSource } from "./native.ts";
import type { Request, Transport } from "./transport.ts";

const requested = new URLSearchParams(location.search).get("transport");

const hasMediaSource = () => "MediaSource" in window || "ManagedMediaSource" in window;

/** Apple's WebKit, which every iOS browser uses, stalls when playbackRate changes (WebKit bug 208142). */
export const appleWebKit = navigator.vendor === "Apple Computer, Inc.";
const firefoxVersion = Number(/Firefox\/(\d+)/.exec(navigator.userAgent)?.[1]);

/** Safari and older Firefox stop accepting streams (WebKit bug 319818, Mozilla bug 2046262). */
const hasWebTransport = "WebTransport" in window && !appleWebKit && !(firefoxVersion < 153);

/** WebRTC carries only the main rendition. */
const isMainVideo = ({ player, live, mode }: Request) =>
  mode.kind === "live" && (!!live.videoCodec || !live.audioCodec) && !player.audioOnly && !player.needsRenditions();

/** Apple's HLS takes neither MP3 nor Opus in MP4 segments. */
const needsListen = ({ live, mode }: Request) =>
  mode.kind === "live" &&
  !live.host &&
  !live.videoCodec &&
  /MP3|Opus/.test(live.audioCodec) &&
  (appleWebKit || !hasMediaSource());

/** The least distance to the live edge, in s. */
function pushHoldBack({ player, live }: Request): number {
  if (player.tiled) return 1; // the decoders compete for the CPU
  if (player.audioOnly || (live.audioCodec && !live.videoCodec)) return 0.6; // often played in the background
  return appleWebKit || firefoxVersion ? 0.45 : 0.22; // Chromium's audio underruns at 0.2 while catching up
}

function push(name: string, udp: boolean): Transport {
  return {
    name,
    udp,
    push: true,
    supports: (request) =>
      request.mode.kind === "live" &&
      !needsListen(request) &&
      hasMediaSource() &&
      (udp ? hasWebTransport && !!request.live.moq?.webTransportUrl : !!request.live.moq),
    async load(request) {
      const { player, live, fallback } = request;
      const [{ servers }, { moq }] = [player, live];
      if (!moq) return undefined;
      const pinned = udp && requested === name;
      const url = servers.url(moq.url);
      // After a node has failed, media may have to wait for the encoder to reconnect.
      const patient = servers.failedOver && !pinned;
      const options = {
        endpoint: udp ? { ...moq, url } : { url },
        pinned,
        // 700 and 1800 leave HLS time to start within 3 s. Browsers open several sockets one by one.
        timeout: (player.tiled ? 7000 : fallback ? 700 : patient ? 5000 : 1800) + startAllowance(),
        holdBack: pushHoldBack(request),
        margin: () => player.margin.seconds,
        preroll: player.phase === "connecting" && !fallback ? (player.wish().holdBack ?? 0) : 0,
        audioOnly: player.audioOnly,
        wish: () => player.wish(),
      };
      return (_, listener) => new PushSource(player.video, options, listener);
    },
  };
}

/** Whether to play from the CDN. Viewers who share with each other use it only when the node is full. */
export function usesCdn(live: Live, sharing: Sharing): boolean {
  const mixedContent = location.protocol === "https:" && !live.cdn?.startsWith("https:");
  return !!live.cdn && !mixedContent && hasMediaSource() && (!!live.full || !sharing.wanted(live));
}

const transports: Transport[] = [
  {
    name: "cdn",
    supports: ({ player, live }) => usesCdn(live, player.sharing),
    async load() {
      const [{ HlsSource }, { cdnLoader, classicUrl }] = await Promise.all([
        import("../hls/hls.ts"),
        import("../hls/cdn.ts"),
      ]);
      if (!HlsSource.supported) return undefined;
      return ({ player, live, url, mode }, listener) =>
        new HlsSource(
          player.video,
          mode.kind === "live" ? classicUrl(url) : url,
          mode,
          listener,
          player.wish(),
          player.servers,
          undefined,
          (Http) => cdnLoader(Http, live.cdn ?? ""),
        );
    },
  },
  sharedReplay,
  {
    name: "mesh",
    supports: ({ player, live, mode }) =>
      mode.kind === "live" && !player.tiled && player.sharing.wanted(live) && hasMediaSource(),
    async load() {
      const [{ HlsSource }, { Mesh }] = await Promise.all([import("../hls/hls.ts"), import("../../mesh/loader.ts")]);
      if (!HlsSource.supported) return undefined;
      return ({ player, player: { video, sharing }, live, url, mode }, listener) =>
        new HlsSource(
          video,
          url,
          mode,
          listener,
          player.wish(),
          player.servers,
          new Mesh(live.mesh?.url ?? "", video, sharing.traffic, player.servers),
        );
    },
  },
  push("webtransport", true),
  {
    name: "whep",
    udp: true,
    supports: (request) => isMainVideo(request) && !!request.live.whepUrl && "RTCPeerConnection" in window,
    async load() {
      const { WhepSource } = await import("./whep.ts");
      return ({ player, live }, listener) =>
        new WhepSource(player.video, player.servers.url(live.whepUrl ?? ""), player.margin, listener);
    },
  },
  push("websocket", false),
  {
    name: "listen",
    supports: needsListen,
    load: async () => (await import("../../radio/source.ts")).openListen,
  },
  {
    name: "hls",
    supports: ({ live, url }) => url !== live.fileUrl && hasMediaSource(),
    async load({ live }) {
      const { HlsSource } = await import("../hls/hls.ts");
      if (!HlsSource.supported) return undefined;
      if (live.host) await HlsSource.loadWhole();
      return ({ player, url, mode }, listener) => {
        const source = new HlsSource(player.video, url, mode, listener, player.wish(), player.servers);
        if (mode.kind === "live" && !live.host && !player.tiled) source.startWith(player.margin.seconds);
        return source;
      };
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

/** The transports to try. `?transport=NAME` in the page's URL skips those before NAME. */
export function candidates({ player }: Request): Transport[] {
  const first = transports.findIndex((t) => t.name === requested);
  const { mode } = player.margin;
  if (first >= 0 || mode === latencyMode.lowest) return transports.slice(Math.max(0, first));
  // WebRTC has the lowest delay, but starts with an empty buffer and cannot hold a long one.
  const { weak, holdBack } = player.wish();
  const whep = mode === latencyMode.smoothest || weak || holdBack ? [] : transports.filter((t) => t.name === "whep");
  return transports.flatMap((t) => (t.name === "whep" ? [] : t.name === "websocket" ? [t, ...whep] : t));
}

/**
 * Downloads hls.js in the background: when the fallback is needed, the server may be unreachable. The delay lets the
 * buffer fill first.
 */
export function prefetchFallback(): void {
  if (hasMediaSource()) setTimeout(() => import("../hls/hls.ts").catch(() => undefined), startAllowance());
}
