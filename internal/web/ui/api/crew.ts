// A channel's crew, which PeerTube's API calls collaborators.
import { call, path } from "./call.ts";
import type { Reply } from "./types.ts";

export type Member = Reply<"listCollaborators">["data"][number];

const url = (channel: string) => path`/api/v1/video-channels/${channel}/collaborators`;

export const crewLinksUrl = (channel: string): string => path`/api/v1/shoal/video-channels/${channel}/crew-links`;

export async function getCrew(channel: string): Promise<Member[]> {
  return (await call<Reply<"listCollaborators">>("GET", url(channel))).data;
}

export function invite(channel: string, accountHandle: string): Promise<unknown> {
  return call("POST", `${url(channel)}/invite`, { json: { accountHandle } });
}

export function answerInvitation(channel: string, id: number, answer: "accept" | "reject"): Promise<void> {
  return call("POST", `${url(channel)}/${id}/${answer}`);
}

export function removeMember(channel: string, id: number, resetKeys = false): Promise<void> {
  return call("DELETE", `${url(channel)}/${id}?resetKeys=${resetKeys}`, { patience: 25_000 });
}
