// Lag notices that a connection is too slow for a video track, before much of a backlog has built up.
// Silence after punctual video does not count: it is an outage, or the encoder's fault. Times are in s.

/** The earliest arrival is remembered for between one and two such periods. */
const period = 8;
/** Video may arrive this much later than its track's jitter explains. The player's buffer is then nearly empty. */
const allowance = 0.15;
/** Late video is compared this often, and must have fallen behind by more than a frame or two. */
const interval = 0.2;
const growth = 0.08;

export class Lag {
  /** The most by which a frame's time was ahead of the clock, in this period and the previous one. */
  private lead = { current: -Infinity, previous: -Infinity, since: -Infinity };
  private frameTime = -Infinity;
  private arrivedAt = 0;
  private late: { since: number; by: number; bytes: number; comparedAt: number } | undefined;

  constructor(private readonly jitter: number) {}

  frame(time: number, now: number): void {
    if (now - this.lead.since > period) this.lead = { current: -Infinity, previous: this.lead.current, since: now };
    this.lead.current = Math.max(this.lead.current, time - now);
    this.frameTime = time;
    this.arrivedAt = now;
    if (!(this.lateness(now) > this.jitter + allowance)) this.late = undefined;
  }

  /** Returns the throughput in bit/s if video is falling behind. */
  received(bytes: number, now: number): number | undefined {
    const { late } = this;
    const by = this.lateness(now);
    if (late) {
      late.bytes += bytes;
      if (now - late.comparedAt < interval) return undefined;
      late.comparedAt = now;
      if (by > late.by + growth) return (8 * late.bytes) / (now - late.since);
      if (by >= late.by) return undefined;
    }
    if (by > this.jitter + allowance) this.late = { since: now, by, bytes: 0, comparedAt: now };
    return undefined;
  }

  /** Whether the latest frame came late, and video is now further behind than retransmissions explain. */
  congested(now: number, roundTrip: number): boolean {
    return this.lateness(this.arrivedAt) > this.jitter && this.lateness(now) > this.jitter + allowance + 3 * roundTrip;
  }

  /** How far the latest frame is behind the live edge; NaN before the first. */
  lateness(now: number): number {
    return Math.max(this.lead.current, this.lead.previous) - (this.frameTime - now);
  }
}
