// The part of Admin > Reach people at home that shows this node's budgets and sets the uplink budget.
import { reportOutage } from "./failure-notice.ts";
import "./words/reach.ts";
import { summarize } from "./admin/summary.ts";
import { fromField, mega, toField } from "./amounts.ts";
import { type Capacity, getCapacity, type Uplink, uplinkPath } from "./api/capacity.ts";
import { el, find, refill } from "./dom.ts";
import { SharedForm } from "./edit/shared-form.ts";
import { field, onSubmit } from "./form.ts";
import { getBudget } from "./hallcheck/api.ts";
import { type Args, bitRate, bytes, type Key, number, say, t } from "./i18n.ts";
import "./words/capacity.ts";

/** In ms. */
const refreshInterval = 3000;

export function startCapacity(): void {
  const form = find<HTMLFormElement>("#capacity-form");
  const internetOnly = find<HTMLInputElement>("#uplink-internet");
  const limit = field(form, "bitRate");
  internetOnly.dataset["field"] = "internetOnly";
  const shared = new SharedForm<{ value: Uplink | null }, { bitRate: string; internetOnly: boolean }>(form, {
    url: uplinkPath,
    pick: ({ value }) => ({ bitRate: toField(value?.bitRate ?? 0, mega, 0), internetOnly: !!value?.internetOnly }),
    fill: (value) => {
      limit.value = value.bitRate;
      internetOnly.checked = value.internetOnly;
    },
    read: () => ({ bitRate: limit.value, internetOnly: internetOnly.checked }),
    body: (value) => (Number(value.bitRate) ? { ...value, bitRate: fromField(value.bitRate, mega, 0) } : null),
  });
  onSubmit(form, { send: () => shared.save().then(refresh), done: "form.saved" });
  void shared.start(() => getCapacity().then(show));
  showHallLimit().catch(reportOutage);
  setInterval(() => {
    if (!document.hidden) void refresh();
  }, refreshInterval);
}

function refresh(): Promise<void> {
  return getCapacity().then(show, reportOutage);
}

async function showHallLimit(): Promise<void> {
  const budget = await getBudget();
  if (!budget) return;
  say(find("#hall-limit span"), "reach.hall", { n: number(budget.phones), rate: bitRate(budget.bitRate) });
  find("#hall-limit").hidden = false;
}

function show(c: Capacity): void {
  summarize(
    "#capacity",
    () => [
      t(c.full ? "capacity.full" : "capacity.room"),
      c.uplinkBudget > 0 && t("summary.upTo", { limit: bitRate(c.uplinkBudget) }),
    ],
    c.full,
  );
  const uplink = { used: bitRate(c.uplinkUsed), budget: bitRate(c.uplinkBudget) };
  find("#uplink-configured").hidden = !c.uplinkConfigured;
  refill(find("#capacity-figures"), c, () => [
    figure(c.node ? "capacity.named" : "capacity.node", c.full ? "capacity.full" : "capacity.room", { node: c.node }),
    figure("capacity.memory", "capacity.used", { used: bytes(c.memoryUsed), budget: bytes(c.memoryBudget) }),
    figure("capacity.traffic", c.uplinkBudget ? "capacity.used" : "capacity.unlimited", uplink),
    figure("capacity.window", "capacity.seconds", { seconds: number(c.window) }),
  ]);
}

function figure(name: Key, value: Key, args: Args): HTMLElement {
  const [term, description] = [el("dt"), el("dd")];
  say(term, name, args);
  say(description, value, args);
  return el("div", {}, term, description);
}
