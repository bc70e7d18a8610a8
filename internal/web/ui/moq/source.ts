// PushSource plays the live edge from a moq-lite session through Media Source Extensions, which,
// unlike WebCodecs, also work on plain-HTTP origins. It cannot seek: rewinding opens another source.
import { addSourceBuffer } from "../player/mp3.ts";
import type { Position, QualityWish, Source, SourceListener } from "../player/source.ts";
import { TrackBuffer } from "./buffer.ts";
import { parseCatalog, type Section, type Track } from "./catalog.ts";
import { type Connection, connect, type Endpoint, sleep } from "./connect.ts";
import { Renditions } from "./renditions.ts";
import { catalogTrack, type Frame, Subscriber } from "./subscriber.ts";
import { interval, Watchdog } from "./watchdog.ts";

export interface Options {
  endpoint: Endpoint;
  /** Media must be buffered within this many ms. */
  timeout: number;
  /** The least distance to the live edge at which this browser plays smoothly, in s. */
  holdBack: number;
  audioOnly: boolean;
  wish(): QualityWish;
}

/** A player that stays paused gives up its connection after this long. In s. */
const pauseTimeout = 10;
/** The duration of the longest audio chunk, in s. */
const chunkInterval = 0.1;
/** Latency is corrected when it is this far from its target, in s. */
const tolerance = 0.03;
/** A ping that takes this much longer than the round trip is waiting behind a backlog. In s. */
const queueing = 0.1;
/** How many appends the live edge is estimated from. */
const edgeHistory = 60;

export class PushSource implements Source {
  way: Connection["way"] = "websocket";
  readonly pushed = true;
  qualities: Renditions | undefined;
  private readonly media: MediaSource;
  private readonly element = document.createElement("source");
  private readonly watchdog = new Watchdog();
  private readonly suspended = new AbortController();
  private readonly closed = new AbortController();
  private timer: ReturnType<typeof setTimeout> | undefined;
  private tracks = "";
  private bytes = 0;
  private pausedFor = 0;
  private idleFor = 0;
  private roundTrip = 0;
  /** How much longer than chunkInterval a crowded server holds frames back, in s. */
  private batching = 0;
  private playhead = 0;
  private end = 0;
  /** The end of the buffer minus the clock, at recent appends. Empty until media is buffered. */
  private leads: number[] = [];

  constructor(
    private readonly video: HTMLVideoElement,
    private readonly options: Options,
    private readonly listener: SourceListener,
  ) {
    const { signal } = this.closed;
    // iPhones have only ManagedMediaSource, which does not open while AirPlay is allowed and has no source of its own.
    if (!globalThis.MediaSource) video.disableRemotePlayback = true;
    this.media = new (globalThis.MediaSource ?? Reflect.get(globalThis, "ManagedMediaSource"))();
    // A background tab opens its MediaSource only when it is shown.
    this.media.addEventListener("sourceopen", () => this.run().catch(this.fail), { signal, once: true });
    // Unlike the src attribute, a <source> lets AirPlay have one beside it.
    this.element.src = URL.createObjectURL(this.media);
    // hls.js leaves its URL behind if it is closed before the element has loaded it.
    video.removeAttribute("src");
    video.querySelector("source")?.remove();
    video.append(this.element);
    video.load();
    const wake = () => this.suspended.signal.aborted && this.resume();
    video.addEventListener("error", () => this.fail(video.error?.message), { signal });
    this.element.addEventListener("error", () => this.fail("media was rejected"), { signal });
    video.addEventListener("play", wake, { signal });
    addEventListener("pagehide", () => this.suspend(), { signal });
    addEventListener("pageshow", wake, { signal });
  }

  position(): Position | undefined {
    if (this.leads.length === 0) return undefined;
    // The edge advances smoothly between chunks, but stops when the encoder does.
    const edge = Math.min(performance.now() / 1000 + Math.max(...this.leads), this.end + chunkInterval + this.batching);
    const transit = this.roundTrip / 2;
    return { delay: edge - this.video.currentTime + transit, holdBack: this.holdBack + transit, tolerance };
  }

  reach(): undefined {
    return undefined;
  }

  suspend(): void {
    this.suspended.abort();
    clearTimeout(this.timer);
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
    URL.revokeObjectURL(this.element.src);
    if (!this.element.parentNode) return; // AirPlay has taken over
    this.element.remove();
    this.video.load();
  }

  /** Leaves time to retransmit a lost packet, which on TCP also holds up the other track. */
  private get holdBack(): number {
    return this.options.holdBack + this.batching + this.roundTrip + (this.way === "websocket" ? 0.05 : 0);
  }

  private readonly fail = (reason: unknown): void => {
    if (!this.suspended.signal.aborted) this.listener.failed(String(reason));
  };

  private async run(): Promise<void> {
    this.media.duration = Infinity; // WebKit would otherwise report the end when the buffer runs dry
    this.timer = setTimeout(this.fail, this.options.timeout, "no media arrived");
    const { session, way } = await connect(this.options.endpoint, this.suspended.signal);
    this.way = way;
    const subscriber = new Subscriber(session, (media) => this.watchdog.received(media));
    this.video.addEventListener("waiting", () => this.onWaiting(subscriber), { signal: this.suspended.signal });
    subscriber.subscribe(catalogTrack, {
      frame: (frame) => {
        try {
          this.onCatalog(subscriber, frame);
        } catch (e) {
          this.fail(e);
        }
      },
    });
    // compat: WebTransport.closed is also provided by @moq/qmux
    await Promise.race([subscriber.run(), session.closed]).catch(() => undefined);
    if (this.suspended.signal.aborted || this.leads.length === 0) throw new Error("closed by the server");
    this.restart("closed by the server");
  }

