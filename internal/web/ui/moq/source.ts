// PushSource plays the live edge from a moq-lite session through Media Source Extensions, which,
// unlike WebCodecs, also work on plain-HTTP origins. It cannot seek: rewinding opens another source.

import { addSourceBuffer } from "../player/media/mp3.ts";
import { Lateness } from "../player/pacing/lateness.ts";
import type { Position, QualityWish, Source, SourceListener } from "../player/transports/source.ts";
import { TrackBuffer } from "./buffer.ts";
import { parseCatalog, type Section, type Track } from "./catalog.ts";
import { type Endpoint, sleep, type Way } from "./connect.ts";
import { Renditions, type Sink } from "./renditions.ts";
import { Route, type RouteListener } from "./route.ts";
import type { StateChannel } from "./state.ts";
import { Still } from "./still.ts";
import { catalogTrack, type Frame } from "./subscriber.ts";
import { interval, Watchdog } from "./watchdog.ts";

export interface Options {
  /** Playback starts on WebTransport if this has a URL for it. */
  endpoint: Endpoint;
  /** Receives the stream's state over this source's session. */
  channel?: StateChannel | undefined;
  /** For a source without a channel: whether the server has said that no media is to be expected. */
  idle?(): boolean;
  /** The server must reply within this many ms, and media must be buffered within as many again. */
  timeout: number;
  /** The least distance to the live edge at which this browser plays smoothly, in s. */
  holdBack: number;
  /** What the link needs on top of holdBack, in s. */
  margin(): number;
  /** Playback starts once this much has arrived, or after this long, in s. */
  preroll: number;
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
/** Without media for this long, the stream itself has been interrupted. In s. */
const outage = 3;
/** Decoders read this far ahead of the playhead, in s. */
const readAhead = 0.7;
/** Repeated frames stay this far behind the audio, so that they do not overlap video that resumes. In s. */
const stillLag = 0.3;

export class PushSource implements Source {
  readonly pushed = true;
  qualities: Renditions | undefined;
  private readonly media: MediaSource;
  private readonly element = document.createElement("source");
  private readonly watchdog = new Watchdog();
  private readonly suspended = new AbortController();
  private readonly closed = new AbortController();
  private readonly route: Route;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private tracks = "";
  private withheld = "";
  private fillVideo: ((until: number) => void) | undefined;
  private bytes = 0;
  private pausedFor = 0;
  private idleFor = 0;
  /** How much longer than chunkInterval a crowded server holds frames back, in s. */
  private batching = 0;
  private playhead = 0;
  /** The end of the buffer; 0 until media is buffered. */
  private end = 0;
  private lateness = new Lateness();
  /** Set once the first backlog has arrived. */
  private settled = false;
  /** The most that media has been late since then, in s. */
  private late = 0;

