// The event report, and an owner's downloads.
import { call, path, query } from "./call.ts";
import type { Query, Reply } from "./types.ts";

export type Report = Reply<"getEventReport">;
export type ReportFilter = Query<"getEventReport">;
export type AiredTalk = Report["talks"][number];
export type AiredReplay = AiredTalk["replays"][number];

export const maxArchiveVideos = 500;

const base = "/api/v1/shoal";

export function getReport(filter: ReportFilter = {}): Promise<Report> {
  return call("GET", `${base}/event-report${query({ ...filter })}`, { patience: 30_000 });
}

export const reportCsvUrl = (filter: ReportFilter) => `${base}/event-report.csv${query({ ...filter })}`;

export function planArchive(ids: number[]): Promise<Reply<"planArchive">> {
  return call("GET", `${base}/archive?videos=${ids.join()}`, { patience: 120_000 });
}

export const archiveUrl = (ids: number[]) => `${base}/archive.zip?videos=${ids.join()}`;

export const downloadUrl = (uuid: string) => base + path`/videos/${uuid}/download`;
