import assert from "node:assert/strict";
import { test } from "node:test";
import { leaseTerm, StatusLease } from "./lease.ts";

test("a player with peers uploads only while its status is renewed", () => {
  let renewals = 0;
  const lease = new StatusLease(() => renewals++);
  const status = {};
  assert.ok(lease.check(status, false, 0));
  assert.ok(lease.check(status, false, 4 * leaseTerm));
  assert.equal(renewals, 0);

  assert.ok(lease.check(status, true, 4 * leaseTerm));
  assert.ok(!lease.check(status, true, 5 * leaseTerm));
  assert.equal(renewals, 1);
  assert.ok(lease.check({}, true, 6 * leaseTerm));
});

test("the tracker ends the lease at once", () => {
  const lease = new StatusLease(() => undefined);
  const status = {};
  lease.revoke(status);
  assert.ok(!lease.check(status, true, 0));
  assert.ok(lease.check({}, true, 0));
});
