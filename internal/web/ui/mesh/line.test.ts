import assert from "node:assert/strict";
import { test } from "node:test";
import type { Live } from "../api/lives.ts";
import type { Phase } from "../player/session/phase.ts";
import { LineSharing, type SharingPlayer } from "./line.ts";
import { Sharing } from "./sharing.ts";

Object.assign(globalThis, { RTCPeerConnection: class {} });

const mesh = { url: "/mesh/v", preferred: false, ask: true };

class TestPlayer implements SharingPlayer {
  live = { line: "filling", mesh } as Live;
  phase: Phase = "playing";
  way: string | undefined = "websocket";
  seated = true;
  readonly sharing = new Sharing();
  readonly video = { paused: false };
  readonly line: LineSharing = new LineSharing(this);
  private now = 0;

  canShare = () => true;
  knock = () => undefined;
  changed = () => undefined;
  moveToPeers = () => this.reopen();

  leaveSeat(): void {
    this.seated = false;
  }

  reopen(): void {
    this.way = this.sharing.wanted(this.live) ? "mesh" : "websocket";
  }

  /** Returns the transport after some seconds. */
  run(seconds: number): string | undefined {
    for (let i = 0; i < seconds; i++) this.line.step(++this.now);
    return this.way;
  }
}

test("a viewer is asked once, and shares only after agreeing", () => {
  const player = new TestPlayer();
  assert.equal(player.run(60), "websocket");
  assert.equal(player.line.question(), "filling");
  player.line.answer(false);
  assert.equal(player.run(60), "websocket");
  assert.equal(player.line.question(), undefined);

  player.line.answer(true);
  player.sharing.traffic.peers = 1;
  assert.equal(player.run(60), "mesh");
  player.line.answer(false);
  assert.equal(player.way, "websocket");
  assert.equal(player.seated, true);
});

test("a newcomer who has declined can still share instead of waiting", () => {
  const player = new TestPlayer();
  Object.assign(player, { phase: "full", way: undefined });
  player.line.answer(false);
  assert.equal(player.line.question(), "full");
  assert.equal(player.line.hasRoom, false);
  player.line.answer(true);
  assert.equal(player.line.question(), undefined);
  assert.equal(player.line.hasRoom, true);
  player.live.mesh = { ...mesh, full: true };
  assert.equal(player.line.hasRoom, false);
});

test("a viewer without a peer returns to push until others share", () => {
  const player = new TestPlayer();
  player.line.answer(true);
  player.live.full = true;
  assert.equal(player.run(20), "mesh");
  assert.equal(player.run(3), "websocket");
  assert.equal(player.run(100), "websocket");
  player.live.line = "sharing";
  assert.equal(player.run(1), "mesh");
  assert.equal(player.run(23), "websocket");
  assert.equal(player.run(50), "websocket");
  assert.equal(player.run(10), "mesh");
});

test("a newcomer who was let in to share gets no copy of their own on a full line", () => {
  const player = new TestPlayer();
  player.line.answer(true);
  player.way = "mesh";
  player.live.full = true;
  assert.equal(player.run(60), "mesh");
  player.phase = "buffering";
  assert.notEqual(player.run(1), "mesh");
  assert.equal(player.seated, false);
});
