import assert from "node:assert/strict";
import { test } from "node:test";
import { connectionFault } from "../player/recovery/health.ts";
import { parseCatalog } from "./catalog.ts";
import { Feed } from "./feed.ts";
import type { Receiver, Start } from "./subscriber.ts";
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
  assert.deepEqual([...encodeRequest(2, [2 ** 40 + 1])], [2, 8, 0xc0, 0, 1, 0, 0, 0, 0, 1]);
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
      failure ??= connectionFault({ ...watchdog.check(waiting(t)), late: 0, advised: false });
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

test("Opus is spelled as the browser wants it", () => {
  const catalog = { audio: { main: "a", renditions: { a: { codec: "opus", container: { init: "" } } } } };
  for (const type of ['audio/mp4; codecs="opus"', 'audio/mp4; codecs="Opus"']) {
    const [audio] = parseCatalog(new TextEncoder().encode(JSON.stringify(catalog)), (t) => t === type);
    assert.equal(audio?.main.type, type);
  }
});

/** A session with one subscription, and a keyframe at every fifth second. */
class ScriptedSession {
  receiver: Receiver | undefined;
  start: Start | undefined;
  private sent = 0;

  subscribe(_: string, receiver: Receiver, start?: Start) {
    [this.receiver, this.start] = [receiver, start];
    return () => {
      this.receiver = undefined;
    };
  }

  send(...times: number[]) {
    for (const time of times)
      this.receiver?.frame({ time, data: new Uint8Array(), startsGroup: this.sent++ === 0 || time % 5 === 0 });
  }
}

test("a move delivers each frame once, even if an older server restarts at the keyframe", () => {
  for (const resent of [[], [0, 1]]) {
    const [feed, old, next] = [new Feed(), new ScriptedSession(), new ScriptedSession()];
    const frames: string[] = [];
    feed.add(old);
    feed.subscribe("video", { frame: (f) => frames.push(f.time + (f.startsGroup ? "K" : "")), ended: assert.fail });
    old.send(0, 1);
    feed.add(next);
    next.send(...resent, 2);
    old.send(2, 3, 4);
    feed.remove(old);
    next.send(3, 4, 5, 6);
    assert.deepEqual([frames.join(" "), next.start?.after, old.receiver], ["0K 1 2 3 4 5K 6", 1, undefined]);
  }
});
