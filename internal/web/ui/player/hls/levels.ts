// Levels chooses among the video renditions of a playlist. Unless the viewer has chosen one, Ladder
// decides for low-latency streams and hls.js for everything else.
import type Hls from "hls.js/light";
import { ErrorDetails, Events } from "hls.js/light";
import { Ladder } from "../pacing/ladder.ts";
import type { Qualities, QualityWish } from "../transports/source.ts";

/** A stall is the connection's fault only if the buffer is this short and the playlist has more media. In s. */
const emptyBuffer = 0.25;
const availableAhead = 0.5;
/** A part is abandoned if the buffer is empty and it has taken this many times its duration. */
const overdue = 1.5;
/** A viewer who shares may step down with this much buffered, in s. Waiting for peers leaves more. */
const lowMeshBuffer = 0.5;
/** Decoders read at most this far ahead of the playhead, in s. */
const readAhead = 0.5;
/** Parts of two levels that meet at a keyframe may overlap by a frame, in s. */
const seam = 0.05;
const overdueInterval = 50; // ms
/** A level with a gap is avoided for at least this long, so that the stream's status can confirm it. In s. */
const avoidFor = 8;

const now = () => performance.now() / 1000;

export class Levels implements Qualities {
  private readonly ladder = new Ladder();
  private chosen: number;
  /** When withheld media was last found, by height. */
  private readonly gapAt = new Map<number, number>();
  private buffered = { level: -1, end: -Infinity, overlaps: false };

  constructor(
    private readonly hls: Hls,
    private readonly video: HTMLVideoElement,
    private readonly wish: QualityWish,
    changed: () => void,
    private readonly meshShortfall?: (partDuration: number) => number | undefined,
  ) {
    this.chosen = wish.height;
    hls.on(Events.MANIFEST_PARSED, () => {
      if (this.heights.length < 2) return;
      if (this.chosenLevel >= 0) hls.startLevel = hls.loadLevel = this.chosenLevel;
      else if (wish.weak) {
        hls.startLevel = 0;
        this.ladder.holdBack(now());
      } else if (hls.lowLatencyMode) hls.startLevel = hls.firstLevel;
      changed();
    });
    hls.on(Events.ERROR, (_, e) => {
      // The server has withdrawn a rendition. hls.js moves to another one, but would come back.
      const level = e.context?.level ?? -1;
      if (e.details !== ErrorDetails.LEVEL_LOAD_ERROR || e.response?.code !== 404 || e.fatal) return;
      if (!/\/(dvr-)?\d+p\d*\.m3u8/.test(hls.levels[level]?.uri ?? "")) return;
      hls.removeLevel(level);
      changed();
    });
    hls.on(Events.FRAG_BUFFERED, (_, { frag, part, stats }) => {
      if (frag.sn === "initSegment" || frag.type !== "main") return;
      this.ladder.loaded(
        stats.loaded,
        (stats.loading.end - stats.loading.first) / 1000,
        (part ?? frag).duration,
        now(),
      );
      this.steer();
    });
    hls.on(Events.BUFFER_APPENDED, (_, { frag, part }) => {
      if (part && frag.type === "main") this.showNewLevel(frag.level, part);
    });
    const timer = setInterval(() => {
      this.checkPart();
      this.checkMesh();
    }, overdueInterval);
    hls.on(Events.DESTROYING, () => clearInterval(timer));
    const stalled = () => {
      const details = hls.latestLevelDetails;
      if (!details || video.seeking || video.played.length === 0 || details.edge - video.currentTime < availableAhead)
        return;
      if ((hls.mainForwardBufferInfo?.len ?? 0) > emptyBuffer) return;
      this.ladder.stalled(now());
      this.steer();
    };
    video.addEventListener("waiting", stalled);
    hls.on(Events.DESTROYING, () => video.removeEventListener("waiting", stalled));
  }

  get heights(): number[] {
    return [...new Set(this.hls.levels.map((l) => l.height))].filter((h) => h > 0);
  }

  choose(height: number): void {
    this.chosen = height;
    // nextLevel replaces what is buffered ahead, of which a low-latency stream has none to spare.
    if (!this.lowLatency) this.hls.nextLevel = this.chosenLevel;
    else this.steer();
  }

  /** Steps down from a level whose video a venue withholds. Returns false if no lower one arrives. */
  leave(level: number): boolean {
    this.gapAt.set(this.hls.levels[level]?.height ?? 0, now());
    const lower = this.arriving(level);
    if (lower >= 0) this.hls.loadLevel = lower;
    return lower >= 0;
  }

  /** Returns the best level up to a limit that is not withheld, or -1. */
  private arriving(limit: number): number {
    const arrives = ({ height }: { height: number }) =>
      !this.wish.venue?.withheld.includes(height) && now() - (this.gapAt.get(height) ?? -Infinity) > avoidFor;
    return this.hls.levels.map(arrives).lastIndexOf(true, limit);
  }

  private get chosenLevel(): number {
    return this.chosen > 0 ? this.hls.levels.map((l) => l.height).lastIndexOf(this.chosen) : -1;
  }

  private get lowLatency(): boolean {
    return this.hls.lowLatencyMode && !!this.hls.latestLevelDetails?.partTarget;
  }

  /** A new level may replace frames that the decoder has read. Without a seek, video would freeze until a keyframe. */
  private showNewLevel(level: number, { start, end }: { start: number; end: number }): void {
    const { video, buffered } = this;
    const decoded = Math.min(buffered.end - seam, video.currentTime + readAhead);
    if (level !== buffered.level) buffered.overlaps = start < decoded;
    buffered.level = level;
    buffered.end = end;
    if (!buffered.overlaps || end < video.currentTime + emptyBuffer) return;
    buffered.overlaps = false;
    video.currentTime += 0;
  }

  /** Steps down without waiting for a part that arrives too slowly. No reply at all is an outage instead. */
  private checkPart(): void {
    const { hls, video } = this;
    const { frag } = hls.inFlightFragments.main;
    const { stats, context } = frag?.loader ?? {};
    if (!stats?.loading.first || stats.loading.end || !context?.part || frag?.level !== hls.loadLevel) return;
    const elapsed = now() - stats.loading.start / 1000;
    if (elapsed < overdue * context.part.duration || video.played.length === 0) return;
    if ((hls.mainForwardBufferInfo?.len ?? 0) <= emptyBuffer) this.steer((8 * stats.loaded) / elapsed);
  }

  /** A root's playlist arrives behind its parts, so a stall on a slow link looks like the encoder's fault. */
  private checkMesh(): void {
    const { hls, video } = this;
    const throughput = this.meshShortfall?.(hls.latestLevelDetails?.partTarget ?? 0);
    if (throughput === undefined || video.seeking || video.played.length === 0) return;
    if ((hls.mainForwardBufferInfo?.len ?? 0) <= lowMeshBuffer) this.steer(throughput);
  }

  private steer(throughput?: number): void {
    const { hls, chosenLevel } = this;
    if (!this.lowLatency || this.heights.length < 2 || hls.loadLevel < 0) return;
    const rates = hls.levels.map((l) => l.averageBitrate);
    const wanted = chosenLevel >= 0 ? chosenLevel : this.ladder.next(rates, hls.loadLevel, now(), throughput);
    const level = this.arriving(wanted);
    if (level < 0 || level === hls.manualLevel) return;
    hls.loadLevel = level;
    // hls.js would first load all of the segment's parts that it knows of.
    const { frag } = hls.inFlightFragments.main;
    if (frag && frag.level > level) frag.abortRequests();
  }
}
