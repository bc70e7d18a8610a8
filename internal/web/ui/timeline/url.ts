import { path, query } from "../api/call.ts";

/** @param video selects the part that this replay shows */
export function timelineUrl(stream: string, video?: string): string {
  return path`/studio/${stream}/timeline` + query({ video });
}
