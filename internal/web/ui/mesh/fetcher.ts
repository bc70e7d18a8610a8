// Fetches parts over the mesh's WebSocket, where the node rations them to fit its line.
import type { Bytes, Request } from "./wire.ts";

/** The node sends a part at most this long after its announcement. In ms. */
const fetchPeriod = 3000;

export class Fetcher {
  private readonly announcedAt = new Map<number, number>();
  private readonly pending = new Map<number, (data: Bytes | undefined) => void>();

  constructor(private readonly request: (request: Request) => void) {}

  announced(now: number, seq: number): void {
    this.announcedAt.set(seq, now);
  }

  /** Resolves to undefined if the node does not send the part in time. */
  fetch(seq: number): Promise<Bytes | undefined> {
    if (!this.announcedAt.has(seq)) return Promise.resolve(undefined);
    this.request({ fetch: { seq } });
    return new Promise((resolve) => this.pending.set(seq, resolve));
  }

  /** Withdraws the request for a part that has arrived from a peer. */
  cancel(seq: number): void {
    if (!this.pending.has(seq)) return;
    this.request({ fetch: { seq, cancel: true } });
    this.settle(seq, undefined);
  }

  /** Takes a binary message: a zero, the part's seq and its data. */
  receive(message: ArrayBuffer): void {
    if (message.byteLength > 5) this.settle(new DataView(message).getUint32(1), new Uint8Array(message, 5));
  }

  /** Gives up on the parts that the node no longer sends. */
  expire(now: number): void {
    for (const [seq, at] of this.announcedAt) if (now - at > fetchPeriod) this.settle(seq, undefined);
  }

  private settle(seq: number, data: Bytes | undefined): void {
    this.pending.get(seq)?.(data);
    this.pending.delete(seq);
    this.announcedAt.delete(seq);
  }
}
