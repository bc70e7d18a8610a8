// The CDN section of Admin > Reach people at home.

import { call, Failure, fallBackTo } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { find } from "../dom.ts";
import { namedControls } from "../edit/named-controls.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { field, Mistake, onSubmit } from "../form.ts";
import { say, t } from "../i18n.ts";
import { summarize } from "./summary.ts";
import "../words/cdn.ts";

const setting = "/api/v1/shoal/settings/cdn";

export function startCdn(): void {
  const form = find<HTMLFormElement>("#cdn-form");
  const url = field(form, "url");
  const shared = new SharedForm<Reply<"getCdnSiteSetting">, { url: string }>(form, {
    url: setting,
    ...namedControls(form, ["url"]),
    pick: ({ value }) => ({ url: value?.url ?? "" }),
    body: (value) => (value.url ? value : null),
  });
  onSubmit(form, {
    send: async () => {
      try {
        await shared.save();
      } catch (e) {
        throw e instanceof Failure && e.fields.includes("url") ? new Mistake(url, "cdn.url.invalid") : e;
      }
      location.hash = form.id;
      location.reload(); // the page's Content-Security-Policy must name the CDN
    },
  });
  void shared.start(async () => {
    const { value } = await call<Reply<"getCdnSiteSetting">>("GET", setting);
    summarize("#cdn", () => [value?.url]);
    if (value) void check(value.url);
  });
}

const extensions = [".m3u8", ".mp4", ".ts"];
/** The lifetime that the node gives its test files, in seconds. */
const maxAge = 10;

const get = (url: string) => fetch(url, { cache: "no-store", signal: AbortSignal.timeout(8000) });

/** Fetches a test file until its random content repeats. A CDN's machines may each miss once. */
async function checkFile(url: string): Promise<"works" | "fails" | "uncached" | "lifetime"> {
  const seen = new Set<string>();
  while (seen.size < 5) {
    const response = await get(url);
    if (!response.ok) return "fails";
    const content = await response.text();
    // Some CDNs subtract the time that a file has spent in their cache.
    const lifetime = Number(/\bmax-age=(\d+)/.exec(response.headers.get("Cache-Control") ?? "")?.[1]);
    if (seen.has(content)) return lifetime <= maxAge ? "works" : "lifetime";
    seen.add(content);
  }
  return "uncached";
}

/** Tests whether this browser reaches the node through the CDN, and whether the CDN caches correctly. */
async function check(origin: string): Promise<void> {
  const probe = async (extension: string) => {
    if ((await get(`${origin}/cdn/check`)).status !== 204) return "fails";
    return checkFile(`${origin}/cdn/check${extension}?t=${Date.now()}`);
  };
  const results = await Promise.all(extensions.map((extension) => probe(extension).catch(fallBackTo("fails"))));
  const result = (["fails", "uncached", "lifetime"] as const).find((problem) => results.includes(problem)) ?? "works";
  const status = find("#cdn-status");
  if (result !== "works") summarize("#cdn", () => [origin, t("summary.problem")], true);
  status.className = result === "works" ? "outcome good" : "outcome bad";
  say(status, `cdn.${result}`, { types: extensions.filter((_, i) => results[i] === result).join(", ") });
}
