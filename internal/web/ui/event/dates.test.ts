import assert from "node:assert/strict";
import { test } from "node:test";
import { eventDates } from "./dates.ts";

const may = (day: number) => Date.UTC(2030, 4, day);
const iso = (day: number) => new Date(may(day)).toISOString();
const room = (from: number, to: number) => ({ lineup: { revision: 1, start: iso(from), end: iso(to) } });

test("the dates are those of one event, across its rooms", () => {
  const [past, hall, annex] = [room(1, 2), room(10, 12), room(11, 13)];
  const service = { scheduledAt: iso(20) };
  const streams = [annex, service, past, hall];
  const conference = { start: may(10), end: may(13), rooms: [hall, annex] };
  assert.deepEqual(eventDates(streams, may(5)), conference);
  assert.deepEqual(eventDates(streams, may(14)), { start: may(20), rooms: [service] });
  assert.deepEqual(eventDates(streams, may(21)), conference);
  assert.equal(eventDates([{}], may(1)), undefined);
});
