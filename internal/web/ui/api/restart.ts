// Waiting for a node that restarts in place to apply a change.
import { call, Failure, ignoreFailure } from "./call.ts";
import type { Reply } from "./types.ts";

const pollInterval = 700; // ms
const restartTimeout = 600_000; // ms; a board may first have to migrate or copy a database

const getBoot = () => call<Reply<"getBoot">>("GET", "/api/v1/shoal/boot", { bare: true });

/** Calls `get` until it returns something that is `done`. It ignores failures, because the node is down meanwhile. */
export async function pollUntil<T>(get: () => Promise<T>, done: (value: T) => boolean): Promise<T> {
  for (const deadline = performance.now() + restartTimeout; performance.now() < deadline;) {
    await new Promise((resolve) => setTimeout(resolve, pollInterval));
    const value = await get().catch(ignoreFailure);
    if (value !== undefined && done(value)) return value;
  }
  throw new Failure(0, "", "", 0);
}

/** Runs an action that makes this node restart, and resolves once the node is back. It needs no login. */
export async function withRestart<T>(action: () => Promise<T>): Promise<T> {
  const before = await getBoot();
  const result = await action();
  await pollUntil(getBoot, ({ id }) => id !== before.id);
  return result;
}
