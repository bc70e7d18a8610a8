import assert from "node:assert/strict";
import { test } from "node:test";
import { Poller, type PollState, pollInterval } from "./poller.ts";

const playing: PollState = {
  phase: "playing",
  pushed: false,
  recovering: false,
  rewound: false,
  sinceNodeFailed: Infinity,
  sinceEnded: Infinity,
  inPhase: 0,
};

test("polls faster while a change is expected", () => {
  const cases: [Partial<PollState>, number][] = [
    [{}, 30_000],
    [{ rewound: true }, 10_000],
    [{ recovering: true }, 1000],
    [{ recovering: true, phase: "unreachable" }, 700],
    [{ phase: "unreachable", inPhase: 9 }, 1500],
    [{ phase: "interrupted", sinceNodeFailed: 7 }, 400],
    [{ phase: "interrupted", sinceNodeFailed: 9 }, 1000],
    [{ phase: "ended", sinceEnded: 19 }, 1500],
    [{ phase: "ended", sinceEnded: 21 }, 5000],
  ];
  for (const [state, want] of cases) assert.equal(pollInterval({ ...playing, ...state }), want, JSON.stringify(state));
});

test("reports only the latest request, and continues after a failure", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const requests: { resolve(status: string): void; reject(error: string): void }[] = [];
  const results: unknown[] = [];
  const poller = new Poller<string>({
    request: () => new Promise((resolve, reject) => requests.push({ resolve, reject })),
    received: (status) => results.push(status),
    failed: (error) => results.push(error),
    state: () => playing,
  });
  const advance = async (ms: number) => {
    await new Promise(setImmediate);
    t.mock.timers.tick(ms);
  };
  poller.schedule(0);
  await advance(1);
  poller.restart();
  requests[0]?.resolve("stale");
  await advance(1);
  requests[1]?.reject("failure");
  await advance(25_000);
  assert.equal(requests.length, 2);
  await advance(10_000);
  requests[2]?.resolve("fresh");
  await advance(1);
  assert.deepEqual(results, ["failure", "fresh"]);
});

test("polls rarely while the status is pushed, and resumes when it is not", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  t.mock.method(performance, "now", () => Date.now());
  const state: PollState = { ...playing, phase: "waiting", pushed: true };
  let requests = 0;
  const poller = new Poller<number>({
    request: async () => requests++,
    received: () => undefined,
    failed: () => undefined,
    state: () => state,
  });
  const countRequests = async (seconds: number) => {
    requests = 0;
    for (let i = 0; i < 10 * seconds; i++) {
      t.mock.timers.tick(100);
      await new Promise(setImmediate);
    }
    return requests;
  };
  await poller.poll();
  assert.equal(await countRequests(60), 2);
  poller.schedule(0);
  assert.equal(await countRequests(1), 1);
  state.pushed = false;
  assert.equal(await countRequests(2), 1);
});
