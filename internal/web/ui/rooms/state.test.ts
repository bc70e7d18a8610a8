import assert from "node:assert/strict";
import { test } from "node:test";
import { groupByState, stateName } from "./state.ts";

const today = "2030-05-17T18:00:00Z";
const tomorrow = "2030-05-18T09:00:00Z";
const lineup = { revision: 1, start: today, end: tomorrow };

test("only an announced pause is a break", () => {
  assert.equal(stateName({ state: "interrupted", onBreak: true }), "break");
  assert.equal(stateName({ state: "interrupted", onBreak: true, sourceLost: true }), "interrupted");
});

test("rooms keep their order, and an ended one is upcoming only with a new start time", () => {
  const { onAir, upcoming, ended } = groupByState([
    { order: 2, state: "live" },
    { order: 1, state: "interrupted" },
    { order: 4, state: "waiting", endedAt: today },
    { order: 3, state: "ended" },
    { order: 5, state: "waiting" },
    { order: 6, state: "waiting", endedAt: today, scheduledAt: tomorrow },
    { order: 8, state: "waiting", lineup, scheduledAt: today },
    { order: 7, state: "waiting", lineup, scheduledAt: tomorrow },
  ]);
  const orders = [onAir, upcoming, ended].map((group) => group.map(({ order }) => order).join());
  assert.deepEqual(orders, ["1,2", "7,8,6,5", "3,4"]);
});
