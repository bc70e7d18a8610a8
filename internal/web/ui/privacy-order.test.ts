import assert from "node:assert/strict";
import { test } from "node:test";
import { privacy } from "./api/lives.ts";
import { interimPrivacy, isMorePublic } from "./privacy-order.ts";

test("while a Save runs, nobody is admitted early and nobody is excluded late", () => {
  for (const from of Object.values(privacy)) {
    for (const to of Object.values(privacy)) {
      for (const restoresMedia of [false, true]) {
        const interim = interimPrivacy({ from, to, restoresMedia, hasNewPasswords: false });
        const edit = JSON.stringify({ from, to, restoresMedia, interim });
        assert.ok(!isMorePublic(interim, from), edit);
        if (restoresMedia || !isMorePublic(to, from)) assert.ok(!isMorePublic(interim, to), edit);
      }
    }
  }
});

test("new passwords hide the video only if media is brought back", () => {
  const edit = { from: privacy.protected, to: privacy.protected, hasNewPasswords: true };
  assert.equal(interimPrivacy({ ...edit, restoresMedia: false }), privacy.protected);
  assert.equal(interimPrivacy({ ...edit, restoresMedia: true }), privacy.private);
});
