// A stream's timeline, and its edits.
import { call, path, query } from "./call.ts";
import type { Body, Query, Reply } from "./types.ts";

export type Timeline = Reply<"getTimeline">;
export type Part = Timeline["parts"][number];
export type PlannedTalk = Timeline["talks"][number];
export type Progress = Timeline["edit"];
export type Edit = Body<"editTimeline">;
export type Preview = Reply<"previewTimeline">;

/** In ms. A small server may have to read the indexes of long recordings first. */
const patience = 60_000;

const base = (stream: string) => path`/api/v1/shoal/lives/${stream}/timeline`;

/** @param stream the stream, or any of its replays */
export function getTimeline(stream: string, range: Query<"getTimeline"> = {}): Promise<Timeline> {
  return call("GET", base(stream) + query({ ...range, shift: range.shift ?? undefined }), { patience });
}

export function getProgress(stream: string): Promise<Progress> {
  return call("GET", `${base(stream)}/edit`);
}

export function previewEdit(stream: string, json: Edit): Promise<Preview> {
  return call("POST", `${base(stream)}/check`, { json, patience });
}

export function startEdit(stream: string, json: Edit): Promise<Preview> {
  return call("POST", `${base(stream)}/edit`, { json, patience });
}
