// Publisher sends the browser's tracks to the WHIP endpoint (RFC 9725), and reconnects when the
// connection drops.
import { ignoreFailure } from "../api/call.ts";
import type { Key } from "../i18n.ts";

export type Phase = "connecting" | "live" | "reconnecting";

export interface Report {
  phase: Phase;
  /** In bit/s. Absent until it has been measured. */
  bitRate?: number;
}

export interface Options {
  /** In bit/s. */
  audioBitRate?: number;
  /** Called before each reconnect, to check whether another source has taken over. */
  isReplaced?: () => Promise<boolean>;
  /** Called when the server has ended the session, to check whether to reconnect anyway. */
  mayReturn?: () => Promise<boolean>;
}

/** A failure with a message for the user. */
export class Problem extends Error {
  constructor(
    readonly key: Key,
    /** Whether another attempt may succeed. */
    readonly temporary = false,
  ) {
    super(key);
  }
}

// All in ms.
const connectTimeout = 10_000;
const disconnectTimeout = 3000;
const reconnectTimeout = 5 * 60_000;
const pollInterval = 500;
const retryInterval = 2000;

const maxVideoBitRate = 2_500_000;

/** In order of preference: all viewers can play H.264. */
const videoCodecs = ["video/h264", "video/av1", "video/h265"];

const refusals: Record<number, Key> = {
  401: "browser.error.key",
  403: "browser.error.refused",
  409: "browser.error.busy",
  422: "browser.error.codec",
};

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns the video codecs that this browser can send and the server accepts. */
export function usableCodecs(): RTCRtpCodec[] {
  const all = RTCRtpSender.getCapabilities("video")?.codecs ?? [];
  return videoCodecs.flatMap((type) =>
    all.filter((c) => c.mimeType.toLowerCase() === type && !c.sdpFmtpLine?.includes("packetization-mode=0")),
  );
}

export class Publisher {
  private pc: RTCPeerConnection | undefined;
  private senders = new Map<string, RTCRtpSender>();
  private session: URL | undefined;
  private stopped = false;

  constructor(
    private readonly key: string,
    private readonly stream: MediaStream,
    private readonly report: (report: Report) => void,
    private readonly options: Options = {},
  ) {}

  /** Publishes until stop is called. It throws a Problem if it cannot continue. */
  async run(): Promise<void> {
    let giveUpAt = 0; // the first attempt is not repeated
    this.report({ phase: "connecting" });
    while (!this.stopped) {
      try {
        if (giveUpAt > 0 && (await this.options.isReplaced?.())) throw new Problem("browser.error.ended");
        if (this.stopped) return;
        await this.watch(await this.connect());
        giveUpAt = performance.now() + reconnectTimeout;
        if (!this.stopped) this.report({ phase: "reconnecting" });
        if (!this.stopped && (await this.wasExpelled())) throw new Problem("browser.error.ended");
      } catch (error) {
        const problem = error instanceof Problem ? error : new Problem("browser.error.server", true);
        if (this.stopped) return;
        if (!problem.temporary || performance.now() > giveUpAt) throw problem;
        await sleep(retryInterval);
      } finally {
        this.pc?.close(); // without a DELETE, the server waits for the next connection
      }
    }
  }

  /** Sends the stream's current tracks in place of the previous ones. */
  async replaceTracks(): Promise<void> {
    if (this.pc?.signalingState === "closed") return;
    const tracks = this.stream.getTracks().filter((track) => track.readyState === "live");
    await Promise.all(tracks.map((track) => this.senders.get(track.kind)?.replaceTrack(track)));
  }

  /** Makes the server treat the following stop as a lost connection. */
  abandon(): void {
    this.session = undefined;
  }

  /** Ends the broadcast. */
  stop(): void {
    this.stopped = true;
    this.pc?.close();
    if (this.session) this.request("DELETE", this.session).catch(ignoreFailure); // otherwise it ends after the grace period
  }

