// The event report, and an owner's downloads.
import { call, path, query } from "./call.ts";
import type { Query, Reply } from "./types.ts";

export type Report = Reply<"getEventReport">;
export type ReportFilter = Query<"getEventReport">;
export type AiredTalk = Report["talks"][number];
export type AiredReplay = AiredTalk["replays"][number];

/** The report also lists breaks and the time between talks, if they have a replay. */
export const isTalk = (entry: AiredTalk) => entry.talk !== "" && !entry.break;

export const maxArchiveVideos = 500;

const base = "/api/v1/shoal";

export function getReport(filter: ReportFilter = {}): Promise<Report> {
  return call("GET", `${base}/event-report${query({ ...filter })}`, { patience: 30_000 });
}

export const reportCsvUrl = (filter: ReportFilter) => `${base}/event-report.csv${query({ ...filter })}`;

const selection = (ids: number[], includeMarked: boolean) =>
  `?videos=${ids.join()}${includeMarked ? "&includeMarked=true" : ""}`;

export function planArchive(ids: number[], includeMarked: boolean): Promise<Reply<"planArchive">> {
  return call("GET", `${base}/archive${selection(ids, includeMarked)}`, { patience: 120_000 });
}

export const archiveUrl = (ids: number[], includeMarked: boolean) =>
  `${base}/archive.zip${selection(ids, includeMarked)}`;

export const downloadUrl = (uuid: string) => base + path`/videos/${uuid}/download`;
