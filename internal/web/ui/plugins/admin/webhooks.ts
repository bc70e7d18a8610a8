// Configures webhooks and shows their deliveries.
import { summarize } from "../../admin/summary.ts";
import { path } from "../../api/call.ts";
import { store } from "../../api/revision.ts";
import {
  createWebhook,
  type Delivery,
  deleteWebhook,
  listWebhooks,
  rotateWebhookSecret,
  testWebhook,
  updateWebhook,
  type Webhook,
  type WebhookSecret,
  webhookEvents,
} from "../../api/webhooks.ts";
import { button, outcome, words } from "../../buttons.ts";
import { copyField } from "../../clipboard.ts";
import { confirmed } from "../../confirm.ts";
import { el, find, refill } from "../../dom.ts";
import { SharedForm } from "../../edit/shared-form.ts";
import { Mistake, onSubmit, showFilled } from "../../form.ts";
import { language, say, t, time } from "../../i18n.ts";
import { type Kept, keyed } from "../../keyed.ts";
import { whileSeen } from "../../pages/common.ts";
import { fieldRow } from "./fields.ts";

const pollInterval = 2000;
const show = keyed<Webhook>(find("#webhooks"), (w) => w.id, card);

async function refresh(): Promise<void> {
  const webhooks = await listWebhooks();
  show(webhooks);
  const hasProblem = webhooks.some(({ enabled, deliveries }) => enabled && deliveries[0]?.state === "failed");
  summarize(
    "#webhooks",
    () => [
      ...webhooks.map(({ name, enabled }) => (enabled ? name : `${name} (${t("summary.off")})`)),
      hasProblem && t("summary.problem"),
    ],
    hasProblem,
  );
}

function showSecret({ id, secret }: WebhookSecret): void {
  const place = find(`[data-webhook="${id}"] .webhook-secret`);
  place.replaceChildren(copyField("webhooks.secret", secret), words("p", "webhooks.secret.hint", undefined, "hint"));
  place.hidden = false;
  find("code", place).focus();
}

function deliveryLine(d: Delivery): HTMLElement {
  const kind = { pending: "badge", delivered: "badge good", failed: "badge bad" }[d.state];
  return el(
    "p",
    { class: "facts" },
    words("span", `webhooks.state.${d.state}`, undefined, kind),
    words("span", `webhooks.event.${d.event}`),
    d.at && el("span", {}, time(new Date(d.at))),
    d.status > 0 && el("span", {}, `HTTP ${d.status}`),
    Math.floor(d.status / 100) === 3 && words("span", "webhooks.redirect"),
    d.reason && words("span", `webhooks.reason.${d.reason}`),
    d.attempts > 1 && words("span", "webhooks.attempts", { n: String(d.attempts) }),
    d.next && words("span", "webhooks.next", { time: time(new Date(d.next)) }),
  );
}

function actions(id: string, current: () => Webhook): { toggle: HTMLElement; row: HTMLElement } {
  const result = outcome();
  const test = button("webhooks.test", "test", result, async () => {
    await testWebhook(id);
    await refresh();
  });
  const toggle = button("plugins.disable", "toggle", result, async () => {
    await updateWebhook(id, { enabled: !current().enabled });
    await refresh();
  });
  const rotate = button("webhooks.rotate", "rotate", result, async () => {
    if (await confirmed({ title: "webhooks.rotate.title", text: "webhooks.rotate.text", yes: "webhooks.rotate" }))
      showSecret(await rotateWebhookSecret(id));
  });
  const remove = button("webhooks.delete", "danger", result, async () => {
    const question = { title: "webhooks.delete.title", text: "webhooks.delete.text", yes: "webhooks.delete" } as const;
    if (!(await confirmed({ ...question, args: { name: current().name } }))) return;
    await deleteWebhook(id);
    await refresh();
    find("#webhooks-heading").focus();
  });
  return { toggle, row: el("div", { class: "form-actions" }, test, toggle, rotate, remove, result) };
}

