// The answer to "When?", and the stream settings that follow from it. Pure.
import type { Studio } from "../api/studio.ts";
import type { SettingOf } from "../api/types.ts";
import type { LiveSetting } from "../api/videos.ts";

export interface Plan {
  /** The times at which the stream starts and ends by itself. */
  calendar: SettingOf<"getStreamCalendar"> | null;
  /** Without a calendar: the time that viewers count down to, or "". */
  start: string;
  permanent: boolean;
  rehearsal: boolean;
}

export const defaultPlan: Plan = { calendar: null, start: "", permanent: false, rehearsal: true };

export type Mode = "manual" | "date" | "repeat";

export function modeOf({ calendar, start }: Plan): Mode {
  if (!calendar) return start ? "date" : "manual";
  return calendar.times.length === 1 && calendar.times[0]?.repeat === "once" ? "date" : "repeat";
}

export function planOf(
  { schedules = [], live, permanent, rehearsal = false }: Studio,
  calendar: Plan["calendar"],
): Plan {
  if (calendar) return { calendar, start: "", permanent, rehearsal: true };
  const shown = schedules.find(({ startAt }) => startAt === live.scheduledAt) ?? schedules.at(-1);
  return { calendar, start: shown?.startAt ?? "", permanent, rehearsal };
}

/**
 * Returns only what has changed, because resending a value could undo another user's edit.
 * @param schedules the stream's start times; API clients may have added some that the form does not show
 */
export function changedSettings(before: Plan, after: Plan, schedules: { startAt: string }[]): Partial<LiveSetting> {
  const change: Partial<LiveSetting> = {};
  if (after.permanent !== before.permanent) change.permanentLive = after.permanent;
  if (after.calendar) return change; // it overrides the rest
  if (after.rehearsal !== before.rehearsal) change.rehearsal = after.rehearsal;
  if (after.start !== before.start) {
    const others = before.calendar ? [] : schedules.filter(({ startAt }) => startAt !== before.start);
    change.schedules = after.start ? [...others, { startAt: after.start }] : [];
  }
  return change;
}
