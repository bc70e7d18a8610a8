import assert from "node:assert/strict";
import { test } from "node:test";
import { changedSettings, defaultPlan, type Plan } from "./plan.ts";

const calendar = { timeZone: "UTC", times: [{ days: [7], start: "10:00", end: "11:00" }] };
const schedules = [{ startAt: "May" }, { startAt: "June" }];

const cases: [string, Partial<Plan>, Partial<Plan>, object][] = [
  ["an unchanged plan sends nothing", { start: "May" }, { start: "May" }, {}],
  [
    "a new date keeps the other dates",
    { start: "May" },
    { start: "July" },
    { schedules: [{ startAt: "June" }, { startAt: "July" }] },
  ],
  ["starting by hand removes all dates", { start: "May" }, {}, { schedules: [] }],
  ["a removed calendar leaves no dates behind", { calendar }, { start: "July" }, { schedules: [{ startAt: "July" }] }],
  ["a calendar overrides the date and the rehearsal", { start: "May", rehearsal: false }, { calendar }, {}],
];

for (const [name, before, after, want] of cases) {
  test(name, () => {
    assert.deepEqual(changedSettings({ ...defaultPlan, ...before }, { ...defaultPlan, ...after }, schedules), want);
  });
}
