import assert from "node:assert/strict";
import { test } from "node:test";
import type { Internet } from "../api/network.ts";
import { reachStage, type Stage } from "./reach-stage.ts";

const url = "https://mill.example";
const open = { name: "mill.example", on: true, valid: true, addressError: "", certificateError: "" };
const reached = "2027-01-03T10:00:00Z";

const cases: [string, object, string, Stage][] = [
  ["a new server", { provider: "none" }, "", "start"],
  ["a checked line", { provider: "none", line: { kind: "public" } }, "", "unnamed"],
  ["carrier NAT", { line: { kind: "carrier" } }, "", "carrier"],
  ["a rented server behind carrier NAT", { line: { kind: "carrier" } }, "https://rented.example", "ownUrl"],
  ["a line that was closed again", { reached }, url, "closed"],
  ["an open line without a visit", { public: open }, url, "untested"],
  ["an expired certificate", { public: { ...open, valid: false }, reached }, url, "untested"],
  ["a failed DNS update", { public: { ...open, addressError: "refused" }, reached }, url, "failing"],
  ["a name that links do not use", { public: open, reached }, "", "unadopted"],
  ["a visited public URL", { public: open, reached }, url, "reached"],
];

for (const [name, fields, publicUrl, stage] of cases) {
  test(`${name} is at the stage ${stage}`, () => {
    const state = { provider: "desec", public: { ...open, on: false }, ...fields } as Internet;
    assert.equal(reachStage(state, publicUrl), stage);
  });
}