function card(webhook: Webhook): Kept<Webhook> {
  const { id } = webhook;
  const heading = el("h3");
  const facts = el("p", { class: "facts" });
  const events = el("p", { class: "hint" });
  const secret = el("div", { class: "webhook-secret", hidden: true });
  const latest = el("div", { class: "webhook-latest", role: "status" });
  const history = el("div", { class: "form" });
  const earlier = el("details", { class: "more" }, words("summary", "webhooks.history"), history);
  const form = webhookForm(webhook);
  const editor = el("details", { class: "more" }, words("summary", "plugins.settings"), form);
  const { toggle, row } = actions(id, () => webhook);
  const node = el("section", { class: "sheet extension", "data-webhook": id });
  node.append(heading, facts, events, secret, latest, row, earlier, editor);

  const update = (w: Webhook) => {
    webhook = w;
    const [last, ...older] = w.deliveries;
    refill(heading, w.name, () => [new Text(w.name)]);
    refill(facts, [w.enabled, w.host], () => [
      words("span", w.enabled ? "plugins.enabled" : "plugins.disabled", undefined, w.enabled ? "badge good" : "badge"),
      el("span", {}, w.host),
    ]);
    refill(events, [w.events, language()], () => [new Text(w.events.map((e) => t(`webhooks.event.${e}`)).join(", "))]);
    refill(latest, [last, language()], () => [last ? deliveryLine(last) : words("p", "webhooks.none", {}, "hint")]);
    refill(history, [older, language()], () => older.map(deliveryLine));
    earlier.hidden = older.length === 0;
    say(toggle, w.enabled ? "plugins.disable" : "plugins.enable");
  };
  return { node, update };
}

/** Returns the form that edits a webhook, or creates one if webhook is undefined. */
function webhookForm(webhook?: Webhook): HTMLFormElement {
  const name = el("input", { name: "name", required: true, maxlength: "100", value: webhook?.name });
  const url = el("input", { name: "url", inputmode: "url", required: !webhook, maxlength: "2000" });
  const boxes = webhookEvents.map((value) => {
    const input = el("input", { type: "checkbox", value, checked: webhook?.events.includes(value) ?? true });
    return { input, row: fieldRow(words("span", `webhooks.event.${value}`), input) };
  });
  const submit = words("button", webhook ? "form.save" : "webhooks.add", undefined, "button strong");
  submit.setAttribute("type", "submit");
  const form = el(
    "form",
    { class: "form", autocomplete: "off", spellcheck: "false" },
    fieldRow(words("span", "webhooks.name"), name),
    fieldRow(words("span", "webhooks.url"), url, words("p", `webhooks.url.${webhook ? "keep" : "hint"}`, {}, "hint")),
    el("fieldset", { class: "choices" }, words("legend", "webhooks.events"), ...boxes.map((b) => b.row)),
    el("div", { class: "form-actions" }, submit),
  );
  const read = () => {
    const events = boxes.filter((b) => b.input.checked).map((b) => b.input.value);
    if (name.value.trim() === "") throw new Mistake(name, "form.missing");
    if (events.length === 0) throw new Mistake(find("[type=checkbox]", form), "webhooks.events.none");
    return { name: name.value.trim(), url: url.value, events };
  };
  const shared =
    webhook &&
    new SharedForm<{ webhooks: Webhook[] }, ReturnType<typeof read>>(form, {
      url: "/api/v1/shoal/webhooks",
      put: (json, revision) => store(path`/api/v1/shoal/webhooks/${webhook.id}`, json, revision),
      secrets: ["url"],
      pick: ({ webhooks }) => {
        const saved = webhooks.find(({ id }) => id === webhook.id) ?? webhook;
        return { name: saved.name, url: "", events: webhookEvents.filter((event) => saved.events.includes(event)) };
      },
      fill: (value) => {
        name.value = value.name;
        url.value = "";
        for (const { input } of boxes) input.checked = value.events.includes(input.value);
      },
      read,
    });
  if (webhook) shared?.startWith({ webhooks: [webhook] });
  onSubmit(form, {
    send: async () => {
      if (shared) return shared.save().then(refresh);
      const created = await createWebhook(read());
      await refresh();
      showSecret(created);
      form.reset();
    },
    done: "form.saved",
    explain: (failure) => (failure.fields.includes("url") ? { key: "webhooks.url.invalid" } : undefined),
  });
  return form;
}

export function startWebhooks(): void {
  find("#new-webhook").append(webhookForm());
  void showFilled(find("#webhook-section"), refresh);
  whileSeen(pollInterval, async () => {
    if (find("#webhooks").childElementCount > 0) await refresh();
  });
}
