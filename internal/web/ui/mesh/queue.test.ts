import assert from "node:assert/strict";
import { test } from "node:test";
import { Fetcher } from "./fetcher.ts";
import { PartQueue } from "./queue.ts";
import { PartStore } from "./store.ts";
import type { Request } from "./wire.ts";

const data = new Uint8Array(1);
const initOf = (codecs: string) => ({ codecs, data: "", partTarget: 1000 });

test("parts play in order, each with its init, and lost ones are left out", () => {
  const store = new PartStore(() => undefined);
  const queue = new PartQueue(store);
  queue.init = initOf("mp4a.40.2");
  queue.add(0, { seq: 0, name: "late", hash: "" });
  queue.add(1, { seq: 1, name: "lost", hash: "", init: initOf("opus") });
  queue.add(2, { seq: 2, name: "early", hash: "" });
  store.entry("late").expected = true;
  store.entry("lost").download = "ended";
  store.entry("early").data = data;
  assert.equal(queue.take(), undefined);

  store.entry("late").data = data;
  const played = [queue.take(), queue.take(), queue.take()].map((part) => part && `${part.name} ${part.init.codecs}`);
  assert.deepEqual(played, ["late mp4a.40.2", "early opus", undefined]);
});

test("a request is withdrawn only while it is pending", async () => {
  const requests: Request[] = [];
  const fetcher = new Fetcher((request) => requests.push(request));
  fetcher.announced(0, 4);
  const fetched = fetcher.fetch(4);
  for (const seq of [3, 4, 4]) fetcher.cancel(seq);
  assert.equal(await fetched, undefined);
  assert.deepEqual(requests, [{ fetch: { seq: 4 } }, { fetch: { seq: 4, cancel: true } }]);
});
