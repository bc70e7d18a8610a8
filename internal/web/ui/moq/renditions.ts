// Renditions receives one of a stream's video tracks at a time. It changes tracks at a keyframe, or at
// once if the current one has fallen behind, has ended or is withheld. Times are in s.
import { Ladder } from "../player/pacing/ladder.ts";
import type { Qualities, QualityWish } from "../player/transports/source.ts";
import type { Section, Track } from "./catalog.ts";
import { Lag } from "./lag.ts";
import type { Frame, Receiver, Subscriber } from "./subscriber.ts";

/** The keyframes of two renditions are at most this far apart. */
const misalignment = 0.15;
/** Pushed media does not show spare bandwidth, so moving up is a trial that may stall, and is rare. */
const firstHold = 30;

export interface Sink {
  /** How much past media the first track starts with. */
  backlog?: number;
  /** Announces that the next frame, which is at time, starts another track. */
  change(track: Track, time: number): void;
  add(frame: Frame): void;
}

export class Renditions implements Qualities {
  /** Bytes of video received so far. */
  received = 0;
  private ladder = new Ladder(firstHold);
  private chosen: number;
  private current: Track;
  /** Replaces current at its next keyframe. */
  private next: Track;
  private lag = new Lag(0);
  /** The time of the latest keyframe. */
  private keyframe = -Infinity;
  private unsubscribe = (): void => undefined;

  constructor(
    private readonly subscriber: Pick<Subscriber, "subscribe">,
    private section: Section,
    private readonly wish: QualityWish,
    private readonly sink: Sink,
    private readonly now = () => performance.now() / 1000,
  ) {
    this.chosen = wish.height;
    if (wish.weak) this.ladder.holdBack(now());
    this.current = this.next = this.chosenTrack ?? (wish.weak ? this.available[0] : undefined) ?? this.best;
    this.start(this.current, -Infinity, sink.backlog);
  }

  get heights(): number[] {
    return [...new Set(this.section.tracks.map((t) => t.height))];
  }

  /** Whether the server has no video to send. */
  get withheld(): boolean {
    return this.available.length === 0;
  }

  /** Whether the current track seems to be queueing on a link with this round-trip time. */
  congested(roundTrip: number): boolean {
    return this.lag.congested(this.now(), roundTrip);
  }

  choose(height: number): void {
    this.chosen = height;
    this.next = this.chosenTrack ?? this.current;
  }

  /** Takes a new catalog with the same main track. */
  update(section: Section): void {
    const restored = this.section.main.withheld && !section.main.withheld;
    this.section = section;
    const lost = section.tracks.some(({ name, withheld }) => withheld && name === this.current.name);
    if (lost && !this.withheld) this.replace(this.chosenTrack ?? this.best);
    this.choose(this.chosen);
    if (!restored) return;
    this.ladder = new Ladder(firstHold); // the viewer's own link was not to blame
    this.next = this.chosenTrack ?? section.main;
  }

  /** Chooses the track. Call it regularly; throughput is set if the current one is falling behind. */
  check(throughput?: number): void {
    const tracks = this.available;
    const now = this.now();
    const at = tracks.findIndex(({ name }) => name === this.current.name);
    const waiting = this.next.name !== this.current.name;
    if (this.chosenTrack || at < 0 || (waiting && throughput === undefined)) return;
    const rates = tracks.map((t) => t.bitrate);
    const measured = throughput === undefined ? Infinity : Math.min(throughput, this.current.bitrate);
    const to = this.ladder.next(rates, at, now, measured);
    this.next = tracks[to] ?? this.current;
    if (to < at) this.replace(this.next);
  }

  private get available(): Track[] {
    return this.section.tracks.filter(({ withheld }) => !withheld);
  }

  private get best(): Track {
    const { main } = this.section;
    return main.withheld ? (this.available.at(-1) ?? main) : main;
  }

  /** Changes tracks at once. With a long buffer, there is time to fetch the part that the old track has not delivered. */
  private replace(track: Track): void {
    const missing = this.lag.lateness(this.now());
    if (missing < (this.wish.holdBack || -Infinity))
      this.start(track, this.keyframe - misalignment, missing + misalignment);
    else this.start(track);
  }

  private get chosenTrack(): Track | undefined {
    return this.available.filter(({ height }) => height === this.chosen && height > 0).at(-1);
  }

  /** The server starts at a track's latest keyframe that gives the backlog. Groups before from are dropped. */
  private start(track: Track, from = -Infinity, backlog = 0): void {
    this.unsubscribe();
    this.current = this.next = track;
    const lag = new Lag(track.jitter + (this.wish.holdBack ?? 0) / 4);
    this.lag = lag;
    let started = false;
    const receiver: Receiver = {
      received: (bytes) => {
        this.received += bytes;
        const throughput = lag.received(bytes, this.now());
        if (throughput !== undefined) this.check(throughput);
      },
      frame: (frame) => {
        lag.frame(frame.time, this.now());
        if (frame.startsGroup && frame.time >= from) {
          if (started && this.next.name !== track.name) return this.start(this.next, frame.time - misalignment);
          if (!started) this.sink.change(track, frame.time);
          started = true;
          this.keyframe = frame.time;
        }
        if (started) this.sink.add(frame);
      },
      ended: () => {
        const { main } = this.section;
        if (track.name === main.name) return; // the catalog changes, or the session ends
        this.start(main);
        this.choose(this.chosen); // the track may only have been restarted
      },
    };
    this.unsubscribe = this.subscriber.subscribe(track.name, receiver, { backlog });
  }
}
