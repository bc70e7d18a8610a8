// The grants: everything that gives access or sends data somewhere.
import { call, path } from "../api/call.ts";
import type { Body, Reply } from "../api/types.ts";

export type GrantList = Reply<"listGrants">;
export type Grant = GrantList["grants"][number];
export type Outcome = Reply<"blockAndReport">;

export function listGrants(): Promise<GrantList> {
  return call("GET", "/api/v1/shoal/access");
}

export function revokeGrant({ id }: Grant): Promise<void> {
  return call("DELETE", path`/api/v1/shoal/access/${id}`);
}

/** Keeps a request small on a site with many videos. */
const confirmBatchSize = 1000;

export async function confirmGrants(grants: Grant[]): Promise<void> {
  for (let start = 0; start < grants.length; start += confirmBatchSize) {
    const json: Body<"confirmGrants"> = { ids: grants.slice(start, start + confirmBatchSize).map(({ id }) => id) };
    await call("POST", "/api/v1/shoal/access/confirm", { json });
  }
}

export function blockAndReport(user: number): Promise<Outcome> {
  return call("POST", path`/api/v1/shoal/users/${user}/block`, { json: {} });
}
