import assert from "node:assert/strict";
import { test } from "node:test";
import type { AttemptState, Rollout, UpdateNode } from "../api/updates.ts";
import { stageOf } from "./stage.ts";

const idle: UpdateNode = {
  id: "a",
  name: "a",
  status: "ready",
  board: "pi",
  version: "1",
  slot: "A",
  url: "",
  waiting: "",
  bundle: null,
  transfer: null,
  last: null,
};
const after = (state: AttemptState): UpdateNode => ({
  ...idle,
  last: { version: "2", state, percent: 0, time: "", error: null },
});
const pending = (state: Rollout["state"], ...nodes: string[]): Rollout => ({
  version: "2",
  state,
  steps: nodes.map((node) => ({ node, name: node, state: "pending", error: null })),
});

test("an offline node is rebooting only during its own step", () => {
  const offline: UpdateNode = { ...idle, status: "offline" };
  assert.equal(stageOf(offline, pending("running", "a", "b")).name, "rebooting");
  assert.equal(stageOf(offline, pending("running", "b", "a")).name, "offline");
});

test("an earlier outcome is hidden while the node is part of a running rollout", () => {
  assert.equal(stageOf(after("rolled_back"), pending("running", "a")).name, "starting");
  assert.equal(stageOf(after("committed"), pending("running", "b", "a")).name, "queued");
  assert.equal(stageOf(after("committed"), pending("canceled", "b", "a")).name, "committed");
});

test("a step that failed before the installation overrides an earlier success", () => {
  const error = { code: "update_no_space", message: "" };
  const rollout: Rollout = { version: "2", state: "failed", steps: [{ node: "a", name: "a", state: "failed", error }] };
  assert.deepEqual(stageOf(after("committed"), rollout), { name: "failed", error });
});