  constructor(
    private readonly video: HTMLVideoElement,
    private readonly options: Options,
    private readonly listener: SourceListener,
  ) {
    const { signal } = this.closed;
    const events: RouteListener = {
      received: (media) => this.watchdog.received(media),
      closed: () => (this.end === 0 ? this.fail : this.restart)("closed by the server"),
    };
    this.route = new Route(options.endpoint, this.suspended.signal, events, options.channel);
    // iPhones have only ManagedMediaSource, which does not open while AirPlay is allowed and has no source of its own.
    if (!globalThis.MediaSource) video.disableRemotePlayback = true;
    this.media = new (globalThis.MediaSource ?? Reflect.get(globalThis, "ManagedMediaSource"))();
    const opened = new Promise((resolve) => this.media.addEventListener("sourceopen", resolve, { signal, once: true }));
    // A background tab opens its MediaSource only when it is shown. Otherwise, the catalog can be on its way meanwhile.
    (document.hidden ? opened : Promise.resolve()).then(() => this.run(opened)).catch(this.fail);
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

  get way(): Way {
    return this.route.way;
  }

  position(): Position | undefined {
    if (this.end === 0) return undefined;
    const [now, margin, { roundTrip }] = [performance.now() / 1000, this.options.margin(), this.route];
    // The edge advances smoothly between chunks, but stops when the encoder does.
    const edge = Math.min(now + this.lateness.lead, this.end + chunkInterval + this.batching + margin / 2);
    return {
      delay: edge - this.video.currentTime + roundTrip / 2,
      holdBack: this.holdBack + this.reserve + roundTrip / 2,
      slack: this.reserve + roundTrip,
      tolerance: tolerance + Math.max(margin, this.reserve) / 25,
      filling: this.lateness.filling(now),
    };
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

  moveToWebSocket(): void {
    void this.route.moveToWebSocket();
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
    return this.options.holdBack + this.batching + this.route.roundTrip + (this.way === "websocket" ? 0.05 : 0);
  }

  /** The buffer for a venue's uplink, which also serves as the margin. */
  private get reserve(): number {
    return this.options.wish().holdBack ?? 0;
  }

  private get target(): number {
    return this.holdBack + Math.max(this.reserve, this.options.margin() - this.route.roundTrip);
  }

  private readonly fail = (reason: unknown): void => {
    if (!this.suspended.signal.aborted) this.listener.failed(String(reason));
  };

  private async run(opened: Promise<unknown>): Promise<void> {
    const ready = opened.then(() => {
      this.media.duration = Infinity; // WebKit would otherwise report the end when the buffer runs dry
      this.awaitStart();
    });
    await this.route.open();
    void ready.then(() => this.route.ping()); // after the first layout, and before media can delay the reply
    this.video.addEventListener("waiting", () => this.probeLink(), { signal: this.suspended.signal });
    this.video.addEventListener("loadedmetadata", () => this.onAppended(), { signal: this.suspended.signal });
    this.route.feed.subscribe(catalogTrack, {
      frame: (frame) => void ready.then(() => this.onCatalog(frame)).catch(this.fail),
    });
  }

  private awaitStart(preroll = 0): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(this.fail, this.options.timeout + 1000 * preroll, "no media arrived");
  }

  /** The player first asks the API whether the stream continues, and how it can be played now. */
  private readonly restart = (reason: string): void => {
    if (this.suspended.signal.aborted) return;
    this.suspend();
    this.listener.trouble("other", reason);
  };

  private onCatalog({ data }: Frame): void {
    const { audioOnly } = this.options;
    const support = this.media.constructor as typeof MediaSource;
    const listed = parseCatalog(data, (type) => support.isTypeSupported(type));
    const sections = listed.filter(({ kind }) => !audioOnly || kind === "audio");
    if (sections.length === 0) throw new Error("no track to play");
    const video = sections.find(({ kind }) => kind === "video");
    const tracks = sections.map(({ main }) => main.name).join();
    if (!this.tracks) {
      this.tracks = tracks;
      this.batching = Math.max(0, Math.min(...sections.map(({ main }) => main.jitter)) - chunkInterval);
      this.route.batched = this.batching > 0;
      this.awaitStart(this.options.preroll);
      for (const section of sections) this.receive(section);
    } else if (tracks !== this.tracks) this.restart("tracks changed");
    else if (video) this.qualities?.update(video);
    this.listener.qualities();
    const withheld = video?.tracks.flatMap((track) => (track.withheld ? track.name : [])).join() ?? "";
    if (withheld !== this.withheld) this.listener.outdated();
    this.withheld = withheld;
  }

  private receive(section: Section): void {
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
      this.onAppended();
    };
    target.addEventListener("updateend", appended, { signal: this.suspended.signal });
    const buffer = new TrackBuffer(target, section.main.type, this.fail);
    const add = (frame: Frame) => {
      latest = frame.time;
      buffer.add(frame, video.currentTime);
    };
    const change = (track: Track, time: number) => {
      overlaps = time < Math.min(latest, video.currentTime + (this.reserve ? readAhead : Infinity));
      this.watchdog.reset();
      buffer.change(track);
    };
    if (section.kind === "video") this.receiveVideo(section, { change, add });
    else this.receiveAudio(section.main, { change, add });
  }

  private receiveVideo(section: Section, sink: Sink): void {
    let still: Still | undefined;
    this.fillVideo = (until) => still?.fill(until).forEach(sink.add);
    this.qualities = new Renditions(this.route.feed, section, this.options.wish(), {
      backlog: this.target,
      change: (track, time) => {
        if (this.reserve) still?.fill(time, true).forEach(sink.add);
        still = new Still(track.init);
        sink.change(track, time);
      },
      add: (frame) => {
        this.bytes += frame.data.length;
        if (still?.showing && !frame.startsGroup) return;
        if (still?.showing) still.fill(frame.time, true).forEach(sink.add);
        still?.add(frame);
        sink.add(frame);
      },
    });
  }

