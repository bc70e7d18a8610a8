import assert from "node:assert/strict";
import { test } from "node:test";
import { Subscriber } from "./subscriber.ts";
import { encodeRequest } from "./wire.ts";

const settle = () => new Promise((resolve) => setTimeout(resolve));

/** A session whose server has sent one frame for a subscription ID. It records the IDs of the requests. */
function sessionWithGroup(id: number, requested: number[]): WebTransport {
  const bytes = Uint8Array.of(...encodeRequest(0, [id, 0]), 0, 1, 42);
  const group = new ReadableStream({ start: (c) => c.enqueue(bytes) });
  const session = {
    incomingUnidirectionalStreams: new ReadableStream({ start: (c) => c.enqueue(group) }),
    createUnidirectionalStream: async () => new WritableStream(),
    createBidirectionalStream: async () => ({
      readable: new ReadableStream(),
      writable: new WritableStream<Uint8Array>({ write: (request) => void requested.push(request[2] ?? -1) }),
    }),
  };
  return session as unknown as WebTransport;
}

test("a preloaded group waits for the first subscription to its track", async () => {
  const requested: number[] = [];
  const received: string[] = [];
  const subscriber = new Subscriber(sessionWithGroup(0, requested), true);
  void subscriber.run();
  await settle();
  for (const track of ["state.json", "catalog.json", "audio2-0f", "video1-0a-low", "video1-0a", "video1-0a"]) {
    subscriber.subscribe(track, { frame: ({ data }) => received.push(`${track} ${data}`) });
  }
  await settle();
  assert.deepEqual(requested, [3, 2, 1, 4, 0, 5]);
  assert.deepEqual(received, ["video1-0a 42"]);
});
