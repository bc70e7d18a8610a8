import assert from "node:assert/strict";
import { test } from "node:test";
import type { Talk } from "../api/talks.ts";
import { joinRooms } from "./merge.ts";

const talk = (id: string, title: string, doNotRecord = false) => ({
  id,
  title,
  doNotRecord,
  speakers: "S",
  start: "",
  end: "",
});

const draft = (talks: Talk[], ...breaks: string[]) => ({ talks, breaks });

test("joined rooms have each shared entry once", () => {
  const rooms = ["b", "c"].map((id) => draft([talk("1", "Keynote"), talk(id, "Lunch", true)], "b", "c"));
  assert.deepEqual(joinRooms(rooms).talks, [talk("1", "Keynote"), talk("b", "Lunch", true)]);
});
