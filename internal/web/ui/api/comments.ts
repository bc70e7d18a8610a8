// What is said of videos, in PeerTube's shapes.
import { call, path, query } from "./call.ts";
import type { Picture } from "./faces.ts";
import type { Range } from "./videos.ts";

export interface Author {
  name: string;
  displayName: string;
  host: string;
  url: string;
  avatars?: Picture[];
}

export interface Comment {
  id: number;
  text: string;
  threadId: number;
  createdAt: string;
  isDeleted: boolean;
  heldForReview: boolean;
  totalReplies: number;
  /** null if it is deleted. */
  account: Author | null;
  shoalMayDelete: boolean;
  shoalMayApprove: boolean;
}

export interface Tree {
  comment: Comment;
  children: Tree[];
}

export interface Threads {
  total: number;
  /** All that can be seen, answers too. */
  totalNotDeletedComments: number;
  data: Comment[];
}

export type Rating = "like" | "dislike" | "none";

/** What a video's own facts say of its comments and ratings. */
export interface Talk {
  likes: number;
  dislikes: number;
  comments: number;
  commentsEnabled: boolean;
}

/** What is spoken of: a video, with the token of who has shown its password. */
export interface Spoken {
  readonly uuid: string;
  readonly token: string | undefined;
}

export function getTalk(of: Spoken): Promise<Talk> {
  return call("GET", path`/api/v1/videos/${of.uuid}` + query({ videoFileToken: of.token }));
}

export function getThreads(of: Spoken, range: Range): Promise<Threads> {
  return call("GET", path`/api/v1/videos/${of.uuid}/comment-threads` + query({ ...range, videoFileToken: of.token }));
}

export function getThread(of: Spoken, id: number): Promise<Tree> {
  return call("GET", path`/api/v1/videos/${of.uuid}/comment-threads/${id}` + query({ videoFileToken: of.token }));
}

/** Comments the video, or answers a comment. Another instance may have to be asked first where that is to go. */
export async function say(of: Spoken, text: string, to?: number): Promise<Comment> {
  const at = to === undefined ? path`/api/v1/videos/${of.uuid}/comment-threads` : path`/api/v1/videos/${of.uuid}/comments/${to}`;
  return (await call<{ comment: Comment }>("POST", at + query({ videoFileToken: of.token }), { json: { text }, patience: 20_000 })).comment;
}

export function deleteComment(of: Spoken, id: number): Promise<void> {
  return call("DELETE", path`/api/v1/videos/${of.uuid}/comments/${id}` + query({ videoFileToken: of.token }), { patience: 20_000 });
}

export function approveComment(of: Spoken, id: number): Promise<void> {
  return call("POST", path`/api/v1/videos/${of.uuid}/comments/${id}/approve` + query({ videoFileToken: of.token }), { patience: 20_000 });
}

export async function getRating(of: Spoken): Promise<Rating> {
  return (await call<{ rating: Rating }>("GET", path`/api/v1/users/me/videos/${of.uuid}/rating` + query({ videoFileToken: of.token }))).rating;
}

export function rate(of: Spoken, rating: Rating): Promise<void> {
  return call("PUT", path`/api/v1/videos/${of.uuid}/rate` + query({ videoFileToken: of.token }), { json: { rating }, patience: 20_000 });
}
