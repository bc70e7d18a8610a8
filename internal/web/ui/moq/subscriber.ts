// Subscriber receives tracks over moq-lite 05, in order and from their latest group.
import { type Bytes, encodeRequest, Reader } from "./wire.ts";

export const protocol = "moq-lite-05";
export const catalogTrack = "catalog.json";
const broadcast = "live.hang";
const streams = { group: 0, setup: 1, subscribe: 2, track: 6 };

export interface Frame {
  data: Bytes;
  /** Decode time in s. */
  time: number;
  startsGroup: boolean;
}

interface Subscription {
  deliver(frame: Frame): void;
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
  private readonly subscriptions: Subscription[] = [];

  /** @param received is called whenever bytes arrive, with true if they belong to a track */
  constructor(
    private readonly session: WebTransport,
    private readonly received: (media: boolean) => void,
  ) {}

  /** Delivers frames until the session ends. */
  async run(): Promise<void> {
    const setup = (await this.session.createUnidirectionalStream()).getWriter();
    await setup.write(encodeRequest(streams.setup, [0]));
    setup.close().catch(() => undefined);
    const incoming = this.session.incomingUnidirectionalStreams.getReader();
    for (let next = await incoming.read(); !next.done; next = await incoming.read()) {
      const reader = new Reader(next.value, () => this.received(true));
      await this.accept(reader).catch(() => reader.cancel());
    }
  }

  async subscribe(track: string, deliver: (frame: Frame) => void): Promise<void> {
    const id = this.subscriptions.push({ deliver, sequence: -1, delivered: Promise.resolve() }) - 1;
    const { writable } = await this.session.createBidirectionalStream();
    await writable.getWriter().write(encodeRequest(streams.subscribe, [id, broadcast, track, 0, 1, 0, 0, 0]));
  }

  /** Returns the round-trip time in s. The protocol has no ping, so this requests a track's info. */
  async ping(): Promise<number> {
    const { readable, writable } = await this.session.createBidirectionalStream();
    const writer = writable.getWriter();
    const sent = performance.now();
    await writer.write(encodeRequest(streams.track, [broadcast, catalogTrack]));
    writer.close().catch(() => undefined);
    await readable.pipeTo(new WritableStream());
    this.received(false);
    return (performance.now() - sent) / 1000;
  }

  private async accept(reader: Reader): Promise<void> {
    if ((await reader.number()) !== streams.group) return reader.cancel();
    await reader.number(); // the header's length
    const subscription = this.subscriptions[await reader.number()];
    const sequence = await reader.number();
    if (!subscription || sequence <= subscription.sequence) return reader.cancel();
    subscription.sequence = sequence;
    subscription.delivered = subscription.delivered
      .then(() => readGroup(reader, subscription))
      .catch(() => reader.cancel()); // the group is complete, or the server has skipped its rest
  }
}

async function readGroup(reader: Reader, subscription: Subscription): Promise<never> {
  for (let microseconds = 0, startsGroup = true; ; startsGroup = false) {
    microseconds += await reader.signed();
    subscription.deliver({ data: await reader.sized(), time: microseconds / 1e6, startsGroup });
  }
}