  private request(method: string, url: URL | string, sdp?: string): Promise<Response> {
    const headers = { Authorization: `Bearer ${this.key}`, ...(sdp ? { "Content-Type": "application/sdp" } : {}) };
    return fetch(url, {
      method,
      headers,
      body: sdp ?? null,
      keepalive: method === "DELETE",
      signal: AbortSignal.timeout(connectTimeout),
    });
  }

  /** The offer needs no candidates: the server learns the address from the connectivity checks. */
  private async connect(): Promise<RTCPeerConnection> {
    const pc = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
    this.pc = pc;
    this.senders = new Map(this.stream.getTracks().map((track) => [track.kind, this.addTrack(pc, track)]));
    await pc.setLocalDescription();
    await this.keepResolution();
    const response = await this.request("POST", "/whip", pc.localDescription?.sdp);
    // The key stays in use for a few seconds after a connection drops.
    if (response.status !== 201)
      throw new Problem(
        refusals[response.status] ?? "browser.error.server",
        ![401, 403, 422].includes(response.status),
      );
    this.session = new URL(response.headers.get("Location") ?? "", response.url);
    if (this.stopped) this.stop();
    await pc.setRemoteDescription({ type: "answer", sdp: await response.text() });
    for (
      const deadline = performance.now() + connectTimeout;
      pc.connectionState !== "connected";
      await sleep(pollInterval / 5)
    ) {
      if (this.stopped || pc.connectionState === "failed" || performance.now() > deadline)
        throw new Problem("browser.error.network", true);
    }
    return pc;
  }

  private addTrack(pc: RTCPeerConnection, track: MediaStreamTrack): RTCRtpSender {
    const video = track.kind === "video";
    const maxBitrate = video ? maxVideoBitRate : this.options.audioBitRate;
    const transceiver = pc.addTransceiver(track, {
      direction: "sendonly",
      streams: [this.stream],
      sendEncodings: [maxBitrate ? { maxBitrate } : {}],
    });
    try {
      if (video) transceiver.setCodecPreferences?.(usableCodecs());
    } catch {
      // Some browsers accept only codecs that they can also receive. The server then chooses.
    }
    return transceiver.sender;
  }

  /** A change of resolution interrupts viewers, so a weak link lowers the frame rate instead. */
  private async keepResolution(): Promise<void> {
    const sender = this.senders.get("video");
    await sender
      ?.setParameters({ ...sender.getParameters(), degradationPreference: "maintain-resolution" })
      .catch(ignoreFailure);
  }

  /** Reports the bit rate until the connection is lost or closed. */
  private async watch(pc: RTCPeerConnection): Promise<void> {
    const samples: { at: number; bytes: number }[] = [];
    let connectedAt = performance.now();
    while (
      !this.stopped &&
      pc.getSenders()[0]?.transport?.state === "connected" &&
      performance.now() - connectedAt < disconnectTimeout
    ) {
      const now = { at: performance.now(), bytes: 0 };
      (await pc.getStats().catch(ignoreFailure))?.forEach((stats: RTCOutboundRtpStreamStats) => {
        if (stats.type === "outbound-rtp") now.bytes += stats.bytesSent ?? 0;
      });
      // Four seconds span two keyframes.
      const oldest = samples.push(now) > 8 ? samples.shift() : samples[0];
      const measured =
        oldest && oldest !== now ? { bitRate: ((now.bytes - oldest.bytes) * 8000) / (now.at - oldest.at) } : {};
      if (!this.stopped)
        this.report({ phase: pc.connectionState === "connected" ? "live" : "reconnecting", ...measured });
      await sleep(pollInterval);
      if (pc.connectionState === "connected") connectedAt = performance.now();
    }
  }

  /** Reconnecting would undo "End broadcast", or take the stream back from another encoder. */
  private async wasExpelled(): Promise<boolean> {
    const response = this.session && (await this.request("GET", this.session).catch(ignoreFailure));
    return response?.status === 410 && !(await this.options.mayReturn?.());
  }
}
