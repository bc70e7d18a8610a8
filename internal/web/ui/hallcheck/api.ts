import { call, query } from "../api/call.ts";
import type { Body, Reply } from "../api/types.ts";

export type Check = Reply<"getHallCheck">;
export type Spot = Check["spots"][number];
export type Limit = Check["limits"][number];
export type Budget = Body<"setHallBudget">;

export const checkUrl = "/api/v1/shoal/hall-check";
export const budgetUrl = `${checkUrl}/budget`;

export function getCheck(bitRate: number): Promise<Check> {
  return call("GET", checkUrl + query({ bitRate }));
}

export async function getBudget(): Promise<Budget | null> {
  return (await call<Reply<"getHallBudget">>("GET", budgetUrl)).value;
}
