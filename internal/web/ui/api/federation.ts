// Other instances: who follows whom, and whom this one cannot reach.
import { call, path, query } from "./call.ts";
import type { List } from "./videos.ts";

export interface FollowActor {
  url: string;
  name: string;
  host: string;
  /** This instance helps to carry its videos. */
  hostRedundancyAllowed: boolean;
}

export type FollowState = "pending" | "accepted" | "rejected";

export interface Follow {
  id: number;
  follower: FollowActor;
  following: FollowActor;
  state: FollowState;
  createdAt: string;
}

/** Where another instance takes what it is told, and cannot be reached. */
export interface Inbox {
  host: string;
  failures: number;
  since: string | null;
  next: string | null;
  error: string;
}

export interface Federation {
  on: boolean;
  /** What others follow. */
  host: string;
  /** Why they are told nothing all the same; empty if they are. */
  trouble: string;
  inboxes: Inbox[];
}

export function getFederation(): Promise<Federation> {
  return call("GET", "/api/v1/shoal/federation");
}

export function retryDeliveries(): Promise<void> {
  return call("POST", "/api/v1/shoal/federation/retry");
}

const server = "/api/v1/server";

export interface FollowsQuery {
  start: number;
  count: number;
  state?: FollowState;
}

export function getFollowing(q: FollowsQuery): Promise<List<Follow>> {
  return call("GET", `${server}/following${query({ ...q })}`);
}

export function getFollowers(q: FollowsQuery): Promise<List<Follow>> {
  return call("GET", `${server}/followers${query({ ...q })}`);
}

/** The node asks the other side before it answers. */
const patience = 60_000;

/** @param whom an instance's host, or name@host of a single channel or account */
export function follow(whom: string): Promise<void> {
  return call("POST", `${server}/following`, { json: { [whom.includes("@") ? "handles" : "hosts"]: [whom] }, patience });
}

export function help(host: string, on: boolean): Promise<void> {
  return call("PUT", server + path`/redundancy/${host}`, { json: { redundancyAllowed: on } });
}

/** @param handle name@host */
export function unfollow(handle: string): Promise<void> {
  return call("DELETE", server + path`/following/${handle}`, { patience });
}

export function acceptFollower(handle: string): Promise<void> {
  return call("POST", server + path`/followers/${handle}/accept`, { patience });
}

export function rejectFollower(handle: string): Promise<void> {
  return call("POST", server + path`/followers/${handle}/reject`, { patience });
}

export function removeFollower(handle: string): Promise<void> {
  return call("DELETE", server + path`/followers/${handle}`, { patience });
}
