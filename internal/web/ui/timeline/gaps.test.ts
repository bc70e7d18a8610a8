import assert from "node:assert/strict";
import { test } from "node:test";
import { gapsOf } from "./gaps.ts";

test("a dropout has its own label among the gaps", () => {
  const hour = (n: number) => ({ start: `2030-05-17T${n}:00:00Z`, end: `2030-05-17T${n}:30:00Z` });
  const labels = gapsOf({ gaps: [hour(10), hour(12)], dropouts: [hour(11)] }).map((gap) => gap.label);
  assert.deepEqual(labels, ["timeline.gap", "timeline.dropout", "timeline.gap"]);
});
