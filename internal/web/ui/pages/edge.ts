// Admin > Edge: the origins whose HLS traffic this instance serves, and the bandwidth budget.
import { summarize } from "../admin/summary.ts";
import { fromField, giga, mega, toField } from "../amounts.ts";
import { Failure } from "../api/call.ts";
import {
  changeEdgeSetting,
  edgeSettingOf,
  edgeSettingUrl,
  getEdgeStatus,
  type Origin,
  type OriginStatus,
} from "../api/edge.ts";
import type { Reply } from "../api/types.ts";
import { button, outcome, words } from "../buttons.ts";
import { copyButton } from "../clipboard.ts";
import { confirmed } from "../confirm.ts";
import { el, find, refill } from "../dom.ts";
import { namedControls } from "../edit/named-controls.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { showFailure } from "../failure.ts";
import { field, Mistake, onSubmit } from "../form.ts";
import { bitRate, bytes, type Key, language, number, say, t } from "../i18n.ts";
import { type Kept, keyed } from "../keyed.ts";
import "../words/edge.ts";
import { isAdmin, startMyPage, whileSeen } from "./common.ts";

const refreshInterval = 5000; // ms

await startMyPage(isAdmin);
const base = (o: Origin) => o.url + o.path;
const showOrigins = keyed(find("#origins"), (s: OriginStatus) => base(s.origin), card);

async function refresh(): Promise<void> {
  try {
    const { url, origins, disk } = await getEdgeStatus();
    showFailure(find("#failure"), undefined);
    find("#insecure").hidden = url.startsWith("https:") || !origins.some((s) => s.origin.url.startsWith("https:"));
    find("#origins-none").hidden = origins.length > 0;
    showOrigins(origins);
    summarize("#add-origin", () => [origins.length > 0 && t("summary.total", { n: number(origins.length) })]);
    summarize("#edge-cache", () => [
      t(`edge.disk.${disk.state}`, { used: bytes(disk.used), limit: bytes(disk.limit) }),
    ]);
  } catch (e) {
    showFailure(find("#failure"), e, () => void refresh());
  }
}

function badge({ origin, problem, sent, returned }: OriginStatus): HTMLElement {
  if (origin.paused) return words("span", "edge.state.paused", undefined, "badge");
  if (problem) return words("span", "edge.state.problem", undefined, "badge bad");
  return sent + returned > 0
    ? words("span", "edge.state.ok", undefined, "badge good")
    : words("span", "edge.state.waiting", undefined, "badge");
}

function figures(s: OriginStatus): HTMLElement[] {
  const values: [Key, string][] = [
    ["edge.saved", bytes(s.saved)],
    ["edge.sent", bytes(s.sent)],
    ["edge.fetched", bytes(s.fetched)],
    ["edge.returned", number(s.returned)],
  ];
  return values.map(([key, value]) => el("div", {}, words("dt", key), el("dd", {}, value)));
}

