import { call, Failure, query } from "../api/call.ts";
import type { Body, Reply } from "../api/types.ts";

export type Check = Reply<"getHallCheck">;
export type Spot = Check["spots"][number];
export type Limit = Check["limits"][number];
export type WeakSpot = Check["weakSpots"][number];
export type Budget = Body<"setHallBudget">;

export const checkUrl = "/api/v1/shoal/hall-check";
export const budgetUrl = `${checkUrl}/budget`;

/** Sends a request that changes only this node. It works without quorum, although the audit log may not. */
export async function command(method: string, url: string, json?: object): Promise<void> {
  try {
    await call(method, url, { json });
  } catch (error) {
    if (!(error instanceof Failure && error.code === "moderation_log_failed")) throw error;
  }
}

export function getCheck(bitRate: number): Promise<Check> {
  return call("GET", checkUrl + query({ bitRate }));
}

export async function getBudget(): Promise<Budget | null> {
  return (await call<Reply<"getHallBudget">>("GET", budgetUrl)).value;
}
