// Measures how many children the uplink can serve, from the time that parts take to be acknowledged.
import type { Transfer } from "./link.ts";
import { maxSlots, trees } from "./wire.ts";

/** A slower transfer counts as late. In ms. */
export const ackTimeout = 400;
const minSamples = 6;
const initialAudioSlots = 3 * trees;
/** After a cut, the slots soon return to this many below the failure. */
const safetySlots = 2;
/** After a decrease, before slots may increase again. In ms. */
const minProbeDelay = 8000;
const maxProbeDelay = 60_000;
/** Served per report interval. */
const maxPulls = 6;

export class Upload {
  allowed = false;
  private slots = trees;
  private samples = 0;
  private late = 0;
  private pulls = 0;
  private probeAt = 0;
  private probeDelay = 0;
  /** The slots were cut at the last report. */
  private isDraining = false;
  /** The slots in use at the last cut. */
  private failedSlots = 0;

  expectAudio(): void {
    this.slots = initialAudioSlots;
  }

  /** Counts a transfer that was acknowledged or has timed out, unless it was counted before. */
  sample(now: number, transfer: Transfer): boolean {
    if (transfer.sentAt === undefined || transfer.sampled) return false;
    transfer.sampled = true;
    this.samples++;
    if (now - transfer.sentAt > ackTimeout) this.late++;
    return true;
  }

  admitPull(): boolean {
    this.pulls++;
    return this.allowed && this.pulls <= Math.min(this.slots, maxPulls);
  }

  /** Ends a report interval and returns the slots to offer, given the number in use. */
  adjust(now: number, used: number): number {
    this.pulls = 0;
    if (!this.allowed) return 0;
    if (this.isDraining) {
      // These transfers were queued before the last cut, and must not cause another.
      this.samples = 0;
      this.late = 0;
      this.isDraining = false;
    }
    if (this.samples >= minSamples || this.late >= minSamples / 2) {
      if (this.late * 5 > this.samples * 2) {
        this.slots = Math.floor((Math.min(this.slots, used) * 2) / 3);
        this.probeDelay = Math.min(Math.max(2 * this.probeDelay, minProbeDelay), maxProbeDelay);
        this.probeAt = now + this.probeDelay;
        this.isDraining = true;
        this.failedSlots = used;
      } else if (this.late * 6 <= this.samples) this.grow(now, used);
      this.samples = 0;
      this.late = 0;
    }
    if (now >= this.probeAt) this.slots = Math.max(this.slots, 1);
    return this.slots;
  }

  private grow(now: number, used: number): void {
    const wanted = Math.min(used + 2, maxSlots);
    if (this.failedSlots === 0) {
      if (now >= this.probeAt) this.slots = Math.max(this.slots, wanted);
    } else if (now >= this.probeAt && used >= this.slots) {
      this.slots = Math.min(this.slots + 1, maxSlots);
      this.probeAt = now + minProbeDelay;
    } else this.slots = Math.max(this.slots, Math.min(wanted, this.failedSlots - safetySlots));
  }
}
