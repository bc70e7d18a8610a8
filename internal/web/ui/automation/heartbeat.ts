// The heartbeat's form on Admin > Automation.
import "../words/alerts.ts";
import { summarize } from "../admin/summary.ts";
import { call, failed } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { button, outcome } from "../buttons.ts";
import { find } from "../dom.ts";
import { field, Mistake, onSubmit, showFilled } from "../form.ts";
import { say, t } from "../i18n.ts";
import "../words/automation.ts";

const settingUrl = "/api/v1/shoal/settings/heartbeat";
const statusUrl = "/api/v1/shoal/heartbeat";

export function showHeartbeat(): void {
  const form = find<HTMLFormElement>("#heartbeat-form");
  const input = field(form, "url");
  const failure = outcome();
  const sendNow = button("heartbeat.send", "", failure, () => refresh("POST"));
  const turnOff = button("alerts.remove", "danger", failure, async () => {
    await call("DELETE", settingUrl);
    await refresh("GET");
    input.focus();
  });

  /** Shows the last heartbeat's result. POST sends a new one first. */
  async function refresh(method: "GET" | "POST"): Promise<void> {
    const { value } = await call<Reply<"getHeartbeatSiteSetting">>("GET", settingUrl);
    const line = find("#heartbeat-state");
    if (method === "POST") say(line, "heartbeat.state.waiting", { host: value?.host ?? "" });
    const { state, error } = await call<Reply<"getHeartbeat">>(method, statusUrl, { patience: 30_000 });
    say(line, `heartbeat.state.${state}`, { host: value?.host ?? "", reason: error });
    line.classList.toggle("good", state === "sent");
    const hasProblem = state === "failed" || state === "withheld";
    line.classList.toggle("bad", hasProblem);
    summarize("#heartbeat", () => [value?.host ?? t("summary.off"), hasProblem && t("summary.problem")], hasProblem);
    sendNow.hidden = !value;
    turnOff.hidden = !value;
  }

  async function save(): Promise<void> {
    try {
      await call("PUT", settingUrl, { json: { url: input.value.trim() } });
    } catch (error) {
      throw failed(error, 400) ? new Mistake(input, "heartbeat.invalid") : error;
    }
    form.reset();
    await refresh("POST");
  }

  find(".form-actions", form).append(sendNow, turnOff);
  onSubmit(form, { send: save, done: "form.saved" });
  form.append(failure);
  void showFilled(form, () => refresh("GET"));
}
