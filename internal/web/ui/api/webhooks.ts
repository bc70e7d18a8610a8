import { call, path } from "./call.ts";
import type { Body } from "./types.ts";

export const webhookEvents = [
  "stream.started",
  "stream.ended",
  "replay.ready",
  "stream.dead_air",
  "report.created",
  "node.lost",
] as const;
export type WebhookEvent = (typeof webhookEvents)[number];

export interface Delivery {
  id: number;
  event: WebhookEvent | "webhook.test";
  at: string | null;
  state: "pending" | "delivered" | "failed";
  attempts: number;
  next: string | null;
  /** 0 if there was no response. */
  status: number;
  reason: "" | "timeout" | "dns" | "tls" | "refused" | "connection" | "disabled";
}

export interface Webhook {
  id: string;
  name: string;
  host: string;
  events: WebhookEvent[];
  enabled: boolean;
  /** Newest first. */
  deliveries: Delivery[];
}

export interface WebhookSecret {
  id: string;
  secret: string;
}

export async function listWebhooks(): Promise<Webhook[]> {
  return (await call<{ webhooks: Webhook[] }>("GET", "/api/v1/shoal/webhooks")).webhooks;
}

export function createWebhook(fields: Body<"createWebhook">): Promise<WebhookSecret> {
  return call("POST", "/api/v1/shoal/webhooks", { json: fields });
}

export function updateWebhook(id: string, change: { enabled: boolean }): Promise<void> {
  return call("PUT", path`/api/v1/shoal/webhooks/${id}`, { json: change });
}

export function deleteWebhook(id: string): Promise<void> {
  return call("DELETE", path`/api/v1/shoal/webhooks/${id}`);
}

export function testWebhook(id: string): Promise<void> {
  return call("POST", path`/api/v1/shoal/webhooks/${id}/test`);
}

export function rotateWebhookSecret(id: string): Promise<WebhookSecret> {
  return call("POST", path`/api/v1/shoal/webhooks/${id}/secret`);
}
