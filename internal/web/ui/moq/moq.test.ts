import assert from "node:assert/strict";
import { test } from "node:test";
import { interval, Watchdog } from "./watchdog.ts";
import { encodeRequest, Reader } from "./wire.ts";

function readerOf(bytes: number[], pieceSize: number): Reader {
  const rest = [...bytes];
  const pull = (c: ReadableStreamDefaultController<Uint8Array>) =>
    rest.length > 0 ? c.enqueue(Uint8Array.from(rest.splice(0, pieceSize))) : c.close();
  return new Reader(new ReadableStream({ pull }), () => undefined);
}

test("a request is its type, its length and its fields", () => {
  assert.deepEqual([...encodeRequest(2, [300, "ab"])], [2, 5, 0x41, 0x2c, 2, 97, 98]);
});

test("fields are read however the stream is split, and not from a truncated stream", async () => {
  const bytes = [0xc0, 0, 0, 1, 0, 0, 0, 0, 5, 2, 7, 8];
  const read = async (r: Reader) => [await r.number(), await r.signed(), ...(await r.sized())];
  for (let n = 1; n <= bytes.length; n++) {
    assert.deepEqual(await read(readerOf(bytes, n)), [2 ** 32, -3, 7, 8]);
    await assert.rejects(read(readerOf(bytes.slice(0, n - 1), 3)), /end of stream/);
  }
  await assert.rejects(readerOf(bytes, 1).sized(), /too large/);
});

test("the watchdog tells a disconnected encoder from a bad connection", () => {
  const run = (seconds: number, media: boolean | undefined, waiting: (t: number) => boolean) => {
    const watchdog = new Watchdog();
    let failure: string | undefined;
    for (let t = 0; t < seconds; t += interval) {
      if (media !== undefined) watchdog.received(media);
      failure ??= watchdog.check(waiting(t));
    }
    return failure;
  };
  const always = () => true;
  const rarely = (t: number) => t % 20 < 1;
  const often = (t: number) => t % 2 < 1;
  assert.equal(run(60, false, always), undefined);
  assert.equal(run(600, true, rarely), undefined);
  assert.equal(run(2, undefined, always), "connection lost");
  assert.equal(run(10, true, often), "playback stalls");
});
