import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Live } from "../../api/lives.ts";
import { Servers } from "./servers.ts";

type Behaviour = { node: string; full?: boolean; delay?: number; old?: boolean; refuses?: boolean } | "silent" | "down";

/** Starts a player's Servers on a simulated network. The page is at home, and nodes a to c have their own URLs. */
async function cluster(t: TestContext, home: string, network: Record<string, Behaviour>, assign = "a") {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"] });
  t.mock.method(performance, "now", () => Date.now());
  const requests: string[] = [];
  const state = { reachable: [] as string[], moves: 0 };
  t.mock.method(globalThis, "fetch", async (input: string, { signal, body, credentials }: RequestInit) => {
    const url = new URL(input, home);
    requests.push(url.href);
    const server = network[`${url.origin} ${credentials}`] ?? network[url.origin] ?? "down";
    if (server === "down") throw new TypeError("connection refused");
    await new Promise((resolve, reject) => {
      signal?.addEventListener("abort", reject);
      if (server !== "silent") setTimeout(resolve, server.delay ?? 5);
    });
    assert.ok(server !== "silent");
    if (url.pathname.endsWith("/servers")) {
      const isOld = (node: string) =>
        Object.values(network).some((s) => typeof s === "object" && s.node === node && s.old);
      const servers = ["a", "b", "c"].map((node) => ({ node, url: `http://${node}`, otherVersion: isOld(node) }));
      return Response.json({ node: server.node, full: !!server.full, servers }, { status: server.old ? 404 : 200 });
    }
    if (url.pathname.endsWith("/server")) {
      state.reachable = JSON.parse(String(body)).reachable.sort();
      return Response.json({ node: assign });
    }
    const live = { uuid: "v", state: "live", node: server.node, classicUrl: "/v.m3u8?videoFileToken=secret" };
    return Response.json(live, { status: server.refuses ? 401 : 200 });
  });
  /** Advances the clock until a promise settles. */
  const run = async <T>(promise: Promise<T>): Promise<T> => {
    let done = false;
    const result = promise.finally(() => {
      done = true;
    });
    result.catch(() => undefined);
    while (!done) {
      await new Promise(setImmediate);
      t.mock.timers.tick(5);
    }
    return result;
  };
  const servers = new Servers(home);
  servers.onMove(() => state.moves++);
  const live: Live = await run(servers.getLive("v", undefined));
  await run(servers.prepare(live));
  return { servers, run, requests, state };
}

const healthy = (): Record<string, Behaviour> => ({
  "http://a": { node: "a" },
  "http://b": { node: "b" },
  "http://c": { node: "c" },
});

test("only nodes that reply are candidates, and the token goes to the chosen one", async (t) => {
  const { servers, run, requests, state } = await cluster(t, "http://a", { ...healthy(), "http://c": "silent" }, "b");
  assert.deepEqual(state.reachable, ["a", "b"]);
  assert.equal(servers.url("http://a/v.m3u8?x=1"), "http://b/v.m3u8?x=1");
  await run(servers.getLive("v", undefined));
  assert.equal(requests.at(-1), "http://b/api/v1/shoal/lives/v?videoFileToken=secret");
});

test("the cluster learns whether the viewer is sharing", async (t) => {
  const { servers, run, requests } = await cluster(t, "http://a", healthy());
  assert.ok(!requests.some((url) => url.includes("sharing")));
  servers.nextVideo();
  await run(servers.prepare(await run(servers.getLive("v", undefined)), true));
  assert.match(requests.at(-1) ?? "", /\/server\?.*sharing=true/);
});

test("an unrelated server at a node's address is not used", async (t) => {
  const { state } = await cluster(t, "http://a", { ...healthy(), "http://c": { node: "stranger" } });
  assert.deepEqual(state.reachable, ["a", "b"]);
});

test("an unrelated server that replies 404 gets no token", async (t) => {
  const network: Record<string, Behaviour> = { "http://a": { node: "a" }, "http://c": { node: "stranger", old: true } };
  const { servers, run, requests } = await cluster(t, "http://a", network, "c");
  network["http://a"] = "down";
  await run(servers.check(true));
  await assert.rejects(run(servers.getLive("v", undefined)), { status: 0 });
  assert.ok(!requests.some((url) => url.startsWith("http://c/") && url.includes("secret")));
});

test("a node of an older release is used", async (t) => {
  const { servers } = await cluster(t, "http://a", { ...healthy(), "http://c": { node: "c", old: true } }, "c");
  assert.equal(servers.origin, "http://c");
});

test("a silent node is left for one that is not full", async (t) => {
  const network = healthy();
  const { servers, run } = await cluster(t, "http://a", network);
  Object.assign(network, { "http://a": "silent", "http://b": { node: "b", full: true } });
  await run(servers.check());
  assert.equal(servers.origin, "http://c");
});

test("a slow link is no reason to move", async (t) => {
  const network = healthy();
  const { servers, run, state } = await cluster(t, "http://a", network);
  for (const node of ["a", "b", "c"]) network[`http://${node}`] = { node, delay: node === "a" ? 900 : 500 };
  await run(servers.check());
  assert.equal(state.moves, 0);
});

