// Publishing to PeerTube accounts and WebDAV folders.
import { call, path, query } from "./call.ts";
import type { Body, Reply } from "./types.ts";

export type Destination = Reply<"getPublishing">["destinations"][number];
export type Copy = Destination["videos"][number];

export const publishingUrl = "/api/v1/shoal/publishing";
const patience = 30_000; // ms; another server must answer, or many records are written
const batchSize = 50;

/** Includes those of deleted users, which pass to an administrator, and others whose copies are being deleted. */
export async function getAllDestinations(video?: string): Promise<Destination[]> {
  return (await call<Reply<"getPublishing">>("GET", publishingUrl + query({ video }))).destinations;
}

/** @param video limits the lists to one video or stream */
export async function getDestinations(video?: string): Promise<Destination[]> {
  return (await getAllDestinations(video)).filter(({ orphaned, leaving }) => !orphaned && !leaving);
}

export function connect(json: Body<"connectDestination">): Promise<Reply<"connectDestination">> {
  return call("POST", publishingUrl, { json, patience });
}

/** Has the account's channels read again. The destination lists them a moment later. */
export function refreshChannels(id: string): Promise<void> {
  return call("POST", publishingUrl + path`/${id}/channels`);
}

export function disconnect(id: string): Promise<void> {
  return call("DELETE", publishingUrl + path`/${id}`);
}

/** Removes all copies at a destination, which is then disconnected. */
export function withdraw(id: string): Promise<void> {
  return call("POST", publishingUrl + path`/${id}/withdraw`);
}

export async function changeCopies(id: string, request: Body<"publishVideos">): Promise<void> {
  for (let i = 0; i < request.videos.length; i += batchSize) {
    const json = { ...request, videos: request.videos.slice(i, i + batchSize) };
    await call("POST", publishingUrl + path`/${id}/videos`, { json, patience });
  }
}

export function switchLive(id: string, json: Body<"publishLive">): Promise<void> {
  return call("POST", publishingUrl + path`/${id}/lives`, { json });
}
