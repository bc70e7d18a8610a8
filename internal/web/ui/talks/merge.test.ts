import assert from "node:assert/strict";
import { test } from "node:test";
import type { Talk } from "../api/talks.ts";
import { joinRooms, mergeTalks } from "./merge.ts";

const talk = (id: string, title: string, doNotRecord = false) => ({
  id,
  title,
  doNotRecord,
  speakers: "S",
  start: "",
  end: "",
});

const draft = (talks: Talk[], ...breaks: string[]) => ({ talks, breaks });

test("an import never allows a talk to be recorded", () => {
  const existing = [talk("1", "A", true), talk("2", "B", true), talk("3", "C", true), talk("4", "D")];
  assert.deepEqual(
    mergeTalks(draft(existing), draft([talk("1", "Renamed"), talk("x", "B - S"), talk("y", "New")])).talks,
    [talk("1", "Renamed", true), talk("2", "B - S", true), talk("y", "New"), talk("3", "C", true)],
  );
});

test("talks with one title keep different IDs", () => {
  const merged = mergeTalks(draft([talk("1", "Lunch")]), draft([talk("x", "Lunch"), talk("1", "Lunch")])).talks;
  assert.deepEqual(merged, [talk("x", "Lunch"), talk("1", "Lunch")]);
});

test("a break that was imported as a talk becomes unrecorded", () => {
  const merged = mergeTalks(draft([talk("1", "Lunch")]), draft([talk("b", "Lunch", true)], "b"));
  assert.deepEqual(merged, draft([talk("1", "Lunch", true)], "1"));
});

test("an entry that the organizer has made a talk stays one, until its speaker refuses", () => {
  const existing = draft([talk("b", "Coffee")]);
  assert.deepEqual(mergeTalks(existing, draft([talk("b", "Coffee", true)], "b")), existing);
  assert.deepEqual(mergeTalks(existing, draft([talk("b", "Coffee", true)])), draft([talk("b", "Coffee", true)]));
});

test("a renamed break stays a break", () => {
  const renamed = { ...talk("x", "Food trucks"), speakers: "" };
  const merged = mergeTalks(draft([talk("b", "Lunch", true)], "b"), draft([renamed]));
  assert.deepEqual(merged, draft([{ ...renamed, id: "b", doNotRecord: true }], "b"));
});

test("a break that the file lacks is removed, unless it is running", () => {
  const now = talk("b", "Lunch", true);
  const merged = mergeTalks({ ...draft([now, talk("c", "Tea", true)], "b", "c"), now }, draft([talk("x", "New")]));
  assert.deepEqual(merged.talks, [talk("x", "New"), now]);
});

test("joined rooms have each shared entry once", () => {
  const rooms = ["b", "c"].map((id) => draft([talk("1", "Keynote"), talk(id, "Lunch", true)], "b", "c"));
  assert.deepEqual(joinRooms(rooms).talks, [talk("1", "Keynote"), talk("b", "Lunch", true)]);
});
