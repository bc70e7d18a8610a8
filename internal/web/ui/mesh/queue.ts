// The announced parts in playing order, for a player without a playlist. It has no I/O or clock; times are in s.
import type { Entry, PartStore } from "./store.ts";
import type { Bytes, Init, Part } from "./wire.ts";

/** A player that takes nothing, such as one in a background tab, must not start further behind. In parts. */
const maxWaiting = 8;

interface Announced {
  name: string;
  init: Init;
  announcedAt: number;
}

export interface Playable extends Announced, Pick<Entry, "fromPeer"> {
  data: Bytes;
}

export class PartQueue {
  /** Applies to the next part that is announced. */
  init: Init | undefined;
  private waiting: Announced[] = [];

  constructor(private readonly store: PartStore) {}

  get length(): number {
    return this.waiting.length;
  }

  add(now: number, { name, init = this.init }: Part): void {
    this.init = init;
    if (init) this.waiting = [...this.waiting, { name, init, announcedAt: now }].slice(-maxWaiting);
  }

  /** Returns the next part if it has arrived. Parts that can no longer arrive are left out. */
  peek(): Playable | undefined {
    while (this.waiting[0] && !this.store.isAvailable(this.waiting[0].name)) this.waiting.shift();
    const [next] = this.waiting;
    if (!next) return undefined;
    const { data, fromPeer = false } = this.store.entry(next.name);
    return data && { ...next, data, fromPeer };
  }

  take(): Playable | undefined {
    const next = this.peek();
    if (next) this.waiting.shift();
    return next;
  }
}
