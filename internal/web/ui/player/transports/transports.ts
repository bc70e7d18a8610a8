// The ways to play a video. The recovery policy chooses among them. Except for push and native
// playback, each transport's code is a separate download.
import type { Live } from "../../api/lives.ts";
import { hasMediaSource } from "../../early.ts";
import type { Sharing } from "../../mesh/sharing.ts";
import { sharedReplay } from "../../mesh/transport.ts";
import { PushSource } from "../../moq/source.ts";
import { classicUrl, nativeUrl } from "./classic.ts";
import { startAllowance } from "./link.ts";
import { NativeSource } from "./native.ts";
import type { PlayerContext, Request, Transport } from "./transport.ts";

export const requested = new URLSearchParams(location.search).get("transport");

export { hasMediaSource };

/** Apple's WebKit, which every iOS browser uses, stalls when playbackRate changes (WebKit bug 208142). */
export const appleWebKit = navigator.vendor === "Apple Computer, Inc.";
const firefoxVersion = Number(/Firefox\/(\d+)/.exec(navigator.userAgent)?.[1]);

/** Safari and older Firefox stop accepting streams (WebKit bug 319818, Mozilla bug 2046262). */
export const hasWebTransport = "WebTransport" in window && !appleWebKit && !(firefoxVersion < 153);

/** WebRTC carries only the main rendition. */
const isMainVideo = ({ player, live, mode }: Request) =>
  mode.kind === "live" && (!!live.videoCodec || !live.audioCodec) && !player.audioOnly && !player.needsRenditions();

/** Whether to play a radio stream from /listen. */
function needsListen({ player, live, mode }: Request): boolean {
  if (mode.kind !== "live" || live.host || live.videoCodec) return false;
  // Apple's HLS takes neither MP3 nor Opus in MP4 segments.
  if (/MP3|Opus/.test(live.audioCodec)) return appleWebKit || !hasMediaSource();
  // iOS suspends a hidden page that falls silent, and /listen has enough buffer for a short outage.
  return /AAC/.test(live.audioCodec) && appleWebKit && !player.tiled;
}

const isAudio = (live: Live | undefined) => !!live?.audioCodec && !live.videoCodec;

/** On a short line, hls.js would cost each listener as much as eight seconds of audio. */
const sharesWithoutHls = (live: Live) => isAudio(live) && !!live.mesh?.prefill && !appleWebKit;

/** The least distance to the live edge, in s. */
function pushHoldBack({ player, live }: Request): number {
  if (player.tiled) return 1; // the decoders compete for the CPU
  if (player.audioOnly || isAudio(live)) return 0.6; // often played in the background
  return appleWebKit || firefoxVersion ? 0.45 : 0.22; // Chromium's audio underruns at 0.2 while catching up
}

function push(name: "webtransport" | "websocket"): Transport {
  const udp = name === "webtransport";
  return {
    name,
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
      const url = servers.url(moq.url);
      // After a node has failed, media may have to wait for the encoder to reconnect.
      const patient = servers.failedOver && !udp;
      const options = {
        endpoint: udp ? { ...moq, url } : { url },
        channel: live.push && player.updates.channel,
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

export const transports: Transport[] = [
  {
    name: "cdn",
    supports: ({ player, live }) => usesCdn(live, player.sharing),
    async load() {
      const [{ HlsSource }, { cdnLoader }] = await Promise.all([loadHls(), import("../hls/cdn.ts")]);
      if (!HlsSource.supported) return undefined;
      return ({ player, live, url, mode }, listener) =>
        new HlsSource(
          player.video,
          mode.kind === "live" ? classicUrl(url) : url, // few proxies can share blocking requests in time
          mode,
          listener,
          player.wish(),
          player.servers,
          undefined,
          (Http) => cdnLoader(Http, live.cdn ?? "", player.proxy),
        );
    },
  },
  sharedReplay,
  {
    name: "mesh",
    supports: ({ player, live, mode }) =>
      mode.kind === "live" && !player.tiled && player.sharing.wanted(live) && hasMediaSource(),
    async load({ player, live }) {
      const { takeMesh, openAudio } = await prepareMesh(player, live);
      if (sharesWithoutHls(live)) return openAudio;
      const { HlsSource } = await loadHls();
      if (!HlsSource.supported) return undefined;
      return ({ url, mode }, listener) =>
        new HlsSource(player.video, url, mode, listener, player.wish(), player.servers, takeMesh(player, live));
    },
  },
  push("webtransport"),
  {
    name: "whep",
    supports: (request) => isMainVideo(request) && !!request.live.whepUrl && "RTCPeerConnection" in window,
    async load() {
      const { WhepSource } = await import("./whep.ts");
      return ({ player, live }, listener) =>
        new WhepSource(player.video, player.servers.url(live.whepUrl ?? ""), player.margin, listener);
    },
  },
  push("websocket"),
  {
    name: "listen",
    supports: needsListen,
    load: async () => (await import("../../radio/source.ts")).openListen,
  },
  {
    name: "hls",
    supports: ({ live, url }) => url !== live.fileUrl && hasMediaSource(),
    async load({ live }) {
      const { HlsSource } = await loadHls();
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
      return (request, listener) => new NativeSource(request.player.video, nativeUrl(request), request.mode, listener);
    },
  },
];

export let hlsLoaded = false;

async function loadHls() {
  const module = await import("../hls/hls.ts");
  hlsLoaded = true;
  return module;
}

/**
 * Loads the mesh's code and, if the server's line is short, a first buffer from other viewers. A viewer who is already
 * watching continues meanwhile.
 */
export async function prepareMesh(player: PlayerContext, live: Live) {
  const hls = sharesWithoutHls(live) ? undefined : loadHls();
  const prefill = async () => {
    const module = await import("../../mesh/start.ts");
    if (!hls) await module.prefillAudio(player, live);
    else if (live.mesh?.prefill) await module.prefill(player, live);
    return module;
  };
  const [module] = await Promise.all([prefill(), hls]);
  return module;
}

/** In ms. */
const minPrefetchDelay = 20_000;
const prefetchSpread = 40_000;

/**
 * Downloads hls.js before it is needed, since the link may be slow or the page's node gone by then.
 * The random delay keeps these downloads apart from a crowd's arrival. A lone server's listeners do without: they have
 * no lower quality or other node to turn to, and the server's line may be sized for audio.
 */
export function prefetchFallback(player: PlayerContext): void {
  if (!hasMediaSource()) return;
  const prefetch = () => {
    const struggling = ["connecting", "buffering", "unreachable", "full"].includes(player.phase);
    const isNeedless = isAudio(player.live) && !player.servers.clustered;
    if (struggling || isNeedless || !navigator.onLine) prefetchFallback(player);
    else loadHls().catch(() => undefined);
  };
  setTimeout(prefetch, minPrefetchDelay + prefetchSpread * Math.random());
}
