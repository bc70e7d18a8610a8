// A room's program of talks.
import { call, path, query } from "./call.ts";
import { basedOn, update } from "./revision.ts";
import type { Body, Query, Reply } from "./types.ts";

export type Program = Reply<"getTalks">;
export type Talk = Program["talks"][number];
export type TalkReplay = Program["replays"][number];
export type ImportedProgram = Reply<"readProgram">;
export type MergeRequest = Body<"mergeProgram">;
export type MergedProgram = Reply<"mergeProgram">;
export type Prompt = NonNullable<Reply<"getTalkPrompt">["prompt"]>;

export const maxTalks = 120;

/** In ms. The node needs this long to find out that it cannot store a change, and to say so. */
const patience = 30_000;

const base = (stream: string) => path`/api/v1/shoal/lives/${stream}/talks`;

export function getProgram(stream: string, videoFileToken?: string): Promise<Program> {
  return call("GET", base(stream) + query({ videoFileToken }));
}

/** The crew's view includes the presses of a rehearsal. */
export function getCrewProgram(stream: string): Promise<Program> {
  return call("GET", base(stream) + query({ preview: true }));
}

export function getCrewCurrentTalk(stream: string): Promise<Reply<"getCurrentTalk">> {
  return call("GET", `${base(stream)}/now${query({ preview: true })}`);
}

export function getCurrentTalk(stream: string, videoFileToken?: string): Promise<Reply<"getCurrentTalk">> {
  return call("GET", `${base(stream)}/now${query({ videoFileToken })}`);
}

/** The server uses this device's time if it cannot trust its own clock. */
export function getPrompt(stream: string): Promise<Reply<"getTalkPrompt">> {
  return call("GET", `${base(stream)}/prompt${query({ now: Date.now() })}`);
}

/** Saves a change of the latest program. */
export function changeProgram(stream: string, change: (latest: Talk[]) => Talk[]): Promise<Program> {
  return update(base(stream), ({ revision, talks }: Program, etag) =>
    call<Program>("PUT", base(stream), { json: { revision, talks: change(talks) }, headers: basedOn(etag), patience }),
  );
}

/** An empty ID finishes the current talk. */
/** @param expect the talk that the page shows as current or next; the press fails if that is outdated */
export function startTalk(stream: string, talk: string, expect?: string): Promise<Program> {
  return call("PUT", `${base(stream)}/now${query({ expect })}`, { json: { talk }, patience });
}

export function readProgramFile(file: Blob, choices: Query<"readProgram">): Promise<ImportedProgram> {
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  const body = new Blob([file], { type: "application/octet-stream" });
  return call("POST", `/api/v1/shoal/program/import${query({ ...choices, timeZone })}`, { body, patience: 60_000 });
}

/** Each room is saved by itself, so this can take several times as long as another change. */
export function mergeProgram(channel: string, json: MergeRequest): Promise<MergedProgram> {
  return call("POST", path`/api/v1/shoal/video-channels/${channel}/program`, { json, patience: 4 * patience });
}

export function decideTalk(stream: string, [talk, ...others]: string[], refused: boolean): Promise<Program> {
  return call("POST", `${base(stream)}/decision`, {
    json: { talk, refused, ...(others.length > 0 && { others }) },
    patience,
  });
}