function card(initial: OriginStatus): Kept<OriginStatus> {
  let status = initial;
  const name = base(initial.origin);
  const [state, problem, totals, result] = [el("p"), el("div"), el("dl", { class: "figures" }), outcome()];
  const outdated = words("p", "edge.outdated", undefined, "notice");
  const blocks = (["http", "server"] as const).map((part) => ({
    part,
    text: el("pre", { class: "field-text", tabindex: "0" }),
  }));
  const { baseUrl } = initial.lines;
  const pause = button("edge.pause", "", result, async () => {
    const paused = !status.origin.paused;
    await changeEdgeSetting(({ origins }) => ({
      origins: origins.map((o) => (base(o) === name ? { ...o, paused } : o)),
    }));
    await refresh();
  });
  const remove = button("edge.remove", "danger", result, async () => {
    if (
      !(await confirmed({ title: "edge.remove.title", text: "edge.remove.text", args: { name }, yes: "edge.remove" }))
    )
      return;
    await changeEdgeSetting(({ origins }) => ({ origins: origins.filter((o) => base(o) !== name) }));
    await refresh();
    find("#heading").focus();
  });
  const setup = el(
    "details",
    { open: initial.sent === 0 || initial.outdated },
    words("summary", "edge.nginx"),
    ...blocks.flatMap(({ part, text }) => [
      words("p", `edge.nginx.${part}`, undefined, "hint"),
      text,
      copyButton(() => status.lines[part], "copy.button", `edge.nginx.${part}`),
    ]),
    words("p", baseUrl ? "edge.nginx.bucket" : "edge.nginx.undo", { path: baseUrl ?? "" }, "hint"),
  );
  return {
    node: el(
      "li",
      { class: "sheet" },
      el("h2", {}, initial.origin.url, el("small", {}, initial.origin.path)),
      state,
      outdated,
      problem,
      totals,
      setup,
      el("div", { class: "form-actions" }, pause, remove, result),
    ),
    update: (s) => {
      status = s;
      state.replaceChildren(badge(s));
      say(pause, s.origin.paused ? "edge.resume" : "edge.pause");
      outdated.hidden = !s.outdated;
      for (const { part, text } of blocks) if (text.textContent !== s.lines[part]) text.textContent = s.lines[part];
      refill(totals, [s.sent, s.fetched, s.returned, language()], () => figures(s));
      problem.hidden = !s.problem;
      refill(problem, s.problem, () =>
        s.problem
          ? [
              words("p", `edge.problem.${s.problem.reason}`),
              el("p", { class: "hint", lang: "en" }, `${s.problem.file}: ${s.problem.detail}`),
            ]
          : [],
      );
    },
  };
}

const originForm = find<HTMLFormElement>("#origin-form");
const bucket = field(originForm, "bucket");
bucket.addEventListener("change", () => {
  const path = field(originForm, "path");
  if (["/", path.defaultValue].includes(path.value)) path.value = bucket.checked ? "/" : path.defaultValue;
});
onSubmit(originForm, {
  send: async () => {
    const [url, path] = [field(originForm, "url"), field(originForm, "path")];
    try {
      await changeEdgeSetting(({ origins }) => ({
        origins: [...origins, { url: url.value, path: path.value, paused: false, bucket: bucket.checked }],
      }));
    } catch (e) {
      const invalid = e instanceof Failure ? e.fields[0] : undefined;
      if (invalid === "path") throw new Mistake(path, "edge.invalid.path");
      if (invalid === "url" || invalid === "origins") throw new Mistake(url, `edge.invalid.${invalid}`);
      throw e;
    }
    originForm.reset();
    await refresh();
  },
  done: "edge.added",
});

const budgetForm = find<HTMLFormElement>("#budget-form");
const budget = new SharedForm<Reply<"getEdgeSiteSetting">, { budget: string }>(budgetForm, {
  url: edgeSettingUrl,
  ...namedControls(budgetForm, ["budget"]),
  pick: ({ value }) => ({ budget: toField(value?.budget ?? 0, mega, 0) }),
  show: ({ value }) =>
    summarize("#edge-budget", () => [!!value?.budget && t("summary.upTo", { limit: bitRate(value.budget) })]),
  body: (value, latest) => ({ ...edgeSettingOf(latest), budget: fromField(value.budget, mega, 0) }),
});
onSubmit(budgetForm, { send: () => budget.save(), done: "form.saved" });
void budget.start();

const diskForm = find<HTMLFormElement>("#disk-form");
const diskLimit = field(diskForm, "diskCache");
const disk = new SharedForm<Reply<"getEdgeSiteSetting">, { diskCache: string }>(diskForm, {
  url: edgeSettingUrl,
  pick: ({ value }) => ({ diskCache: typeof value?.diskCache === "number" ? String(value.diskCache / giga) : "" }),
  // Without a saved value, the field shows the default.
  fill: ({ diskCache }) => (diskLimit.value = diskCache || diskLimit.value),
  read: () => ({ diskCache: diskLimit.value }),
  body: (value, latest) => ({ ...edgeSettingOf(latest), diskCache: Math.round(Number(value.diskCache) * giga) }),
});
onSubmit(diskForm, { send: () => disk.save().then(refresh), done: "form.saved" });
void disk.start();

document.addEventListener("shoal:language", () => void refresh());
whileSeen(refreshInterval, refresh);
