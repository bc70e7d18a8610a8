// A node's memory and uplink budgets.
import { call } from "./call.ts";

/** Memory is in bytes, the uplink in bit/s, the window in seconds. */
export interface Capacity {
  /** Empty outside a cluster. */
  node: string;
  full: boolean;
  memoryBudget: number;
  memoryUsed: number;
  /** 0 if there is none. */
  uplinkBudget: number;
  uplinkUsed: number;
  /** The node's configuration overrides the instance's setting. */
  uplinkConfigured: boolean;
  window: number;
}

export const uplinkPath = "/api/v1/shoal/settings/uplink";

export function getCapacity(): Promise<Capacity> {
  return call<Capacity>("GET", "/api/v1/shoal/capacity");
}

export interface Uplink {
  /** 0 if there is no budget. */
  bitRate: number;
  internetOnly?: boolean;
}

export async function putUplink(uplink: Uplink): Promise<void> {
  await (uplink.bitRate === 0 ? call("DELETE", uplinkPath) : call("PUT", uplinkPath, { json: uplink }));
}
