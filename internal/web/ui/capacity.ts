// The part of Admin > Delivery that shows this node's budgets and sets the uplink budget.
import { fromField, mega, toField } from "./amounts.ts";
import { type Capacity, getCapacity, getUplink, putUplink } from "./api/capacity.ts";
import { el, find, refill } from "./dom.ts";
import { field, onSubmit, showFilled } from "./form.ts";
import { type Args, bitRate, bytes, type Key, number, say } from "./i18n.ts";
import "./words/capacity.ts";

/** In ms. */
const refreshInterval = 3000;

export function startCapacity(): void {
  const form = find<HTMLFormElement>("#capacity-form");
  const internetOnly = find<HTMLInputElement>("#uplink-internet");
  const send = () =>
    putUplink({ bitRate: fromField(field(form, "bitRate").value, mega, 0), internetOnly: internetOnly.checked });
  onSubmit(form, { send, done: "form.saved" });
  void showFilled(form, async () => {
    const [uplink, capacity] = await Promise.all([getUplink(), getCapacity()]);
    field(form, "bitRate").value = toField(uplink.bitRate, mega, 0);
    internetOnly.checked = !!uplink.internetOnly;
    show(capacity);
  });
  setInterval(() => {
    if (!document.hidden) getCapacity().then(show, () => undefined); // the next refresh will do
  }, refreshInterval);
}

function show(c: Capacity): void {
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
