// The scheduler's state for one neighbor.
import { type Bytes, type DataFrame, fragmentSize, fragments, maxPartSize } from "./wire.ts";

/** Unverified bytes that one neighbor may occupy. */
const maxBuffered = 2 * maxPartSize;

/** One part on one link. Fragments from different links are never mixed, so a wrong hash identifies the culprit. */
export class Transfer {
  data: Bytes | undefined;
  readonly arrived = new Set<number>();
  complete = false;
  /** A miss has arrived before the announcement. */
  isLate = false;
  /** A pull was sent. */
  asked = false;
  /** A pull was received. */
  answered = false;
  sentAt: number | undefined;
  /** It was counted in the upload measurement. */
  sampled = false;
}

export class Link {
  open = false;
  heardAt = 0;
  strikes = 0;
  wasted = 0;
  readonly transfers = new Map<number, Transfer>();
  private buffered = 0;

  constructor(
    readonly id: number,
    readonly created: number,
  ) {}

  transfer(seq: number): Transfer {
    const transfer = this.transfers.get(seq) ?? new Transfer();
    this.transfers.set(seq, transfer);
    return transfer;
  }

  /** Stores a fragment, unless it is repeated, inconsistent or over the memory limit. */
  assemble(frame: DataFrame): boolean {
    const transfer = this.transfer(frame.seq);
    if (transfer.arrived.size === 0 && this.buffered + frame.size <= maxBuffered) {
      transfer.data = new Uint8Array(frame.size);
      this.buffered += frame.size;
    }
    if (transfer.data?.length !== frame.size || transfer.arrived.has(frame.index)) return false;
    transfer.data.set(frame.payload, frame.index * fragmentSize);
    transfer.complete = transfer.arrived.add(frame.index).size === fragments(frame.size);
    return true;
  }

  /** Removes and returns a part's unverified bytes once they have all arrived. */
  take(seq: number): Bytes | undefined {
    const transfer = this.transfers.get(seq);
    const data = transfer?.data;
    if (!data || !transfer.complete) return undefined;
    transfer.data = undefined;
    this.buffered -= data.length;
    return data;
  }

  forget(seq: number): void {
    this.buffered -= this.transfers.get(seq)?.data?.length ?? 0;
    this.transfers.delete(seq);
  }
}
