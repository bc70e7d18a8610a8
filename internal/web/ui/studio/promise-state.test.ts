import assert from "node:assert/strict";
import { test } from "node:test";
import { outdated, promiseKey, type Result, stateOf, worstResults } from "./promise-state.ts";

const result = (check: string, change: Partial<Result> = {}): Result => ({
  check,
  state: "good",
  subject: "",
  name: "",
  seconds: 0,
  ...change,
});

test("each promise shows the worst of its nodes' results", () => {
  const shown = worstResults([
    result("restream", { item: "b" }),
    result("restream", { item: "a" }),
    result("restream", { item: "a", state: "bad", reason: "restream_failed" }),
    result("restream", { item: "a", state: "bad", reason: "restream_degraded", warning: true }),
    result("delivery"),
    result("delivery", { state: "unknown" }),
    result("fallback", { idle: true }),
    result("qualities", { state: "bad", reason: "quality_failed", dismissed: true }),
    result("recording", { state: "unknown", reason: "unchecked", warning: true }),
    result("source", { idle: true }),
    result("source"),
  ]);
  assert.deepEqual(
    shown.map((r) => `${promiseKey(r)} ${stateOf(r)}`),
    [
      "source/ good",
      "recording/ unknown",
      "delivery/ checking",
      "fallback/ idle",
      "qualities/ dismissed",
      "restream/a failed",
      "restream/b good",
    ],
  );
});

test("an old result is unknown, whatever it was", () => {
  for (const change of [{}, { idle: true }, { dismissed: true }]) {
    assert.equal(stateOf(outdated(result("source", change))), "unknown");
  }
});
