import { call, query } from "./call.ts";
import { request } from "./uploads.ts";

export interface UpdateError {
  code: string;
  message: string;
}

export interface Bundle {
  version: string;
  board: string;
  size: number;
  sha256: string;
}

export type AttemptState =
  | "installing"
  | "installed"
  | "rebooting"
  | "trial"
  | "committed"
  | "rolled_back"
  | "interrupted"
  | "failed"
  | "canceled";

export interface UpdateNode {
  id: string;
  name: string;
  status: "ready" | "not_appliance" | "offline" | "helper_unavailable";
  board: string;
  version: string;
  slot: string;
  url: string;
  waiting: "" | "stream" | "node_offline" | "not_ready";
  bundle: Bundle | null;
  transfer: {
    source: "upload" | "url" | "node";
    active: boolean;
    received: number;
    size: number;
    error: UpdateError | null;
  } | null;
  last: { version: string; state: AttemptState; percent: number; time: string; error: UpdateError | null } | null;
}

export interface Rollout {
  version: string;
  state: "running" | "succeeded" | "failed" | "canceled";
  steps: {
    node: string;
    name: string;
    state: "pending" | "updated" | "failed" | "not_appliance" | "other_board" | "up_to_date";
    error: UpdateError | null;
  }[];
}

export interface Updates {
  self: string;
  streaming: boolean;
  maxSize: number;
  nodes: UpdateNode[];
  rollout: Rollout | null;
}

const base = "/api/v1/shoal/appliance/updates";
/** In ms. The server waits up to 15 s for other nodes. */
const patience = 25_000;

export function getUpdates(): Promise<Updates> {
  return call("GET", base, { patience });
}

export async function uploadBundle(
  node: string,
  file: File,
  stop: AbortSignal,
  progress: (sent: number) => void,
): Promise<void> {
  const headers = { "Content-Type": "application/octet-stream" };
  await request("PUT", `${base}/bundle${query({ node })}`, headers, file, stop, progress);
}

export function downloadBundle(node: string): Promise<void> {
  return call("POST", `${base}/download${query({ node })}`, { patience });
}

export function discardBundle(node: string): Promise<void> {
  return call("DELETE", `${base}/bundle${query({ node })}`, { patience });
}

export function startRollout(sha256: string, force: boolean, reinstall: boolean): Promise<void> {
  return call("POST", `${base}/rollout`, { json: { sha256, force, reinstall }, patience });
}

export function forceRollout(): Promise<void> {
  return call("POST", `${base}/rollout/force`, { patience });
}

export function cancelRollout(): Promise<void> {
  return call("DELETE", `${base}/rollout`, { patience });
}
