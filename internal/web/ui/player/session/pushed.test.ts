import assert from "node:assert/strict";
import { test } from "node:test";
import type { Live } from "../../api/lives.ts";
import { completeStatus } from "./pushed.ts";

const moq = { url: "/moq/v?token" };

function complete(status: Partial<Live>, previous: Partial<Live>): unknown {
  const details = { status: status as Live, talks: { now: null, next: null, count: 0 } };
  return JSON.parse(JSON.stringify(completeStatus({ details, figures: { bitrate: 1 } }, previous as Live)));
}

test("a pushed status keeps the viewer's token and offers, and nothing else", () => {
  const personal = { push: { moq }, cdn: "https://cdn.example", classicUrl: "/c?token" };
  const got = complete(
    { state: "live", classicUrl: "/c", audioUrl: "/a", dvrUrl: "", poster: "/new.jpg" },
    { ...personal, onBreak: true, full: true, nextRef: "old", poster: "/old.jpg?token" },
  );
  const urls = { audioUrl: "/a?token", dvrUrl: "", poster: "/new.jpg?token" };
  assert.deepEqual(got, { ...personal, ...urls, state: "live", moq, bitrate: 1 });
});

test("a viewer who is logged in keeps what guests cannot see", () => {
  const personal = { push: { moq, partial: true }, nextRef: "private" };
  assert.deepEqual(complete({ state: "ended" }, { ...personal, moq }), { ...personal, state: "ended", bitrate: 1 });
});

test("a full server stays open to the crew", () => {
  assert.deepEqual(complete({ full: true }, { exempt: true }), { exempt: true, full: false, bitrate: 1 });
});