for (const [checks, moves] of [
  [1, 0],
  [2, 1],
] as const) {
  test(`a node that returns after ${checks} unanswered checks causes ${moves} reconnects`, async (t) => {
    const network: Record<string, Behaviour> = { "http://a": { node: "a" } };
    const { servers, run, state } = await cluster(t, "http://a", network);
    network["http://a"] = "silent";
    for (let i = 0; i < checks; i++) await run(servers.check(true));
    network["http://a"] = { node: "a" };
    await run(servers.check(true));
    await run(servers.check(true));
    assert.equal(state.moves, moves);
  });
}

test("a lone node is tested while a status request is unanswered, and its return is noticed at once", async (t) => {
  const network: Record<string, Behaviour> = { "http://a": { node: "" } };
  const { servers, run, requests, state } = await cluster(t, "http://a", network);
  network["http://a"] = "silent";
  await run(servers.check(true));
  assert.equal(requests.length, 1);
  const status = servers.getLive("v", undefined).catch(() => undefined);
  await run(new Promise((resolve) => setTimeout(resolve, 3600)));
  assert.equal(state.moves, 0);
  network["http://a"] = { node: "" };
  await run(new Promise((resolve) => setTimeout(resolve, 1000)));
  assert.equal(state.moves, 1);
  await run(status);
  assert.deepEqual([state.moves, servers.clustered], [1, false]);
});

test("a lone node is tested again as soon as a test has timed out", async (t) => {
  const network: Record<string, Behaviour> = { "http://a": { node: "" } };
  const { servers, run, state } = await cluster(t, "http://a", network);
  network["http://a"] = "silent";
  const status = servers.getLive("v", undefined).catch(() => undefined);
  await run(new Promise((resolve) => setTimeout(resolve, 1900)));
  network["http://a"] = { node: "" };
  await run(new Promise((resolve) => setTimeout(resolve, 300)));
  assert.equal(state.moves, 1);
  await run(status);
});

test("after an outage, an HTTPS page avoids its blocked connection for a while", async (t) => {
  const network: Record<string, Behaviour> = { "https://a": { node: "" } };
  const { servers, run, requests, state } = await cluster(t, "https://a", network);
  network["https://a"] = "silent";
  const status = servers.getLive("v", undefined).catch(() => undefined);
  await run(new Promise((resolve) => setTimeout(resolve, 3000)));
  network["https://a omit"] = { node: "" };
  await run(new Promise((resolve) => setTimeout(resolve, 1000)));
  assert.equal(state.moves, 1);
  await run(servers.getLive("v", undefined));
  assert.equal(requests.at(-1), "https://a/api/v1/shoal/lives/v?videoFileToken=secret");
  await run(status);
  assert.deepEqual([state.moves, servers.credentials], [1, "omit"]);
  t.mock.timers.tick(30_000);
  assert.equal(servers.credentials, "same-origin");
});

test("a slow lone node has had no outage", async (t) => {
  const network: Record<string, Behaviour> = { "http://a": { node: "" } };
  const { servers, run, state } = await cluster(t, "http://a", network);
  network["http://a"] = { node: "", delay: 3000 };
  await run(servers.getLive("v", undefined));
  await run(new Promise((resolve) => setTimeout(resolve, 3500)));
  assert.equal(state.moves, 0);
});

test("a late reply from a lone node that is fast again ends an outage", async (t) => {
  const network: Record<string, Behaviour> = { "http://a": { node: "" } };
  const { servers, run, state } = await cluster(t, "http://a", network);
  network["http://a"] = { node: "", delay: 3000 };
  const status = servers.getLive("v", undefined);
  await run(new Promise((resolve) => setTimeout(resolve, 2900)));
  network["http://a"] = { node: "" };
  await run(status);
  await run(new Promise((resolve) => setTimeout(resolve, 100)));
  assert.equal(state.moves, 1);
});

test("only a newcomer leaves a full node", async (t) => {
  const network: Record<string, Behaviour> = { ...healthy(), "http://b": { node: "b", full: true } };
  const { servers, run } = await cluster(t, "http://a", network);
  network["http://a"] = { node: "a", full: true };
  await run(servers.check(true));
  assert.equal(servers.origin, "http://a");
  await run(servers.check(true, true));
  assert.equal(servers.origin, "http://c");
});

test("an HTTPS page follows a floating IP and requests nothing over HTTP", async (t) => {
  const network: Record<string, Behaviour> = { ...healthy(), "https://shoal": { node: "a" } };
  const { servers, run, requests, state } = await cluster(t, "https://shoal", network);
  network["https://shoal"] = "silent";
  await run(servers.check());
  assert.equal(state.moves, 0);
  network["https://shoal"] = { node: "b" };
  await run(servers.check(true));
  assert.equal(state.moves, 1);
  assert.ok(requests.every((url) => url.startsWith("https://shoal/")));
});

test("an expired token is renewed at the page's node, or reported if that is gone", async (t) => {
  const network = healthy();
  const { servers, run } = await cluster(t, "http://a", network, "b");
  Object.assign(network, { "http://a": "down", "http://b": { node: "b", refuses: true } });
  await assert.rejects(run(servers.getLive("v", undefined)), { status: 401 });
  network["http://a"] = { node: "a" };
  await run(servers.getLive("v", undefined));
  assert.deepEqual([servers.origin, servers.token], ["http://a", "secret"]);
});