  /** A stream that has just begun has no backlog. Holding its audio back keeps playback from starting too early. */
  private receiveAudio(track: Track, sink: Sink): void {
    const { preroll } = this.options;
    const held: Frame[] = [];
    let startAt = performance.now() + 1000 * preroll;
    const receive = (frame: Frame) => {
      this.bytes += frame.data.length;
      held.push(frame);
      if (performance.now() < startAt && frame.time - (held[0] ?? frame).time < preroll) return;
      startAt = 0;
      held.splice(0).forEach(sink.add);
      if (this.qualities?.withheld) this.fillVideo?.(frame.time - stillLag);
    };
    sink.change(track, 0);
    this.route.feed.subscribe(track.name, { frame: receive }, { backlog: this.target });
  }

  private onAppended(): void {
    const { video } = this;
    const { buffered } = video;
    // Until every track has its first frame, the ranges are only those of the others.
    if (video.readyState === video.HAVE_NOTHING || buffered.length === 0) return;
    const start = buffered.start(buffered.length - 1);
    const end = buffered.end(buffered.length - 1);
    if (end === this.end) return;
    if (this.end === 0) this.schedule(0);
    // Neither a gap nor a replaced track is a delay.
    if (start > this.end || end < this.end) this.lateness = new Lateness();
    this.end = end;
    const late = this.lateness.arrived(end, performance.now() / 1000) - chunkInterval - this.batching;
    if (this.settled) this.late = Math.max(this.late, late);
    this.listener.late(late);
    // Start, or cross the gap that a skip or an encoder reconnect has left.
    const starved = video.readyState < video.HAVE_FUTURE_DATA;
    // A preloaded backlog arrives faster than it plays, so the rest of the buffer builds up after the start.
    const least = this.route.preloaded && video.played.length === 0 ? this.options.holdBack / 2 : this.holdBack;
    const due = starved ? end - start > least : !video.paused && end - start > this.target;
    if (video.currentTime < start && due) video.currentTime = Math.max(start + 0.001, end - this.target);
  }

  /**
   * Lowers the quality if a stall is the link's fault, and not the encoder's. TCP may deliver nothing for a second
   * after the bandwidth has dropped, and all that the server sends meanwhile must arrive before the new track.
   */
  private async probeLink(): Promise<void> {
    const { video, qualities } = this;
    if (!qualities || qualities.heights.length < 2 || video.seeking || video.played.length === 0) return;
    const [before, wait] = [qualities.received, this.route.roundTrip + queueing];
    const reply = this.route.ping().then(() => true);
    // The second timer lets a page that was busy read its reply first.
    const timeout = sleep(wait * 800).then(() => sleep(wait * 200));
    if ((await Promise.race([reply, timeout])) !== undefined || this.suspended.signal.aborted) return;
    qualities.check((8 * (qualities.received - before)) / wait);
  }

  private schedule(count: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.poll(count), interval * 1000);
  }

  private poll(count: number): void {
    const { paused, currentTime } = this.video;
    // The first pings measure the round trip. Without media, later ones show that the connection is alive.
    this.idleFor = this.bytes === 0 ? this.idleFor + interval : 0;
    // During a break, the pushed state shows that instead.
    const { channel, idle } = this.options;
    if (channel?.state?.details.status.onBreak || idle?.()) this.watchdog.received(false);
    else if ((count < 16 && count % 4 === 3) || this.idleFor > interval) void this.route.ping();
    if (this.idleFor > outage) this.watchdog.reset(); // the stalls before it were not this transport's fault
    if (count > 0) this.listener.loaded(this.bytes, interval);
    this.qualities?.check();
    // Waiting for the buffer to run out would let the old quality's backlog grow. A venue's video is often late.
    const congested = !this.reserve && this.qualities?.congested(this.route.roundTrip);
    if (congested && this.way === "websocket") void this.probeLink();
    const reading = this.watchdog.check(!paused && currentTime === this.playhead);
    this.bytes = 0;
    this.playhead = currentTime;
    this.pausedFor = paused ? this.pausedFor + interval : 0;
    this.settled ||= !paused && !this.lateness.filling(performance.now() / 1000);
    this.listener.health({ ...reading, late: this.late, advised: this.route.advised });
    if (this.suspended.signal.aborted) return;
    if (this.pausedFor > pauseTimeout) this.suspend();
    else this.schedule(count + 1);
  }
}
