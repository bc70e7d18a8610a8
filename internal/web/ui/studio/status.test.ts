import assert from "node:assert/strict";
import { test } from "node:test";
import type { Studio } from "../api/studio.ts";
import { diskSeconds, type PageState, statusOf, viewOf } from "./status.ts";

const recording = { on: true, bytes: 2000, seconds: 20, error: "", freeBytes: 360_000 };
const healthy = { state: "live", live: {}, recording, bitRate: 8 };
const studio = (change: object) => ({ ...healthy, ...change }) as unknown as Studio;
const page: PageState = { reachable: true, resuming: false, summarizing: false };

test("the status line follows the server's status", () => {
  const problem = { code: "no_keyframe" };
  const cases: [object, string, string][] = [
    [{ status: { phase: "live", level: "good" } }, "good", "room.status.good"],
    [{ status: { phase: "live", level: "good", checking: true } }, "idle", "room.status.checking"],
    [{ status: { phase: "live", level: "error", problem, checking: true } }, "error", "room.status.problem"],
    [{ status: { phase: "live", level: "good", recordingPause: "refusal" } }, "idle", "room.status.refusal"],
    [{ status: { phase: "schedule", level: "good", checking: true } }, "idle", "room.status.schedule"],
    [{ status: { phase: "live", level: "error", problem } }, "error", "room.status.problem"],
    [{ status: { phase: "schedule", level: "good" } }, "good", "room.status.schedule"],
    [{ status: { phase: "interrupted", level: "error" } }, "error", "live.health.lost"],
    [{ status: { phase: "interrupted", level: "error" }, live: { onBreak: true } }, "error", "event.onBreak"],
    [{ status: { phase: "break", level: "warning" }, rehearsalRunning: true }, "warning", "room.status.paused"],
    [{ status: { phase: "break", level: "warning" } }, "warning", "room.status.paused.offline"],
    [{ status: { phase: "rehearsal", level: "idle" }, rehearsing: true }, "idle", "event.rehearsing"],
    [{ status: { phase: "offline", level: "error", problem }, state: "waiting" }, "error", "event.released"],
    [{ status: { phase: "live", level: "good" }, state: "replay" }, "idle", "next.over"],
    [{}, "idle", "state.live"], // an older node has replied
  ];
  for (const [change, tone, key] of cases) {
    const status = statusOf(studio(change), page);
    assert.deepEqual([status.tone, status.key], [tone, key], JSON.stringify(change));
  }
  assert.equal(statusOf(studio({}), { ...page, reachable: false }).tone, "error");
});

test("a permanent stream keeps its summary until the next broadcast", () => {
  const rehearsing = studio({ state: "ended", permanent: true, rehearsalRunning: true });
  assert.equal(viewOf(rehearsing, true), "after");
  assert.equal(viewOf(rehearsing, false), "live");
  assert.equal(viewOf(studio({ state: "ended", permanent: true }), false), "before");
  assert.equal(viewOf(studio({ state: "ended" }), false), "after");
  assert.equal(viewOf(studio({}), true), "live");
});

test("disk time follows the recording's rate, or else the source's", () => {
  assert.equal(diskSeconds(studio({})), 3600);
  assert.equal(diskSeconds(studio({ recording: { ...recording, on: false } })), 360_000);
  assert.equal(diskSeconds(studio({ recording: { ...recording, on: false }, bitRate: 0 })), undefined);
  assert.equal(diskSeconds(studio({ recording: { on: true } })), undefined);
});
