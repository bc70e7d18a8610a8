// Player keeps one live playing in one video element for as long as the page is open: before it begins, through
// interruptions, back in time, after its end as its replay. It shows nothing itself; who shows it listens.
import type { Live } from "../api/lives.ts";
import { LineSharing } from "../mesh/line.ts";
import { Sharing } from "../mesh/sharing.ts";
import { AirPlay } from "./transports/airplay.ts";
import { now } from "./clock.ts";
import { Pacer, stepInterval } from "./pacing/pacer.ts";
import { QualityChoice } from "./qualities.ts";
import { describeLink, loadFinding, saveFinding } from "./transports/link.ts";
import { latencyMode, Margin } from "./pacing/margin.ts";
import { Meter } from "./pacing/meter.ts";
import { NativeSource } from "./transports/native.ts";
import { Pass } from "./session/pass.ts";
import type { Phase } from "./session/phase.ts";
import type { Action, Event } from "./recovery/events.ts";
import { decide } from "./recovery/policy.ts";
import { avoids, type Facts, initialState } from "./recovery/state.ts";
import { Rewind } from "./rewind.ts";
import { resumeLive, resumeUrl, Seat, shareUrl } from "./session/seat.ts";
import { nativeUrl } from "./transports/classic.ts";
import { reloadPage, startFirst } from "./transports/load.ts";
import { Servers } from "./recovery/servers.ts";
import { Sound } from "./sound.ts";
import type { Mode, Position, QualityWish, Source, SourceListener } from "./transports/source.ts";
import type { PlayerContext, ProxyStatus, Request, TransportName } from "./transports/transport.ts";
import { hasMediaSource, hasWebTransport, hlsLoaded, prefetchFallback, prepareMesh, requested, usesCdn } from "./transports/transports.ts";
import { Updates } from "./session/updates.ts";
import { Uplink } from "./recovery/uplink.ts";

/** A pause longer than this stops loading: a board should not send what nobody looks at. In s. */
const longPause = 10;

/** A seek to the end of the buffer never finishes if the encoder stops, so a longer one is a stall. In s. */
const longSeek = 1;

/** A stall is mentioned to the node's interface, and to the viewer, only if it lasts. In ms. */
const lastingStall = 700;

/** Pushed media has so little buffer that loading the page can stall it. Such early stalls add no latency. In s. */
const warmUp = 3;

/** Renditions can start after the main one, so the list is requested again this soon after the start. In ms. */
const renditionsAsked = 5000;

/** A shorter stall is hardly seen. In s. */
const visibleFreeze = 0.25;

/** How fast a replay can be played. */
export const speeds = [0.5, 0.75, 1, 1.25, 1.5, 2];

export class Player implements PlayerContext {
  phase: Phase = "connecting";
  live: Live | undefined;
  audioOnly = false;
  tiled = false;
  stalls = 0;
  /** The stalls that were long enough to notice. */
  freezes = 0;
  readonly quality: QualityChoice = new QualityChoice(this);
  /** How fast a replay is played. */
  speed = 1;
  readonly meter = new Meter();
  readonly margin = new Margin(loadFinding("margin"));
  readonly sharing = new Sharing();
  readonly lineSharing: LineSharing = new LineSharing(this);
  readonly servers = new Servers(location.origin);
  pass: Pass;
  /** Whether the viewer wants playback to run. */
  wanted: boolean;
  readonly rewind: Rewind;
  readonly sound: Sound;
  uplink: Uplink = new Uplink(this);
  readonly proxy: ProxyStatus = {
    usable: () => !avoids(this.recovery, "proxy", now()),
    failed: () => this.report({ type: "proxyFailed" }),
  };

  /** The recovery policy's state. Only report replaces it. */
  recovery = initialState;
  readonly updates: Updates;
  source: Source | undefined;
  /** Set while a transport's code is loading. */
  opening: Request | undefined;
  mode: Mode = { kind: "live" };
  private played = false;
  stalledSince: number | undefined;
  phaseAt = 0;

