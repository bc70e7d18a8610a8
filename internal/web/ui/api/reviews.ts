// The replays that may contain a refused talk, and wait until a person has looked.
import { call, path, query } from "./call.ts";
import type { Body, Reply } from "./types.ts";

export type Review = Reply<"listReviews">["reviews"][number];
export type Verdict = Body<"finishReview">;

/** Without a room, it lists those of all the user's rooms. */
export async function getReviews(room?: string): Promise<Review[]> {
  return (await call<Reply<"listReviews">>("GET", `/api/v1/shoal/reviews${query({ room })}`)).reviews;
}

export function finishReview(video: string, json: Verdict): Promise<Reply<"finishReview">> {
  return call("POST", path`/api/v1/shoal/videos/${video}/review`, { json, patience: 30_000 });
}
