import assert from "node:assert/strict";
import { test } from "node:test";
import type { Limit, WeakSpot } from "./api.ts";
import { judge, type Verdict } from "./verdict.ts";

const limit = (kind: Limit["kind"], phones: number): Limit => ({ kind, phones, spot: "", beforeMargin: phones });
const balcony: WeakSpot = { name: "Balcony", cause: "wifi", rate: 6e6, phones: 4 };

test("the answer claims no more than was measured", () => {
  const wifi = [limit("wifi", 60), limit("cpu", 200)];
  const lowerBound = [limit("phones", 60), limit("cpu", 200)];
  const cases: [Limit[], WeakSpot[], number, Verdict][] = [
    [wifi, [], 60, "yes"],
    [wifi, [], 61, "no"],
    [wifi, [balcony], 4, "yes"],
    [wifi, [balcony], 5, "yesExcept"],
    [wifi, [balcony], 61, "no"],
    [lowerBound, [], 61, "noEvidence"],
    [lowerBound, [], 201, "no"],
    [[limit("cpu", 200)], [], 200, "serverOnly"],
    [[limit("cpu", 200)], [], 201, "no"],
  ];
  for (const [limits, weakSpots, guests, want] of cases) {
    assert.equal(judge({ limits, weakSpots }, guests), want, JSON.stringify([limits, weakSpots, guests]));
  }
});