  private readonly pacer: Pacer = new Pacer(this);
  private readonly airPlay: AirPlay;
  private readonly seat = new Seat();
  private readonly listeners = new Set<() => void>();
  private suspended = false;
  private seekAt = 0;
  private pauseTimer: ReturnType<typeof setTimeout> | undefined;
  private stallTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    readonly video: HTMLVideoElement,
    public id: string,
    autoplay: boolean,
    /** Where a replay begins, in s; when it is played again, at its beginning. */
    public from = 0,
  ) {
    this.wanted = autoplay;
    this.pass = new Pass(id, this.servers);
    this.servers.onMove(() => this.report({ type: "moved" }));
    this.updates = new Updates(this);
    this.rewind = new Rewind(this);
    this.sound = new Sound(video, () => this.changed());
    this.airPlay = new AirPlay(video, (url) => this.onAirPlay(url));
    video.addEventListener("playing", () => this.onPlaying());
    video.addEventListener("timeupdate", () => this.onProgress());
    video.addEventListener("waiting", () => this.onWaiting());
    video.addEventListener("ended", () => this.onEnded());
    video.addEventListener("seeking", () => (this.seekAt = now()));
    video.addEventListener("seeked", () => this.onProgress());
    video.addEventListener("play", () => this.onPlay());
    video.addEventListener("pause", () => this.onPause());
    setInterval(() => this.steer(), stepInterval);
    addEventListener("online", () => this.updates.schedule(0));
    document.addEventListener("visibilitychange", () => {
      if (document.visibilityState === "visible" && this.phase !== "playing") this.updates.schedule(0);
    });
    prefetchFallback(this);
    queueMicrotask(() => void this.updates.poll()); // the page may still configure the player
  }

  /** Switches to another video in the same element. Volume, speed and quality are kept. */
  load(id: string, autoplay: boolean, from = 0): void {
    this.close();
    this.id = id;
    this.pass = new Pass(id, this.servers);
    this.servers.nextVideo();
    this.live = undefined;
    this.mode = { kind: "live" };
    this.audioOnly = false;
    this.uplink = new Uplink(this);
    this.wanted = autoplay;
    this.from = from;
    this.rewind.release();
    this.phase = "connecting";
    this.changed();
    this.updates.nextVideo();
  }

  /** Calls back after every change of phase, of what is known of the live, or of a choice. The result unsubscribes. */
  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Distance to the live edge and what is aimed at; undefined while nothing plays or the browser does not tell. */
  position(): (Position & { target: number }) | undefined {
    const p = this.source?.position();
    return p && { ...p, target: this.source?.realtime ? p.delay : p.holdBack + Math.max(0, this.margin.seconds - (p.slack ?? 0)) };
  }

  /** Seconds buffered from the playhead on. */
  buffer(): number {
    if (this.source?.realtime) return this.source.realtime.buffer;
    const { buffered, currentTime } = this.video;
    for (let i = 0; i < buffered.length; i++) {
      if (buffered.start(i) <= currentTime + 0.05 && buffered.end(i) > currentTime) return buffered.end(i) - currentTime;
    }
    return 0;
  }

  get way(): Source["way"] | undefined {
    return this.source?.way;
  }

  async play(): Promise<void> {
    this.wanted = true;
    if (!this.source) {
      this.updates.schedule(0);
      return;
    }
    if (await this.sound.play()) return;
    this.wanted = false; // the viewer has to begin
    this.changed();
  }

  pause(): void {
    this.wanted = false;
    this.video.pause();
  }

  toggle(): void {
    if (this.video.paused) void this.play();
    else this.pause();
  }

  setAudioOnly(on: boolean): void {
    if (on === this.audioOnly || this.replaying || !(on ? this.live?.audioUrl : this.uplink.hasVideo)) return;
    this.audioOnly = on;
    if (this.source || this.opening) this.open({ kind: "live" });
    this.changed();
  }

  wish(): QualityWish {
    const { uplink } = this;
    const weak = avoids(this.recovery, "bandwidth", now());
    return { height: this.quality.height, weak, holdBack: uplink.holdBack, venue: uplink.fromVenue ? uplink : undefined };
  }

  needsRenditions(): boolean {
    const heights = this.live?.heights;
    return !!heights && (this.wish().weak || heights.includes(this.quality.height));
  }

  /** Selects the transport again, after a change to something that the choice depends on. */
  reopen(fallback = false): void {
    if (this.source || this.opening) this.open(this.here(), fallback);
  }

  goLive(): void {
    if (this.replaying) return;
    this.rewind.release();
    if (this.recorded) {
      this.wanted = true;
      this.open({ kind: "live" });
      return;
    }
    const p = this.position();
    if (p && p.delay > p.target) this.video.currentTime += p.delay - p.target;
    this.pacer.restart();
    if (this.video.paused) void this.play();
  }

  // ---- back in time

  /** The announced start time, while the player waits for it. */
  get scheduledAt(): Date | undefined {
    const at = this.live?.scheduledAt;
    return at && this.phase === "waiting" ? new Date(at) : undefined;
  }

  /** A replay is played, not a live. */
  get replaying(): boolean {
    return this.mode.kind === "replay";
  }

  /** A live is played from its recording. */
  get recorded(): boolean {
    return this.mode.kind === "dvr";
  }

  /** How far behind the edge what is played begins, in s; undefined while that is not known. */
  reach(): number | undefined {
    return this.source?.reach();
  }

  /** Plays a live from its recording, from so many seconds behind the edge. */
  openRecorded(behind: number): void {
    this.wanted ||= !this.video.paused;
    this.open({ kind: "dvr", start: behind });
  }

  setSpeed(speed: number): void {
    this.speed = speed;
    if (this.replaying) this.video.playbackRate = speed;
    this.changed();
  }

  /** The viewer may be let in now. */
  knock(): void {
    this.updates.schedule(0);
  }

  // ---- sharing while the server's line is filling

  canShare(): boolean {
    return hasMediaSource() && !this.tiled && !this.recorded && this.way !== "native" && !this.live?.cdn;
  }

  async moveToPeers(): Promise<void> {
    const { live, source } = this;
    if (live?.mesh) await prepareMesh(this, live).catch(() => undefined); // reopening reports the failure
    if (source === this.source) this.reopen();
  }

  leaveSeat(): void {
    this.seat.leave();
  }

  // ---- recovery

  /** Passes an event to the recovery policy, and carries out its decision. */
  report(event: Event): void {
    const { state, actions } = decide(this.recovery, event, this.facts());
    this.recovery = state;
    for (const action of actions) this.perform(action);
  }

  private facts(): Facts {
    return {
      now: now(),
      random: Math.random(),
      live: this.live,
      phase: this.phase,
      mode: this.mode.kind,
      source: this.source,
      played: this.played,
      moving: this.moving(),
      stalledSince: this.stalledSince,
      quality: this.quality.height,
      audioOnly: this.audioOnly,
      requested,
      hlsLoaded,
      uplink: this.uplink,
      servers: this.servers,
    };
  }

  private perform(action: Action): void {
    const { source } = this;
    switch (action.type) {
      case "start":
        return void this.select(action.transports, action.fallback);
      case "cancelStart":
        this.opening = undefined;
        return;
      case "reopen":
        return this.reopen(action.fallback);
      case "suspend":
        source?.suspend();
        if (source?.realtime) source.realtime.flowing = false;
        return this.onWaiting();
      case "resume": {
        const reloads = source?.way === "native" && !!this.video.error; // which leaves the element paused
        source?.resume();
        if (reloads && this.wanted) void this.play();
        return;
      }
      case "mend":
        source?.mend();
        if (this.wanted) void this.play();
        return;
      case "moveToWebSocket":
        return source?.moveToWebSocket?.();
      case "rememberCongestion":
        return saveFinding("congested", 1);
      case "setAudioOnly":
        this.audioOnly = action.on;
        return;
      case "poll":
        return this.updates.schedule(action.delay * 1000);
      case "restartPolling":
        return this.updates.restart();
      case "probeNodes":
        return void this.servers.check();
      case "findRoom":
        return void this.findRoom();
      case "reloadPage":
        return reloadPage(action.origin);
      case "show":
        return this.enter(action.phase);
      case "log":
        return console.info("player:", action.message);
      default:
        action satisfies never;
    }
  }

  // ---- the source

  open(mode: Mode, fallback = false): void {
    const { live } = this;
    if (!live || !this.addressOf(mode)) return;
    this.close();
    this.mode = mode;
    this.margin.mode = live.latencyMode ?? latencyMode.automatic;
    this.quality.opened();
    if (mode.kind !== "dvr") this.rewind.release();
    const exempt = usesCdn(live, this.sharing) || this.seat.heldAt(this.servers.origin, now()) || this.lineSharing.hasRoom;
    const full = !!live.full && !exempt;
    this.report({ type: "opening", link: describeLink(hasWebTransport), full, fallback });
  }

  /** A move to another node makes the player ask again, and so does the timer. */
  private async findRoom(): Promise<void> {
    const { live } = this;
    if (!(await this.servers.leaveFull()) && this.live === live) this.enter("full");
  }

  /** Starts the first transport that supports the video, unless the player moves on meanwhile. */
  private async select(transports: TransportName[], fallback: boolean): Promise<void> {
    const { live, mode } = this;
    const address = this.addressOf(mode);
    if (!live || !address) return;
    if (this.phase !== "buffering") this.enter("connecting");
    const target = this.markForAdmission(live, this.servers.url(address));
    const request = { player: this, ...target, mode, fallback };
    this.opening = request;
    const failure = await startFirst(transports, request, () => this.opening === request, (open, transport) => {
      let source: Source | undefined;
      source = open(request, this.listenerOf(() => source === this.source && !this.airPlay.active));
      this.airPlay.offer(nativeUrl(request));
      this.start(source, transport);
    });
    if (!failure || this.opening !== request) return;
    this.opening = undefined;
    this.report({ type: "exhausted", reason: failure });
  }

  /** Tells a full server why it should let the viewer in. A pushed status does not say whether its line is full. */
  private markForAdmission(live: Live, url: string): { live: Live; url: string } {
    const seated = this.seat.heldAt(this.servers.origin, now());
    if (!seated && this.lineSharing.hasRoom) return { live, url: shareUrl(url) };
    if (live.full || (seated && live.line && !live.cdn)) return { live: resumeLive(live), url: resumeUrl(url) };
    return { live, url };
  }

  private listenerOf(current: () => boolean): SourceListener {
    return {
      trouble: (trouble, reason) => current() && this.report({ type: "error", trouble, reason }),
      changed: (start) => current() && (start === undefined ? this.reopen() : this.open({ kind: "replay", start })),
      qualities: () => current() && this.changed(),
      outdated: () => current() && this.updates.schedule(0),
      failed: (reason) => current() && this.report({ type: "transportFailed", reason }),
      health: (health) => current() && this.report({ type: "health", health }),
      silent: () => current() && this.report({ type: "requestSilent" }),
      unsupported: () => current() && this.finish("unsupported"),
      flowing: (on) => current() && this.played && (on ? this.onPlaying() : this.onWaiting()),
      late: (seconds) => current() && this.played && !this.video.paused && !this.rewind.held && this.margin.late(seconds),
      froze: (seconds) => {
        if (!current() || this.video.paused || seconds <= visibleFreeze) return;
        this.stalls++;
        this.freezes++;
        this.margin.stalled(seconds);
      },
      loaded: (bytes, seconds) => {
        if (bytes > 0) this.report({ type: "mediaArrived" });
        this.meter.add(bytes, seconds);
      },
    };
  }

  private start(source: Source, transport: TransportName): void {
    this.source = source;
    this.opening = undefined;
    this.report({ type: "opened", transport });
    if (this.replaying) this.video.playbackRate = this.speed;
    if (this.wanted) void this.play();
    this.changed();
  }

  /** The browser has left the source and plays the playlist itself. */
  private onAirPlay(url: string): void {
    this.close();
    const source: Source = new NativeSource(this.video, url, this.mode, this.listenerOf(() => source === this.source), true);
    this.start(source, "native");
  }

  private addressOf(mode: Mode): string | undefined {
    const { live } = this;
    if (!live) return undefined;
    switch (mode.kind) {
      case "replay":
        return live.vodUrl || live.fileUrl || live.classicUrl;
      case "dvr":
        return live.dvrUrl;
      case "live":
        // LL-HLS holds two requests open, and a browser allows only six to an HTTP/1.1 server.
        if (this.tiled) return live.classicUrl;
        return this.audioOnly && live.audioUrl ? live.audioUrl : live.lowLatencyUrl || live.classicUrl;
    }
  }

  /** How to begin anew where the playhead stands. */
  private here(): Mode {
    switch (this.mode.kind) {
      case "replay":
        return { kind: "replay", start: this.played ? this.video.currentTime : this.mode.start };
      case "dvr":
        return { kind: "dvr", start: this.rewind.behind() ?? this.mode.start };
      case "live":
        return this.mode;
    }
  }

  close(): void {
    this.airPlay.withdraw();
    this.source?.close();
    this.source = undefined;
    this.opening = undefined;
    this.report({ type: "closed" });
    this.played = false;
    this.suspended = false;
    if (this.stalledSince !== undefined && now() - this.stalledSince > visibleFreeze) this.freezes++;
    this.stalledSince = undefined;
    this.pacer.restart();
    this.video.playbackRate = 1;
  }

  finish(phase: Phase = "ended"): void {
    this.close();
    this.mode = { kind: "live" };
    this.rewind.release();
    if (phase === "ended" && this.phase !== "ended") this.updates.endedAt = now();
    this.enter(phase);
    this.updates.scheduleRoutine();
  }

  // ---- what the element says

  /** Media moves on, or the viewer holds it. */
  moving(): boolean {
    if (this.video.ended && !this.replaying) return false;
    return this.played && this.stalledSince === undefined && (this.video.paused || (this.source?.realtime?.flowing ?? this.buffer() > 0.05));
  }

  private onEnded(): void {
    if (this.source?.realtime) return; // the connection was closed, but the stream may continue
    if (this.replaying) this.changed(); // it can be played again
    else if (!this.source || this.source.complete) this.finish();
    else this.report({ type: "error", trouble: "other", reason: "ended" }); // the status tells whether the stream has
  }

  private onPlaying(): void {
    if (!this.played && this.mode.kind === "live" && !this.live?.host && !this.recovery.pending) this.updates.scheduleRoutine(renditionsAsked);
    this.played = true;
    this.rewind.arrived();
    this.resolveStall();
    this.enter("playing");
  }

  private onProgress(): void {
    if (this.source?.realtime?.flowing === false) return;
    if (this.video.paused || this.video.seeking || this.video.readyState < HTMLMediaElement.HAVE_FUTURE_DATA) return;
    this.report({ type: "progressed" });
    this.seat.played(this.servers.origin, now());
    if (this.phase !== "playing" && this.source) this.onPlaying();
  }

  private onWaiting(): void {
    const seeking = this.video.seeking && now() - this.seekAt < longSeek;
    if (!this.played || this.video.paused || seeking || this.stalledSince !== undefined) return;
    this.stalledSince = now();
    clearTimeout(this.stallTimer);
    this.stallTimer = setTimeout(() => {
      if (this.stalledSince === undefined) return;
      this.enter("buffering");
      this.updates.schedule(0);
    }, lastingStall);
  }

  private resolveStall(): void {
    if (this.stalledSince === undefined) return;
    this.stalls++;
    if (now() - this.stalledSince > visibleFreeze) this.freezes++;
    const warmingUp = this.source?.pushed && this.stalledSince - this.recovery.attemptAt < warmUp;
    if (!warmingUp && this.mode.kind === "live") this.margin.stalled(now() - this.stalledSince, this.source?.position()?.slack);
    this.stalledSince = undefined;
    if (!warmingUp) queueMicrotask(() => this.report({ type: "stallEnded" }));
  }

  private onPlay(): void {
    if (this.source?.pushed) this.wanted = true; // resuming may open a new connection
    clearTimeout(this.pauseTimer);
    this.pacer.restart();
    if (this.suspended) {
      this.suspended = false;
      this.source?.resume();
      this.rewind.resumed(now());
    }
    this.changed();
  }

  private onPause(): void {
    clearTimeout(this.pauseTimer);
    this.stalledSince = undefined;
    this.rewind.paused(now());
    this.pauseTimer = setTimeout(() => {
      if (!this.video.paused || !this.source) return;
      this.suspended = true;
      this.source.suspend();
    }, longPause * 1000);
    this.changed();
  }

  private steer(): void {
    const { video } = this;
    this.lineSharing.step(now());
    const p = this.position();
    if (video.paused || this.suspended) return;
    if (video.seeking && this.mode.kind === "live") this.onWaiting();
    this.report({ type: "tick" });
    this.uplink.watch(now());
    if (!p || !this.played || video.seeking || this.stalledSince !== undefined) return;
    this.pacer.step(p);
  }

  enter(phase: Phase): void {
    if (phase === this.phase) return;
    this.phase = phase;
    this.phaseAt = now();
    this.changed();
  }

  changed(): void {
    for (const listener of this.listeners) listener();
  }
}
