// What is wrong with a stream, in plain words with the cure. The codes and their values are those of the node's vitals.
import type { Finding, Severity } from "./api/studio.ts";
import { el } from "./dom.ts";
import { bitRate, known, number, percent, say, t, time, type Args, type Key } from "./i18n.ts";
import { icon, type IconName } from "./icons.ts";
import { itemName } from "./item-name.ts";
import { helpLink } from "./manual/link.ts";
import "./words/studio.ts";

/** The texts of the checks' problems, which are too large to load with a page. */
export const problemWords = import("./words/problems.ts");

/** Some codes mean different things, told apart by a value. */
function variant(code: string, values: Record<string, number>): string {
  switch (code) {
    case "no_video":
      return values["expected"] === 0 ? "no_video_at_all" : code;
    case "no_audio":
      return values["track"] === 0 ? "no_audio_at_all" : code;
    case "bit_rate_collapsed":
      if (values["actual"] === 0) return "bit_rate_nothing";
      return values["late"] === 1 ? "bit_rate_weak" : code;
    default:
      return code;
  }
}

const forms: Record<string, (value: number) => string> = {
  seconds: (v) => `${number(v, 1)} s`,
  percent,
  rate: (v) => number(v, 1),
  count: (v) => number(v),
  actual: bitRate,
  usual: bitRate,
  advised: (v) => `${number(v / 1000)} kbit/s`, // the unit that encoders ask for
  limit: bitRate,
};

export interface Words {
  title: Key;
  cure: Key;
  args: Args;
  /** The topic in the manual. */
  help: string;
}

/** The words for a finding that is the problem of a check. */
function problemWordsOf({ code, values, items = [] }: Finding, name: string): Words | undefined {
  const [title, cure] = [`problem.${code}.title`, `problem.${code}.advice`];
  if (!known(title) || !known(cure)) return undefined;
  const item = items.map((label) => itemName(code, label)).join(", ");
  return { title, cure, args: { name, item, n: number(values?.["count"] ?? 0) }, help: `problem.${code}` };
}

/** The words for a finding; undefined for a code that these pages do not know. */
export function wordsOf(finding: Finding, streamName: string): Words | undefined {
  const values = finding.values ?? {};
  const name = variant(finding.code, values);
  const [title, cure] = [`finding.${name}.title`, `finding.${name}.cure`];
  if (!known(title) || !known(cure)) return problemWordsOf(finding, streamName);
  const args = Object.fromEntries(Object.entries(values).map(([key, v]) => [key, (forms[key] ?? String)(v)]));
  return { title, cure, args: { ...args, format: finding.format ?? t("finding.format.unknown") }, help: `finding.${finding.code}` };
}

const icons: Record<Severity, IconName> = { info: "info", warning: "warning", error: "error" };
const severities: Record<Severity, Key> = { info: "severity.info", warning: "severity.warning", error: "severity.error" };

/** @param fromBrowser the source is a browser, which has no encoder settings to change */
export function findingItem(finding: Finding, streamName: string, fromBrowser = false): HTMLElement {
  const words = wordsOf(finding, streamName);
  const severity = el("span", { class: "unseen" });
  say(severity, severities[finding.severity]);
  const title = el("h3");
  const cure = el("p");
  if (words) {
    say(title, words.title, words.args);
    const forBrowser = `finding.${finding.code}.browser`;
    say(cure, fromBrowser && known(forBrowser) ? forBrowser : words.cure, words.args);
  } else {
    say(title, "finding.unknown", { detail: finding.text });
  }
  const since = el("p", { class: "quiet-text" });
  say(since, "finding.since", { time: time(new Date(finding.since)) });
  return el("li", { class: `finding ${finding.severity}`, "data-code": finding.code }, icon(icons[finding.severity]), el("div", {}, severity, title, words && cure, helpLink(words?.help ?? `finding.${finding.code}`), since));
}
