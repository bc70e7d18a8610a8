import assert from "node:assert/strict";
import { test } from "node:test";
import { checkUrl, command } from "./api.ts";

test("a command succeeds without the audit log, but reports other failures", async (t) => {
  let code = "moderation_log_failed";
  t.mock.method(globalThis, "fetch", async () => Response.json({ code }, { status: 503 }));
  await command("POST", checkUrl);
  code = "server_full";
  await assert.rejects(command("POST", checkUrl));
});
