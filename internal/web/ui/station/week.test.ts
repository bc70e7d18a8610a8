import assert from "node:assert/strict";
import { test } from "node:test";
import { blocksOf, minuteOffsets, placeInWeek } from "./week.ts";

test("entries are split at midnight, also at the end of the week", () => {
  const blocks = blocksOf([
    { days: [7], start: "23:30", end: "01:00" },
    { days: [1], start: "00:00", end: "00:00" },
    { days: [3], start: "06:00", end: "06:00" },
  ]);
  assert.deepEqual(
    blocks.map((b) => `${b.index}: ${b.day} ${b.from}-${b.to}`),
    ["1: 1 0-1440", "0: 1 0-60", "2: 3 360-1440", "2: 4 0-360", "0: 7 1410-1440"],
  );
});

test("the current time is placed in the station's zone", () => {
  const now = new Date("2027-03-28T22:05:00Z");
  assert.deepEqual(placeInWeek(now, "Europe/Berlin"), { day: 1, minute: 5 });
  assert.deepEqual(placeInWeek(now, "America/St_Johns"), { day: 7, minute: 19 * 60 + 35 });
});

test("short shows get room for their names without stretching the rest of the day", () => {
  const news = { from: 480, to: 485 };
  const weather = { from: 485, to: 486 };
  const day = { from: 0, to: 1440 };
  const offsets = minuteOffsets([day, news, news, weather]);
  const heights = [news, weather, day].map(({ from, to }) => (Number(offsets[to]) - Number(offsets[from])).toFixed(1));
  assert.deepEqual(heights, ["1.6", "1.6", "27.1"]);
});
