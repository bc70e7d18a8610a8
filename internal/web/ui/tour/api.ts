// The routes that only `shoal demo` serves. They are not in the OpenAPI document.
import { remember, remembered } from "../i18n.ts";
import type { Server } from "../system/links.ts";

const secretKey = "shoal.demo";
/** In ms. */
const timeout = 15_000;

export class Refusal extends Error {
  constructor(readonly status: number) {
    super(`demo request failed with status ${status}`);
  }
}

async function request(path: string, init: RequestInit = {}): Promise<Response> {
  const response = await fetch(`/demo/api/${path}`, { ...init, signal: AbortSignal.timeout(timeout) });
  if (!response.ok) throw new Refusal(response.status);
  return response;
}

/** Logs in with the secret of a printed link, and keeps it for switchNode. */
export async function logIn(secret: string): Promise<void> {
  await request("session", { method: "POST", body: secret });
  remember(secretKey, secret);
}

export interface DemoNode extends Omit<Server, "name"> {
  /** The main stage's encoder is connected to it. */
  encoder: boolean;
}

export async function getNodes(): Promise<DemoNode[]> {
  const response = await request("nodes");
  return response.json();
}

/** Stops or starts a node. Nodes are numbered from 1. */
export async function switchNode(node: number, action: "stop" | "start"): Promise<void> {
  await request(`nodes/${node}/${action}`, { method: "POST", body: remembered(secretKey) });
}
