// Ladder picks the rendition of a low-latency stream. hls.js cannot: it counts every download as at
// least 50 ms, so with parts of 0.2 s its estimate never reaches three times the current bit rate.
// Ladder does no I/O. Times are in seconds, and rates in bit/s.

/** Throughput is measured over this long, and needs this much media or time. */
const history = 4;
const leastEvidence = 0.6;

/** The throughput needed to stay at a rendition, to move down to one, and to move up to one, relative to its bit rate. */
const stay = 1.05;
const down = 1.25;
const up = 1.5;

/** How long moving up waits after moving down. It doubles while the higher rendition keeps failing. */
const defaultHold = 10;
const longestHold = 320;
/** The least time between two steps up, and between two stalls that each cause a step down. */
const settle = 3;

interface Sample {
  at: number;
  bits: number;
  transfer: number;
  duration: number;
}

export class Ladder {
  private samples: Sample[] = [];
  private stall = false;
  private switchedAt = -Infinity;
  private raisedAt = -Infinity;
  private heldUntil = -Infinity;
  private hold: number;

  constructor(private readonly firstHold = defaultHold) {
    this.hold = firstHold;
  }

  /** Media of a duration has arrived. transfer counts from its first byte, and is 0 for media from the mesh. */
  loaded(bytes: number, transfer: number, duration: number, now: number): void {
    this.samples = [
      ...this.samples.filter((s) => now - s.at < history),
      { at: now, bits: 8 * bytes, transfer, duration },
    ];
  }

  /** Playback has stalled although the server had more media. */
  stalled(now: number): void {
    this.stall ||= now - this.switchedAt > settle;
  }

  /** Delays moving up, because the connection is known to be slow. */
  holdBack(now: number): void {
    this.heldUntil = now + this.hold;
  }

  /** Returns the index to load next. rates is in ascending order. A caller may measure the throughput itself. */
  next(rates: number[], current: number, now: number, throughput = this.throughput()): number {
    const slow = throughput !== undefined && throughput < stay * (rates[current] ?? 0);
    const stalled = this.stall;
    this.stall = false;
    if (slow || stalled) {
      if (this.raisedAt > -Infinity)
        this.hold = now - this.raisedAt < 60 ? Math.min(2 * this.hold, longestHold) : this.firstHold;
      this.raisedAt = -Infinity;
      this.holdBack(now);
      // Just after the bandwidth has dropped, the average is still that of the fast link.
      const last = this.samples.at(-1);
      const latest = last && last.transfer > last.duration ? last.bits / last.transfer : Infinity;
      const fitting = rates.filter((rate) => down * rate <= Math.min(throughput ?? Infinity, latest)).length - 1;
      return this.move(current, Math.max(0, Math.min(current - 1, fitting)), now);
    }
    const higher = rates[current + 1];
    if (higher === undefined || now < this.heldUntil || now - this.switchedAt < settle) return current;
    if (throughput === undefined || throughput < up * higher) return current;
    this.raisedAt = now;
    return this.move(current, current + 1, now);
  }

  private move(from: number, to: number, now: number): number {
    if (to !== from) {
      this.switchedAt = now;
      this.samples = [];
    }
    return to;
  }

  private throughput(): number | undefined {
    const sum = (field: keyof Sample) => this.samples.reduce((total, s) => total + s[field], 0);
    return Math.max(sum("duration"), sum("transfer")) < leastEvidence ? undefined : sum("bits") / sum("transfer");
  }
}
