// What has happened that concerns who is logged in, in PeerTube's shapes.
import { call, query } from "./call.ts";
import type { Standing, Who } from "./moderation.ts";
import type { Labelled, List, Range } from "./videos.ts";

/** PeerTube's numbers of what has happened; those from 100 are Shoal's own. */
export const happened = {
  newVideo: 1,
  newComment: 2,
  newReport: 3,
  removed: 4,
  ready: 6,
  failed: 8,
  newUser: 9,
  newFollower: 10,
  answer: 11,
  newInstance: 13,
  followedBack: 14,
  reportJudged: 15,
  reportMessage: 16,
  newRequest: 20,
  newLive: 21,
  hostWaiting: 100,
  noSource: 101,
  silence: 102,
  rungDropped: 103,
  linksReplaced: 104,
  pullUnlisted: 105,
  suspended: 106,
  trackLeftOut: 107,
} as const;

export interface Noticed {
  uuid: string;
  name: string;
  /** 7 if nothing came of its file. */
  state: Labelled;
  channel?: Who;
}

/** The part that belongs to its type is there, unless what it is about is gone. */
export interface Notification {
  id: number;
  type: number;
  read: boolean;
  createdAt: string;
  video?: Noticed;
  videoImport?: { video?: Noticed };
  videoBlacklist?: { video: Noticed };
  comment?: { id: number; threadId: number; account: Who; video: Noticed; heldForReview: boolean };
  abuse?: { id: number; state: Standing; video?: Noticed; comment?: { video: Noticed }; account?: Who };
  actorFollow?: { follower: Who & { url: string }; state: "pending" | "accepted" | "rejected"; following: { type: "account" | "channel" | "instance"; displayName: string; host: string } };
  registration?: { username: string };
  account?: Who;
  shoal?: { host: string };
}

const mine = "/api/v1/users/me/notifications";

export function getNotifications(range: Range): Promise<List<Notification>> {
  return call("GET", mine + query({ ...range }));
}

export async function countUnread(): Promise<number> {
  return (await call<List<Notification>>("GET", `${mine}?unread=true&count=0`)).total;
}

/** Marks one as read, even if that leads away from the page. */
export function markRead(id: number): Promise<void> {
  return call("POST", `${mine}/read`, { json: { ids: [id] }, keepalive: true });
}

export function markAllRead(): Promise<void> {
  return call("POST", `${mine}/read-all`);
}

/** 1 for what is told here, 0 for what is not, by PeerTube's names. */
export type Wanted = Record<string, number | null>;

export async function getWanted(): Promise<Wanted> {
  return (await call<{ notificationSettings: Wanted }>("GET", "/api/v1/users/me")).notificationSettings;
}

export function putWanted(wanted: Wanted): Promise<void> {
  return call("PUT", "/api/v1/users/me/notification-settings", { json: wanted });
}