  /** The player first asks the API whether the stream continues, and how it can be played now. */
  private restart(reason: string): void {
    this.suspend();
    this.listener.trouble("other", reason);
  }

  private onCatalog(subscriber: Subscriber, { data }: Frame): void {
    const { audioOnly } = this.options;
    const sections = parseCatalog(data).filter(({ kind }) => !audioOnly || kind === "audio");
    if (sections.length === 0) throw new Error("no track to play");
    const support = this.media.constructor as typeof MediaSource;
    for (const s of sections) s.tracks = s.tracks.filter((t) => t === s.main || support.isTypeSupported(t.type));
    const video = sections.find(({ kind }) => kind === "video");
    const tracks = sections.map(({ main }) => main.name).join();
    if (!this.tracks) {
      this.tracks = tracks;
      this.batching = Math.max(0, Math.min(...sections.map(({ main }) => main.jitter)) - chunkInterval);
      for (const section of sections) this.receive(subscriber, section);
    } else if (tracks !== this.tracks) this.restart("tracks changed");
    else if (video) this.qualities?.update(video);
    this.listener.qualities();
  }

  private receive(subscriber: Subscriber, section: Section): void {
    const { video } = this;
    const target = addSourceBuffer(this.media, section.main.type);
    let overlaps = false;
    let latest = -Infinity;
    const appended = () => {
      // Browsers notice frames that replace those around the playhead only at a keyframe, or after a seek.
      if (overlaps && buffer.time > video.currentTime + this.holdBack / 2) {
        overlaps = false;
        video.currentTime += 0;
      }
      this.onAppended(subscriber);
    };
    target.addEventListener("updateend", appended, { signal: this.suspended.signal });
    const buffer = new TrackBuffer(target, section.main.type, this.fail);
    const add = (frame: Frame) => {
      this.bytes += frame.data.length;
      latest = frame.time;
      buffer.add(frame, video.currentTime);
    };
    const change = (track: Track, time: number) => {
      overlaps = time < latest; // the decoder reads ahead of the playhead
      this.watchdog.reset();
      buffer.change(track);
    };
    if (section.kind === "video") {
      this.qualities = new Renditions(subscriber, section, this.options.wish(), { change, add });
    } else {
      buffer.change(section.main);
      subscriber.subscribe(section.main.name, { frame: add });
    }
  }

  private onAppended(subscriber: Subscriber): void {
    const { video } = this;
    const { buffered } = video;
    if (buffered.length === 0) return;
    const start = buffered.start(buffered.length - 1);
    const end = buffered.end(buffered.length - 1);
    if (end === this.end) return;
    if (this.leads.length === 0) this.schedule(subscriber, 0);
    this.end = end;
    this.leads = [...this.leads.slice(-edgeHistory), end - performance.now() / 1000];
    // Start, or cross the gap that a skip or an encoder reconnect has left.
    const starved = video.readyState < video.HAVE_FUTURE_DATA;
    if (video.currentTime < start && (starved || !video.paused) && end - start > this.holdBack) {
      video.currentTime = end - this.holdBack;
    }
  }

  /**
   * Lowers the quality if a stall is the link's fault, and not the encoder's. TCP may deliver nothing for a second
   * after the bandwidth has dropped, and all that the server sends meanwhile must arrive before the new track.
   */
  private async onWaiting(subscriber: Subscriber): Promise<void> {
    const { video, qualities } = this;
    if (!qualities || qualities.heights.length < 2 || video.seeking || video.played.length === 0) return;
    const [before, wait] = [qualities.received, this.roundTrip + queueing];
    const reply = subscriber.ping().catch(() => 0);
    // The second timer lets a page that was busy read its reply first.
    const timeout = sleep(wait * 800).then(() => sleep(wait * 200));
    if ((await Promise.race([reply, timeout])) !== undefined || this.suspended.signal.aborted) return;
    qualities.check((8 * (qualities.received - before)) / wait);
  }

  private schedule(subscriber: Subscriber, count: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.poll(subscriber, count), interval * 1000);
  }

  private poll(subscriber: Subscriber, count: number): void {
    const { paused, currentTime } = this.video;
    // The first pings measure the round trip. Without media, later ones show that the connection is alive.
    this.idleFor = this.bytes === 0 ? this.idleFor + interval : 0;
    if (count < 4 || this.idleFor > interval) void this.ping(subscriber);
    if (count > 0) this.listener.loaded(this.bytes, interval);
    this.qualities?.check();
    const failure = this.watchdog.check(!paused && currentTime === this.playhead);
    this.bytes = 0;
    this.playhead = currentTime;
    this.pausedFor = paused ? this.pausedFor + interval : 0;
    if (failure) this.fail(failure);
    else if (this.pausedFor > pauseTimeout) this.suspend();
    else this.schedule(subscriber, count + 1);
  }

  private async ping(subscriber: Subscriber): Promise<void> {
    const time = await subscriber.ping().catch(() => undefined);
    if (time) this.roundTrip = Math.min(this.roundTrip || time, time);
  }
}
