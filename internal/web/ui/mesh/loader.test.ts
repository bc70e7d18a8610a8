import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { Servers } from "../player/recovery/servers.ts";
import { Mesh } from "./loader.ts";
import { hash, type Position } from "./wire.ts";

const origin = "http://shoal.test";
const bytes = (text: string) => new TextEncoder().encode(text);
const partName = (seq: number) => `main-1-${seq >> 1}.${seq & 1}.mp4`;

/** A lone viewer of a stream with two parts per segment. Each part's content is its name. */
async function viewer(t: TestContext, start = true) {
  const requests: string[] = [];
  const sockets: Socket[] = [];
  const route = undefined as Position[] | undefined;
  const state = { now: 0, seq: 0, lines: [] as string[], network: Promise.resolve(), route, rations: false };
  class Socket {
    closed = false;
    slots = -1;
    fetches: number[] = [];
    send(message: string) {
      const { report, fetch } = JSON.parse(message);
      if (report) this.slots = report.slots;
      if (fetch) this.fetches.push(fetch.seq);
    }
    onmessage = (_: { data: string | ArrayBuffer }) => {};
    constructor() {
      sockets.push(this);
    }
    close() {
      this.closed = true;
    }
  }
  class HttpLoader {
    stats = {};
    load({ url }: { url: string }) {
      requests.push(`hls.js ${new URL(url).pathname}`);
    }
  }
  const globals = { WebSocket: Socket, location: { origin }, navigator: { userAgent: "" } };
  for (const [name, value] of Object.entries(globals))
    Object.defineProperty(globalThis, name, { value, configurable: true });
  t.mock.method(performance, "now", () => state.now);
  t.mock.method(globalThis, "fetch", async ({ pathname }: URL) => {
    requests.push(pathname.slice(1));
    await state.network;
    return { ok: true, arrayBuffer: async () => bytes(pathname.slice(1)).buffer };
  });
  const traffic = { peers: 0, loaded: 0, fromPeers: 0, uploaded: 0 };
  const mesh = new Mesh("/mesh/s", { currentTime: 0 } as HTMLVideoElement, traffic, new Servers(origin));
  t.after(() => mesh.close());

  const load = async (name: string) => {
    const Loader = name.endsWith(".m3u8") ? mesh.config.pLoader : mesh.config.fLoader;
    assert.ok(Loader);
    const result = { text: "" };
    const context = {
      type: "level",
      url: `${origin}/${name}`,
      frag: { start: 1 },
      part: /\.\d\./.test(name) ? { start: 1 } : null,
    };
    const onSuccess = ({ data }: { data: string }) => Object.assign(result, { text: Buffer.from(data).toString() });
    new Loader({ loader: HttpLoader } as never).load(context as never, {} as never, { onSuccess } as never);
    await settle();
    return result;
  };
  const publish = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const seq = state.seq++;
      const name = partName(seq);
      state.now += 200;
      const independent = seq & 1 ? "" : ",INDEPENDENT=YES";
      state.lines.push(
        `#EXT-X-PART:DURATION=0.6,URI="${name}"${independent}`,
        ...(seq & 1 ? [`main-1-${seq >> 1}.mp4`] : []),
      );
      const update = {
        welcome: { id: 1, fetch: state.rations },
        route: state.route,
        parts: [{ seq, name, hash: hash(bytes(name)) }],
        playlist: state.lines.slice(Math.max(0, (seq >> 1) - 2) * 3),
      };
      sockets.at(-1)?.onmessage({ data: JSON.stringify(update) });
      await settle();
    }
  };
  if (start) await load("main.m3u8");
  requests.length = 0;
  return { mesh, requests, sockets, state, load, publish };
}

test("a player that has fallen behind gets segments from stored parts", async (t) => {
  const { requests, load, publish } = await viewer(t);
  await publish(12);
  assert.equal((await load("main-1-1.mp4")).text, partName(2) + partName(3));
  assert.equal(requests.length, 12);
});

test("slow downloads are neither repeated nor piled up", async (t) => {
  const { requests, state, load, publish } = await viewer(t);
  let respond = () => {};
  state.network = new Promise((resolve) => {
    respond = resolve;
  });
  await publish(1);
  const first = await load(partName(0));
  await publish(25);
  respond();
  await settle();
  assert.equal(first.text, partName(0));
  assert.equal((await load(partName(20))).text, partName(20));
  assert.deepEqual(requests, [...Array(15).keys(), 20].map(partName));
});

test("a player that skips most parts costs only what it takes, and has no children", async (t) => {
  const { requests, sockets, state, load, publish } = await viewer(t);
  const play = async (rounds: number, every: number) => {
    requests.length = 0;
    for (let i = 0; i < rounds; i++) {
      await publish(every);
      await load(partName(state.seq - 1));
    }
    return { downloads: requests.length, slots: sockets[0]?.slots };
  };
  await play(10, 5);
  assert.deepEqual(await play(10, 5), { downloads: 10, slots: 0 });
  assert.deepEqual(await play(80, 1), { downloads: 80, slots: 3 });
});

test("a part that is requested before its announcement is downloaded once", async (t) => {
  const { requests, load, publish } = await viewer(t);
  await publish(1);
  await load(partName(1));
  await publish(1);
  assert.deepEqual(requests, [0, 1].map(partName));
});

test("a page that was not running does not give up on the node's playlist", async (t) => {
  const { state, load, publish } = await viewer(t);
  await publish(1);
  state.now += 5000;
  assert.match((await load("main.m3u8")).text, /EXT-X-PART/);
});

test("a player that loads no media leaves the swarm until it does", async (t) => {
  const { sockets, state, load, publish } = await viewer(t);
  const closed = async () => {
    state.now += 20_000;
    await load("main.m3u8");
    return sockets.map((socket) => socket.closed);
  };
  await publish(40);
  assert.deepEqual(await closed(), [true]);
  assert.deepEqual(await closed(), [true]);
  await load(partName(39));
  assert.deepEqual(await closed(), [true, false]);
});

test("a prefilled player starts at a keyframe that was announced after it joined", async (t) => {
  const { mesh, requests, state, load, publish } = await viewer(t, false);
  const ready = t.mock.fn();
  void mesh.prefill(`${origin}/main.m3u8`).then(ready);
  await publish(3);
  state.route = [{}, {}, {}];
  await publish(4);
  assert.equal(ready.mock.callCount(), 0);
  await publish(1);
  assert.equal(ready.mock.callCount(), 1);
  assert.equal((await load(partName(4))).text, partName(4));
  assert.deepEqual(requests, [3, 4, 5, 6, 7].map(partName));
});

test("parts that a rationing node does not send are loaded over HTTP only now and then", async (t) => {
  const { mesh, requests, sockets, state, load, publish } = await viewer(t, false);
  state.rations = true;
  state.route = [{}, {}, {}];
  void mesh.prefill(`${origin}/main.m3u8`);
  await publish(3);
  assert.deepEqual(sockets[0]?.fetches, [0, 1, 2]);
  sockets[0]?.onmessage({ data: bytes(`\0\0\0\0\0${partName(0)}`).buffer });
  await publish(16);
  assert.equal((await load(partName(0))).text, partName(0));
  await load(partName(1));
  await load(partName(2));
  assert.deepEqual(requests, [`hls.js /${partName(1)}`]);
});
