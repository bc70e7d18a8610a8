// Subscriber receives tracks over moq-lite 05, in order.
import { type Bytes, encodeRequest, Reader } from "./wire.ts";

export const protocol = "moq-lite-05";
export const catalogTrack = "catalog.json";
export const stateTrack = "state.json";
const broadcast = "live.hang";
const streams = { group: 0, setup: 1, subscribe: 2, track: 6, advice: 0x3f };
/** Matches the tracks that a server preloads, by subscription ID. The name of another quality has a second hyphen. */
const preloadedTracks = [/^video[^-]*-[^-]*$/, /^audio/, /^catalog/];

export interface Frame {
  data: Bytes;
  /** Decode time in s. */
  time: number;
  startsGroup: boolean;
}

/** Where a subscription starts, in s. The default, which is all that older servers know, is the latest keyframe. */
export interface Start {
  /** The least duration of past media. */
  backlog?: number;
  /** The time of the last frame that another session has delivered. */
  after?: number;
}

export interface Receiver {
  frame(frame: Frame): void;
  /** Bytes have arrived, perhaps only a part of a frame. */
  received?(bytes: number): void;
  /** The server has ended or refused the subscription. */
  ended?(): void;
}

export interface SessionListener {
  /** Bytes have arrived. media is false for the stream's state and for the reply to a ping. */
  received(media: boolean): void;
  /** The server advises a move to WebSocket. */
  advised(): void;
}

interface Subscription {
  track: string;
  /** Cleared when the subscription ends. */
  receiver: Receiver | undefined;
  sequence: number;
  /** Resolves when all groups up to sequence have been delivered. */
  delivered: Promise<void>;
}

// compat: WebTransport.createUnidirectionalStream is also provided by @moq/qmux
// compat: WebTransport.incomingUnidirectionalStreams is also provided by @moq/qmux
// compat: WebTransport.createBidirectionalStream is also provided by @moq/qmux
// compat: WebTransportBidirectionalStream.readable is also provided by @moq/qmux
// compat: WebTransportBidirectionalStream.writable is also provided by @moq/qmux
export class Subscriber {
  listener: SessionListener | undefined;
  private readonly subscriptions = new Map<number, Subscription>();
  /** Releases the groups of each preloaded track that nobody has subscribed to yet, by subscription ID. */
  private readonly unclaimed = new Map<number, () => void>();
  private nextId = 0;

  /** @param preloaded the server may send the catalog and the main tracks before they are requested */
  constructor(
    private readonly session: WebTransport,
    readonly preloaded = false,
  ) {
    if (!preloaded) return;
    for (const id of preloadedTracks.keys()) {
      const delivered = new Promise<void>((release) => this.unclaimed.set(id, release));
      this.subscriptions.set(id, { track: "", receiver: undefined, sequence: -1, delivered });
    }
    this.nextId = preloadedTracks.length;
  }

  /** Delivers frames until the session ends. */
  async run(): Promise<void> {
    const setup = (await this.session.createUnidirectionalStream()).getWriter();
    await setup.write(encodeRequest(streams.setup, [0]));
    setup.close().catch(() => undefined);
    const incoming = this.session.incomingUnidirectionalStreams.getReader();
    for (let next = await incoming.read(); !next.done; next = await incoming.read()) {
      await this.accept(next.value);
    }
  }

  /** Returns a function that unsubscribes. */
  subscribe(track: string, receiver: Receiver, { backlog = 0, after }: Start = {}): () => void {
    const from = after === undefined ? 0 : Math.round(after * 1e6) + 1;
    const id = this.claim(track) ?? this.nextId++;
    const subscription = this.subscriptions.get(id) ?? { track, receiver, sequence: -1, delivered: Promise.resolve() };
    subscription.track = track;
    subscription.receiver = receiver;
    this.subscriptions.set(id, subscription);
    const request = this.session.createBidirectionalStream().then(async ({ readable, writable }) => {
      const writer = writable.getWriter();
      await writer.write(
        encodeRequest(streams.subscribe, [id, broadcast, track, 0, 1, Math.round(backlog * 1000), from, 0]),
      );
      return { readable, writer };
    });
    const unsubscribe = () => {
      subscription.receiver = undefined;
      if (this.subscriptions.delete(id)) request.then(({ writer }) => writer.close()).catch(() => undefined);
    };
    void request
      .then(({ readable }) => readable.pipeTo(new WritableStream()))
      .catch(() => undefined)
      .then(() => subscription.receiver?.ended?.());
    return unsubscribe;
  }

  /** Returns the round-trip time in s. The protocol has no ping, so this requests a track's info. */
  async ping(): Promise<number> {
    const { readable, writable } = await this.session.createBidirectionalStream();
    const writer = writable.getWriter();
    const sent = performance.now();
    await writer.write(encodeRequest(streams.track, [broadcast, catalogTrack]));
    writer.close().catch(() => undefined);
    await readable.pipeTo(new WritableStream());
    this.listener?.received(false);
    return (performance.now() - sent) / 1000;
  }

  /** Returns the subscription ID under which a track was preloaded, the first time that it is requested. */
  private claim(track: string): number | undefined {
    const id = preloadedTracks.findIndex((name) => name.test(track));
    this.unclaimed.get(id)?.();
    return this.unclaimed.delete(id) ? id : undefined;
  }

  private async accept(stream: ReadableStream<Uint8Array>): Promise<void> {
    let subscription: Subscription | undefined;
    const reader = new Reader(stream, (bytes) => {
      this.listener?.received(subscription?.track !== stateTrack);
      subscription?.receiver?.received?.(bytes);
    });
    try {
      const type = await reader.number();
      if (type === streams.advice) this.listener?.advised();
      if (type !== streams.group) return reader.cancel();
      await reader.number(); // the header's length
      const owner = this.subscriptions.get(await reader.number());
      const sequence = await reader.number();
      if (!owner || sequence <= owner.sequence) return reader.cancel();
      subscription = owner;
      owner.sequence = sequence;
      // readGroup always throws: the group is complete, or the server has skipped its rest.
      owner.delivered = owner.delivered.then(() => readGroup(reader, owner)).catch(() => reader.cancel());
    } catch {
      reader.cancel();
    }
  }
}

async function readGroup(reader: Reader, subscription: Subscription): Promise<never> {
  for (let microseconds = 0, startsGroup = true; ; startsGroup = false) {
    microseconds += await reader.signed();
    const data = await reader.sized();
    if (!subscription.receiver) throw new Error("unsubscribed");
    subscription.receiver.frame({ data, time: microseconds / 1e6, startsGroup });
  }
}
