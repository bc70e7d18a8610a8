import assert from "node:assert/strict";
import { test } from "node:test";
import { linkName } from "./link-name.ts";

test("a link is named after the title's first words", () => {
  assert.equal(linkName(" St. Mary’s: Spring concert! 🎻"), "st-marys-spring-concert");
  assert.equal(linkName("Großer Saal"), "großer-saal");
  assert.equal(linkName("The annual general meeting of the rowing club"), "the-annual-general-meeting-of");
  assert.equal(linkName("x".repeat(120)), "x".repeat(32));
  assert.equal(linkName("???"), "");
});
