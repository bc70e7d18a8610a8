// WhepSource plays the live edge over WebRTC. It cannot seek: rewinding opens another source.

import type { Margin } from "../pacing/margin.ts";
import { startAllowance } from "./link.ts";
import { type Counters, interval, Reception } from "./reception.ts";
import type { Position, Source, SourceListener } from "./source.ts";

/** Time to connect and decode a frame. It leaves the next transport over a second of 3 s. In ms. */
const startTimeout = 1800;

/** A player that stays paused gives up its connection after this long. In s. */
const pauseTimeout = 10;

/**
 * Converted audio plays at least this much later than video could. The browser would find that out
 * itself, but only after several seconds out of sync. In ms.
 */
const audioDelay = 150;

export class WhepSource implements Source {
  readonly way = "whep";
  readonly pushed = true;
  readonly realtime = { flowing: true, buffer: 0 };
  private readonly pc = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
  private readonly reception = new Reception();
  private readonly closed = new AbortController();
  private session: URL | undefined;
  private readonly startTimer: ReturnType<typeof setTimeout>;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private hasAudio = false;
  private pausedFor = 0;
  private suspended = false;

  constructor(
    private readonly video: HTMLVideoElement,
    url: string,
    private readonly margin: Margin,
    private readonly listener: SourceListener,
  ) {
    const { pc } = this;
    const { signal } = this.closed;
    const { receiver } = pc.addTransceiver("video", { direction: "recvonly" });
    const stream = new MediaStream([receiver.track]);
    pc.addTransceiver("audio", { direction: "recvonly" });
    pc.ontrack = ({ track, streams }) => {
      stream.addTrack(track);
      // For a source without audio, the browser still reports an audio track, but in no stream.
      this.hasAudio ||= track.kind === "audio" && streams.length > 0;
      this.sizeBuffers();
    };
    pc.onconnectionstatechange = () => {
      if (pc.connectionState !== "connected") return;
      pc.onconnectionstatechange = null;
      void this.poll();
    };
    video.srcObject = stream;
    video.addEventListener("play", () => this.suspended && this.resume(), { signal });
    addEventListener("pagehide", () => this.suspend(), { signal });
    addEventListener("pageshow", () => this.suspended && this.resume(), { signal });
    const timeout = startTimeout + startAllowance();
    this.startTimer = setTimeout(() => video.videoWidth > 0 || listener.failed("no video arrived"), timeout);
    this.connect(new URL(url, location.href)).catch((e) => this.suspended || listener.failed(String(e)));
  }

  position(): Position | undefined {
    const { latency } = this.reception;
    return latency === undefined ? undefined : { delay: latency, holdBack: latency };
  }

  reach(): undefined {
    return undefined;
  }

  suspend(): void {
    this.suspended = true;
    clearTimeout(this.startTimer);
    clearTimeout(this.timer);
    // Closing an established connection already ends the session on the server.
    if (this.session && this.pc.onconnectionstatechange)
      fetch(this.session, { method: "DELETE", keepalive: true }).catch(() => undefined);
    this.session = undefined;
    this.pc.close();
  }

  resume(): void {
    this.listener.changed();
  }

  mend(): void {
    this.listener.changed();
  }

  close(): void {
    this.closed.abort();
    this.suspend();
    this.video.srcObject = null;
  }

  /** The offer needs no candidates: the server learns the address from the connectivity checks. */
  private async connect(url: URL): Promise<void> {
    const offer = await this.pc.createOffer();
    // Chromium decodes Opus as mono unless its own description asks for stereo.
    const sdp = (offer.sdp ?? "").replace("minptime=10;useinbandfec=1", "$&;stereo=1");
    await this.pc.setLocalDescription({ type: "offer", sdp });
    url.searchParams.set("heartbeat", "1"); // this page reports its viewer itself
    const response = await fetch(url, { method: "POST", headers: { "Content-Type": "application/sdp" }, body: sdp });
    if (response.status !== 201) throw new Error(`HTTP ${response.status}`);
    this.session = new URL(response.headers.get("Location") ?? "", url);
    if (this.suspended) this.suspend();
    else await this.pc.setRemoteDescription({ type: "answer", sdp: await response.text() });
  }

  private sizeBuffers(): void {
    for (const receiver of this.pc.getReceivers()) {
      const least = this.hasAudio && receiver.track.kind === "video" ? audioDelay : 0;
      const target = least + Math.round(1000 * this.reception.margin);
      if ("jitterBufferTarget" in receiver && receiver.jitterBufferTarget !== target)
        receiver.jitterBufferTarget = target;
    }
  }

  private async poll(): Promise<void> {
    const { pc, reception, realtime, listener } = this;
    const report = await pc.getStats().catch(() => undefined);
    if (this.suspended) return;
    if (!report || pc.getReceivers()[0]?.transport?.state === "closed") {
      // The API tells whether the stream has ended or can no longer be played this way.
      realtime.flowing = false;
      listener.trouble("other", "closed by the server");
      return;
    }
    reception.add(countersOf(report));
    listener.loaded(reception.growth("mediaBytes", interval), interval);
    listener.late(reception.late);
    listener.froze(reception.freeze);
    reception.approach(this.margin.seconds);
    this.sizeBuffers();
    realtime.buffer = reception.buffer;
    if (realtime.flowing !== reception.flowing) {
      realtime.flowing = reception.flowing;
      listener.flowing(realtime.flowing);
    }
    this.pausedFor = this.video.paused ? this.pausedFor + interval : 0;
    if (reception.failure) listener.failed(reception.failure);
    else if (this.pausedFor > pauseTimeout) this.suspend();
    else this.timer = setTimeout(() => void this.poll(), interval * 1000);
  }
}

function countersOf(report: RTCStatsReport): Counters {
  const c: Counters = {
    transportBytes: 0,
    mediaBytes: 0,
    videoBytes: 0,
    frames: 0,
    bufferTime: 0,
    decodeTime: 0,
    frozenTime: 0,
    nacks: 0,
    roundTrip: 0,
    silence: 0,
  };
  const silences: number[] = [];
  report.forEach((stats: RTCStats) => {
    if (stats.type === "candidate-pair") {
      const pair = stats as RTCIceCandidatePairStats;
      c.transportBytes += pair.bytesReceived ?? 0;
      if (pair.nominated) c.roundTrip = pair.currentRoundTripTime ?? 0;
    }
    if (stats.type !== "inbound-rtp") return;
    const rtp = stats as RTCInboundRtpStreamStats;
    c.mediaBytes += rtp.bytesReceived ?? 0;
    if (rtp.lastPacketReceivedTimestamp) silences.push((rtp.timestamp - rtp.lastPacketReceivedTimestamp) / 1000);
    if (rtp.kind !== "video") return;
    c.videoBytes = rtp.bytesReceived ?? 0;
    c.frames = rtp.framesDecoded ?? 0;
    c.bufferTime = rtp.jitterBufferDelay ?? 0;
    c.decodeTime = rtp.totalDecodeTime ?? 0;
    c.frozenTime = rtp.totalFreezesDuration ?? 0;
    c.nacks = rtp.nackCount ?? 0;
  });
  if (silences.length > 0) c.silence = Math.min(...silences);
  return c;
}
