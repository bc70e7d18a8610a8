// A replay's generated title ends with a date in a fixed format, for feeds, downloads and other sites.
// Pages write that date in the reader's language and time zone instead.
import type { Live } from "./api/lives.ts";
import { dateLocale } from "./i18n.ts";

type Titled = Pick<Live, "name" | "datedTitle">;

/** Returns a title without its generated date, for a place that shows the date beside it. */
export function shortTitle({ name, datedTitle }: Titled): string {
  return datedTitle?.name ?? name;
}

/** Returns the date of a generated title, or "". */
export function titleDate({ datedTitle }: Titled): string {
  if (!datedTitle?.start) return "";
  return new Date(datedTitle.start).toLocaleString(dateLocale(), { dateStyle: "medium", timeStyle: "short" });
}

/** Returns a title that tells a replay from the others of its stream. */
export function fullTitle(video: Titled): string {
  return [shortTitle(video), titleDate(video)].filter(Boolean).join(" · ");
}
