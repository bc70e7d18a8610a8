// Receiver keeps one of a stream's audio channels playing, over the first transport that works.
import { el } from "../dom.ts";
import { onResumable, playOrRetry } from "../pocket/permission.ts";
import type { Channel, Channels } from "./channels.ts";
import { Activity, type Connect, type Connection, silenceTimeout } from "./connection.ts";
import { connectPush } from "./push.ts";
import { opusType } from "./support.ts";
import { connectWebRTC } from "./webrtc.ts";

/** "absent" means that nothing is being sent, and "paused" that the listener or the phone has paused it. */
export type Reception = "off" | "connecting" | "playing" | "absent" | "paused" | "failing";

export interface Options {
  load(): Promise<Channels>;
  /** Called several times a second. */
  changed(): void;
  /** Whether the listener is admitted even by a full server. */
  isExempt?: boolean;
  /** Set if the audio accompanies a video. */
  video?: {
    /** Returns the video's distance from the live edge, in s. */
    delay(): number;
    url(path: string): string;
  };
}

// All in ms.
const checkInterval = 250;
const waitingPoll = 2500;
const idlePoll = 15_000;
const startTimeout = 4000;
/** A poll that takes longer shows an outage, well before the request fails. */
const slowPoll = 2000;

/** Leaves buffering to the browser, which adds seconds of latency. */
const connectHTTP: Connect = (url, { audio, closed }) => {
  const playback = new Activity();
  audio.src = url.href;
  return {
    check() {
      playback.update(audio.currentTime);
      if (audio.error || audio.ended) closed();
      return playback.within(silenceTimeout);
    },
    close() {
      audio.removeAttribute("src");
      audio.load();
    },
  };
};

const hasWebRTC = "RTCPeerConnection" in window;

export class Receiver {
  readonly audio = el("audio");
  channels: Channels | undefined;
  /** Why the channels could not be loaded. */
  error: unknown;
  /** The chosen channel, or "". */
  code = "";
  /** Whether the latest connection uses push. */
  pushed = false;
  /** The listener has paused the channel. */
  paused = false;
  private connection: Connection | undefined;
  private stream: string | undefined;
  private flowing = false;
  private hasPlayed = false;
  private failures = 0;
  private startedAt = 0;
  private polledAt = -Infinity;
  private pollStartedAt = 0;
  /** The server has replied since the audio stopped, so the network is not the cause. */
  private silenceConfirmed = false;

  constructor(private readonly options: Options) {
    setInterval(() => this.check(), checkInterval);
    addEventListener("pagehide", () => this.disconnect());
    onResumable(() => this.play());
    void this.poll();
  }

  get reception(): Reception {
    if (!this.code) return "off";
    if (this.paused || (this.connection && this.audio.paused)) return "paused";
    if (this.flowing) return this.connection?.early ? "connecting" : "playing";
    const unanswered = this.polledAt === Infinity && performance.now() - this.pollStartedAt > slowPoll;
    if (this.error || unanswered) return "failing";
    if (!this.channel?.speaking) return "absent";
    if (this.failures >= this.transports().length) return "failing";
    if (!this.silenceConfirmed) return "connecting";
    return !this.hasPlayed && performance.now() - this.startedAt < startTimeout ? "connecting" : "absent";
  }

  /** Call this from a click, which permits the element to play from then on. */
  choose(code: string): void {
    this.disconnect();
    this.code = code;
    this.paused = false;
    this.failures = 0;
    this.audio.load();
    this.connect();
    this.options.changed();
  }

  /** Disconnects until the next call of choose, which continues at the live edge. */
  pause(): void {
    this.paused = true;
    this.disconnect();
    this.options.changed();
  }

  private play(): void {
    if (!this.connection || !this.audio.paused) return;
    playOrRetry(this.audio, () => this.play());
  }

  private get channel(): Channel | undefined {
    return this.channels?.channels.find(({ code }) => code === this.code);
  }

  /** WebRTC is the quickest, but only push can stay as far behind as any video. */
  private transports(): { path: string; connect: Connect }[] {
    const { channel } = this;
    const webrtc = hasWebRTC && channel?.whepUrl ? [{ path: channel.whepUrl, connect: connectWebRTC }] : [];
    const push = opusType && channel?.pushUrl ? [{ path: channel.pushUrl, connect: connectPush }] : [];
    const http = channel?.listenUrl ? [{ path: channel.listenUrl, connect: connectHTTP }] : [];
    return this.options.video ? [...push, ...webrtc, ...http] : [...webrtc, ...push, ...http];
  }

  private connect(): void {
    const { channel } = this;
    if (this.stream !== channel?.stream) {
      if (this.flowing && !channel?.stream && channel) return; // the last seconds are still playing
      this.disconnect();
      this.stream = channel?.stream;
      this.failures = 0;
    }
    const all = this.transports();
    const transport = all[this.failures % all.length];
    // Without a source, a transport would time out and seem not to work.
    if (this.paused || this.connection || !transport || !channel?.speaking) return;
    const { video } = this.options;
    const url = new URL(video?.url(transport.path) ?? transport.path, location.href);
    if (video) url.searchParams.set("heartbeat", "1"); // the player already reports this viewer
    if (this.options.isExempt) url.searchParams.set("resume", "1");
    const connection: Connection = transport.connect(url, {
      audio: this.audio,
      delay: () => video?.delay() ?? 0,
      idle: () => !this.channel?.speaking,
      closed: () => this.connection === connection && this.retry(),
    });
    this.connection = connection;
    this.pushed = transport.connect === connectPush;
    this.startedAt = performance.now();
    this.play();
  }

  /** The next poll reconnects, because the channel may have a new stream or token. */
  private retry(): void {
    this.failures = this.hasPlayed || this.error ? 0 : this.failures + 1;
    this.disconnect();
    if (this.failures < this.transports().length && this.polledAt !== Infinity) this.polledAt = -Infinity;
  }

  private disconnect(): void {
    const { connection } = this;
    this.connection = undefined;
    this.flowing = this.hasPlayed = false;
    connection?.close();
  }

  private check(): void {
    // Beside a video, a channel starts muted, and Chromium pauses such an element in a hidden page.
    if (this.audio.muted) this.play();
    this.flowing = !!this.connection?.check() && !!this.connection;
    this.hasPlayed ||= this.flowing;
    if (this.flowing) this.silenceConfirmed = false;
    const listening = this.code !== "" && !this.paused;
    const interval = listening && !this.flowing ? waitingPoll : idlePoll;
    if (performance.now() - this.polledAt > interval && (listening || !document.hidden)) void this.poll();
    this.options.changed();
  }

  private async poll(): Promise<void> {
    this.polledAt = Infinity;
    this.pollStartedAt = performance.now();
    try {
      this.channels = await this.options.load();
      if (this.error) this.failures = 0; // the network was at fault, not the transport
      this.error = undefined;
      this.silenceConfirmed = true;
      if (!this.channel && this.channels.state !== "ended") this.code = "";
      this.connect();
    } catch (error) {
      this.error = error;
    }
    this.polledAt = performance.now();
    this.options.changed();
  }
}
