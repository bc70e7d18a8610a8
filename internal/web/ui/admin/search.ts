// Chooses a remote search index or hosts one, and follows its crawl.

import { Failure } from "../api/call.ts";
import {
  getSearchStatus,
  type InstanceStatus,
  refreshIndex,
  type SearchSettings,
  type SearchStatus,
  searchSettingsUrl,
} from "../api/searchindex.ts";
import { button, words } from "../buttons.ts";
import { el, find, refill } from "../dom.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { showFailure } from "../failure.ts";
import { field, Mistake, onSubmit } from "../form.ts";
import { language, number, say, t, time } from "../i18n.ts";
import { listingRow, totals } from "../listing.ts";
import { whileSeen } from "../pages/common.ts";
import { technicalDetails } from "./details.ts";
import { summarize } from "./summary.ts";

const maxRows = 100;
const textFields = ["indexUrl", "instances", "listUrl", "excluded", "policy", "node"] as const;
const stateOrder: InstanceStatus["state"][] = ["failing", "crawling", "disallowed", "indexed"];

const form = find<HTMLFormElement>("#search-settings");
const filter = find<HTMLInputElement>("#instance-filter");
let saved: SearchSettings | null = null;
let status: SearchStatus | undefined;

const mode = () => field(form, "mode").value as SearchSettings["mode"];

function showFields(): void {
  find("#remote-fields").hidden = mode() !== "remote";
  find("#index-fields").hidden = mode() !== "index";
}

function showSummary(): void {
  const hasProblem = Boolean(status?.error || status?.listError || status?.diskFull);
  summarize(
    "#search-index",
    () => [
      saved?.mode === "remote" && saved.indexUrl,
      saved?.mode === "index" && t("index.mode.index"),
      hasProblem && t("summary.problem"),
    ],
    hasProblem,
  );
}

const shared = new SharedForm<{ value: SearchSettings | null }, Partial<SearchSettings>>(form, {
  url: searchSettingsUrl,
  pick: ({ value }) => ({ ...value }),
  fill: (settings) => {
    for (const name of ["mode", "intervalHours", ...textFields] as const)
      if (name in settings) field(form, name).value = String(settings[name]);
    showFields();
  },
  read: () => ({
    mode: mode(),
    intervalHours: Number(field(form, "intervalHours").value) || 24,
    ...Object.fromEntries(textFields.map((name) => [name, field(form, name).value])),
  }),
  show: ({ value }) => {
    saved = value;
    showSummary();
    find("#index-status").hidden = value?.mode !== "index";
  },
  body: (settings) => settings,
});

function statusRow(instance: InstanceStatus): HTMLElement {
  const args = { time: instance.retryAt ? time(new Date(instance.retryAt)) : "" };
  return listingRow(
    instance,
    words("p", `index.state.${instance.state}`, args, instance.state === "failing" ? "outcome bad" : "facts"),
    ...(instance.state === "failing" && instance.error ? [technicalDetails(instance.error)] : []),
  );
}

function showStatus(): void {
  if (!status) return;
  showSummary();
  const { error, listError, diskFull, instances } = status;
  refill(find("#problems"), [error, listError, diskFull], () => [
    ...(error ? [words("p", "index.error", { error }, "notice")] : []),
    ...(listError ? [words("p", "index.listError", { error: listError }, "notice")] : []),
    ...(diskFull ? [words("p", "index.diskFull", undefined, "notice")] : []),
  ]);
  say(find("#totals"), "index.totals", totals(instances));
  const matching = instances.filter((i) => i.host.includes(filter.value.trim().toLowerCase()));
  const shown = matching.sort((a, b) => stateOrder.indexOf(a.state) - stateOrder.indexOf(b.state)).slice(0, maxRows);
  refill(find("#instances"), [shown, language()], () => shown.map(statusRow));
  find("#filter-row").hidden = instances.length <= 10 && !filter.value;
  find("#more").hidden = matching.length <= maxRows;
  say(find("#more"), "index.more", { n: number(maxRows) });
}

async function poll(): Promise<void> {
  try {
    status = await getSearchStatus();
    showFailure(find("#search-failure"), undefined);
    showStatus();
  } catch (e) {
    showFailure(find("#search-failure"), e);
  }
}

async function save(): Promise<void> {
  try {
    await shared.save();
  } catch (e) {
    const name = e instanceof Failure ? textFields.find((f) => e.fields.includes(f)) : undefined;
    if (!(e instanceof Failure) || !name) throw e;
    const [, line, entry] = /on line (\d+): (".*")/.exec(e.detail) ?? [];
    if (line && entry) throw new Mistake(field(form, name), "index.invalidLine", { line, entry });
    throw name === "indexUrl" || name === "listUrl" ? new Mistake(field(form, name), "index.invalidUrl") : e;
  }
  await poll();
}

function warnOfDeletion(): void {
  find("#deletion").hidden =
    saved?.mode !== "index" || (mode() === "index" && [saved.node, ""].includes(field(form, "node").value));
}

form.addEventListener("change", () => {
  showFields();
  warnOfDeletion();
});
filter.addEventListener("input", showStatus);
onSubmit(form, { send: () => save().finally(warnOfDeletion), done: "form.saved" });
const refreshed = find("#refreshed");
refreshed.before(
  button("index.refresh", "", refreshed, async () => {
    await refreshIndex();
    refreshed.className = "outcome good";
    say(refreshed, "index.refreshed");
  }),
);
void shared.start(async () => {
  const { nodes } = await getSearchStatus();
  field(form, "node").replaceChildren(...nodes.map((n) => el("option", { value: n.id }, n.name)));
  find("#node-row").hidden = nodes.length < 2;
  showFields();
  whileSeen(3000, poll);
});
