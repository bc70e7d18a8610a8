// Rehearsals, breaks and upcoming streams.
import { call, path, query } from "./call.ts";
import type { Live } from "./lives.ts";

const maxRooms = 24;

/** The streams that are waiting to start, the earliest first. */
export async function getUpcoming(of: { channel?: string; account?: string } = {}): Promise<Live[]> {
  return (await call<{ lives: Live[] }>("GET", `/api/v1/shoal/upcoming${query({ ...of, count: maxRooms })}`)).lives;
}

/** Goes live, or returns to rehearsal if the broadcast has not started. */
export function release(ref: string, released: boolean): Promise<void> {
  return call(released ? "POST" : "DELETE", path`/api/v1/shoal/studio/${ref}/release`);
}

/** Starts a break or changes its message. Without a message, it ends the break. */
export function setBreak(ref: string, message: string | undefined): Promise<unknown> {
  const url = path`/api/v1/shoal/lives/${ref}/break`;
  return message === undefined ? call("DELETE", url) : call("PUT", url, { json: { message } });
}
