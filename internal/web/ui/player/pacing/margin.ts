// Margin decides how much more than the minimum a live stream is buffered. It does no I/O. Times are in s.

/** The organizer's choice. The numbers are PeerTube's. */
export const latencyMode = { automatic: 1, smoothest: 2, lowest: 3 } as const;

/** Bridges the pauses of a busy Wi-Fi network, and a packet that is lost twice on a long path. */
const safe = 0.75;
const smoothest = 2.5;
const largest = 3;
/** A link must be steady for this long before the margin falls below its starting value. */
const probation = 10;
/** One incident is remembered briefly, and one that has recurred for longer. */
const shortMemory = 30;
const longMemory = 120;
/** Reports within this time belong to one incident. */
const incidentLength = 3;
/** The margin shrinks by this much per second, so that playback is 3% fast. */
const release = 0.03;
/** Every transport's minimum buffer covers this much. */
const harmless = 0.05;
/** Added after a stall that late media does not explain, such as a slow decoder's. */
const stallStep = 0.15;

interface Incident {
  at: number;
  /** The margin that would just have been enough. */
  least: number;
  /** The same with room for a worse incident. */
  ample: number;
}

export class Margin {
  mode: number = latencyMode.automatic;
  /** Counts only playback, so that waiting for a stream does not pass for a steady link. */
  private clock = 0;
  private incidents: Incident[] = [];
  private lateAt = -Infinity;
  private automatic: number;

  /** @param start the value of learned from an earlier visit */
  constructor(start = safe) {
    this.automatic = Math.min(start, largest);
  }

  get seconds(): number {
    if (this.mode === latencyMode.lowest) return this.ranked("least", shortMemory)[1] ?? 0;
    return Math.max(this.automatic, this.mode === latencyMode.smoothest ? smoothest : 0);
  }

  /** What the link needs, once it has been observed for long enough. */
  get learned(): number | undefined {
    if (this.clock < probation) return undefined;
    return Math.max(this.ranked("ample", shortMemory)[0] ?? 0, this.ranked("ample", longMemory)[1] ?? 0);
  }

  played(seconds: number): void {
    this.clock += seconds;
    this.automatic = Math.max(this.learned ?? this.automatic, this.automatic - release * seconds);
  }

  /** Media has arrived this much later than it could have. */
  late(seconds: number): void {
    const least = seconds - harmless;
    if (least <= 0 || least > largest) return;
    if (least >= this.seconds) this.lateAt = this.clock;
    // Short delays are mostly retransmissions, and several in a row are only a matter of time.
    const repeated = least + 3 * Math.max(0, least - harmless);
    this.record(least, Math.min(repeated, Math.max(safe, least + harmless)));
  }

  /** Playback has stalled, on a transport whose own buffer already includes a margin of slack. */
  stalled(duration: number, slack = 0): void {
    if (duration > largest || this.clock - this.lateAt < 1) return;
    const margin = Math.max(this.seconds, slack) + stallStep;
    if (margin <= largest) this.record(margin, margin);
  }

  private record(least: number, ample: number): void {
    this.incidents = this.incidents.filter(({ at }) => this.clock - at < longMemory);
    const last = this.incidents.at(-1);
    if (last && this.clock - last.at < incidentLength) {
      last.least = Math.max(last.least, least);
      last.ample = Math.max(last.ample, ample);
    } else this.incidents.push({ at: this.clock, least, ample });
    this.automatic = Math.max(this.automatic, ample);
  }

  private ranked(field: "least" | "ample", memory: number): number[] {
    const recent = this.incidents.filter(({ at }) => this.clock - at < memory);
    return recent.map((incident) => incident[field]).sort((a, b) => b - a);
  }
}
