import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Connection } from "./connect.ts";
import { StateChannel } from "./state.ts";
import type { Receiver } from "./subscriber.ts";

function session(stop = new AbortController()) {
  let receiver: Receiver | undefined;
  const subscribe = (_: string, next: Receiver) => {
    receiver = next;
  };
  const send = (value: object, startsGroup: boolean) =>
    receiver?.frame({ data: new TextEncoder().encode(JSON.stringify(value)), time: 0, startsGroup });
  return {
    connection: { subscriber: { subscribe }, ended: new Promise(() => undefined), stop } as unknown as Connection,
    closed: () => stop.signal.aborted,
    refuse: () => receiver?.ended?.(),
    push(state: string) {
      send({ status: { state } }, true);
      send({}, false);
    },
  };
}

function setUp(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  t.mock.method(performance, "now", () => Date.now());
  const sockets: ReturnType<typeof session>[] = [];
  const states: string[] = [];
  const connect = async (_: string, stop: AbortController) => {
    const socket = session(stop);
    sockets.push(socket);
    return socket.connection;
  };
  const channel = new StateChannel(connect, ({ details }) => states.push(details.status.state));
  const wait = async (url = "/a") => {
    channel.wait(url);
    await new Promise(setImmediate);
    return sockets.at(-1) ?? assert.fail("no socket");
  };
  return { channel, sockets, states, wait };
}

test("playback takes the socket that has announced the start", async (t) => {
  const { channel, states, wait } = setUp(t);
  const socket = await wait();
  socket.push("waiting");
  assert.equal(channel.take("/a"), undefined);
  socket.push("live");
  assert.equal(channel.take("/another-node"), undefined);
  assert.equal(channel.take("/a"), socket.connection);
  channel.stopWaiting();
  socket.push("interrupted");
  assert.equal(await wait(), socket);
  assert.deepEqual(states, ["waiting", "live", "interrupted"]);
  socket.connection.stop.abort();
  assert.equal(channel.state, undefined);
});

test("a source's session replaces the waiting socket", async (t) => {
  const { channel, states, wait } = setUp(t);
  const socket = await wait();
  const media = session();
  channel.use(media.connection);
  socket.push("waiting");
  media.push("live");
  t.mock.timers.tick(15_000);
  assert.deepEqual([states, channel.state, socket.closed(), media.closed()], [["live"], undefined, true, false]);
});

test("a silent socket is replaced", async (t) => {
  const { channel, wait } = setUp(t);
  const socket = await wait();
  socket.push("waiting");
  t.mock.timers.tick(15_000);
  assert.deepEqual([channel.state, socket.closed()], [undefined, true]);
  assert.notEqual(await wait(), socket);
});

test("a server that refuses the track is asked less and less often", async (t) => {
  const { sockets, wait } = setUp(t);
  for (let seconds = 0; seconds < 300; seconds += 2) {
    (await wait()).refuse();
    t.mock.timers.tick(2000);
  }
  assert.equal(sockets.length, 7);
});
