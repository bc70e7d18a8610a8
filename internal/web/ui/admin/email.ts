// The mail server and the recipients of alerts.

import { call, Failure } from "../api/call.ts";
import type { Body, Reply, SettingOf } from "../api/types.ts";
import { button, outcome } from "../buttons.ts";
import { find } from "../dom.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { entries, field, Mistake, onSubmit } from "../form.ts";
import { type Key, known, language, say, t } from "../i18n.ts";
import { markSaved } from "../parts/form-edits.ts";
import { summarize } from "./summary.ts";
import "../words/alerts.ts";

type Request = Body<"putEmailSiteSetting">;
type Stored = Reply<"getEmailSiteSetting">;

const url = "/api/v1/shoal/settings/email";
const usualPorts: Record<string, string> = { starttls: "587", tls: "465", none: "25" };

const form = find<HTMLFormElement>("#email-form");
const text = (name: string) => field(form, name).value.trim();
const failure = outcome();
const turnOff = button("alerts.remove", "danger", failure, async () => {
  await shared.remove();
  markSaved(form);
  field(form, "to").focus();
});

const shared = new SharedForm<Stored, Partial<Request>>(form, {
  url,
  secrets: ["password"],
  pick: ({ value }) => ({ ...value }) as Partial<Request>,
  fill: (setting) => {
    for (const [name, value] of Object.entries(setting)) {
      const input = form.elements.namedItem(name) as HTMLInputElement | null;
      if (input) input.value = Array.isArray(value) ? value.join(", ") : String(value ?? "");
    }
    field(form, "password").value = "";
  },
  read,
  show: ({ value }) => show(value),
  body: (value) => ({ ...value, language: language() }),
});

function show(setting: SettingOf<"getEmailSiteSetting"> | null): void {
  say(find("#email-password-hint"), setting?.username ? "alerts.password.saved" : "alerts.password.hint");
  summarize("#email", () => [t(setting ? "alerts.on" : "alerts.off"), setting?.to.join(", ")]);
  turnOff.hidden = !setting;
}

function read(): Request {
  return {
    host: text("host"),
    port: Number(text("port")),
    security: text("security") as Request["security"],
    username: text("username"),
    password: field(form, "password").value,
    from: text("from"),
    to: entries(text("to"), /[\s,;]/),
    repeatMinutes: Number(text("repeatMinutes")),
  };
}

async function test(): Promise<Key> {
  const result = await call<Reply<"testEmail">>("POST", `${url}/test`, {
    json: { ...read(), language: language() },
    patience: 30_000,
  });
  if (!result.error) return "alerts.test.sent";
  const key = `alerts.failed.${result.field}`;
  const args = { reason: result.error };
  if (known(key)) throw new Mistake(field(form, result.field), key, args);
  throw new Mistake(find("#email-test"), "alerts.failed.message", args);
}

onSubmit(form, {
  send: async (pressed, keepUnsaved) => {
    try {
      if (pressed?.id === "email-test") {
        keepUnsaved();
        return await test();
      }
      await shared.save();
      return "form.saved";
    } catch (error) {
      const name = error instanceof Failure ? (error.fields[0]?.match(/^\w+/)?.[0] ?? "") : "";
      const key = `alerts.invalid.${name}`;
      throw known(key) ? new Mistake(field(form, name), key) : error;
    }
  },
});
find("#email-test").after(turnOff);
form.append(failure);
field(form, "security").addEventListener("change", () => {
  if (Object.values(usualPorts).includes(text("port"))) field(form, "port").value = usualPorts[text("security")] ?? "";
});
field(form, "username").addEventListener("change", () => {
  if (text("from") === "" && text("username").includes("@")) field(form, "from").value = text("username");
});
void shared.start();
